// blixardctl wal: looks at the log of a replica, and repairs a group that lost its quorum, on the
// machine where the files are; no cluster needs to run.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/core/configuration.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/file.h"
#include "raft/storage/initial_voters.h"
#include "raft/storage/membership_recovery.h"
#include "raft/storage/posix_file.h"
#include "raft/storage/snapshot_directory.h"
#include "raft/storage/wal_inspection.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/json.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/wal_report.h"
#include "rpc/client/member_id.h"
#include "rpc/status/valid_text.h"
#include "scheduler/replicated/store/rewinds.h"

namespace blixard::rpc {
namespace {

// What it means that a log is not available.
constexpr char kReplicaRuns[] = "the replica is running; stop it and retry";

struct WalFlags {
  std::string directory;
  size_t payload_bytes = 0;
};

struct RecoveryFlags {
  std::string directory;
  std::string snapshots;
  std::vector<uint64_t> voters;
  std::vector<uint64_t> initial_voters;
  bool accept_data_loss = false;
};

// A directory that holds no log was given by mistake.
absl::Status AsUsage(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::InvalidArgumentError(status.message()) : status;
}

absl::StatusOr<raft::InspectedWal> Inspect(
    const std::string& directory,
    const std::function<void(const raft::InspectedFrame&)>& on_frame) {
  raft::PosixFileSystem files;
  return raft::InspectWal(files, memory::BufferPool::Default(), directory, on_frame);
}

enum class Shown { kAll, kVerdict };

absl::Status PrintReport(const WalFlags& flags, Shown shown, CommandContext& context) {
  const absl::StatusOr<raft::InspectedWal> wal = Inspect(flags.directory, nullptr);
  if (!wal.ok()) return AsUsage(wal.status());
  if (!wal->sound()) context.exit_code = kExitRefused;
  const v1::WalReport report = Describe(*wal);
  if (context.json()) {
    std::cout << ToJson(report) << "\n";
  } else if (shown == Shown::kAll) {
    std::cout << ToText(Escaped(report));
  } else if (!wal->sound()) {
    std::cout << "DAMAGED: " << EscapeText(wal->damage.message()) << "\n";
  } else {
    std::cout << "OK: entries " << report.base_index() + 1 << " to " << report.last_index()
              << " in " << report.segments_size() << " segments"
              << (report.torn().empty() ? "" : "; torn write: " + EscapeText(report.torn()))
              << "\n";
  }
  return absl::OkStatus();
}

absl::Status Dump(const WalFlags& flags, CommandContext& context) {
  uint64_t frames = 0;
  const absl::StatusOr<raft::InspectedWal> wal =
      Inspect(flags.directory, [&](const raft::InspectedFrame& frame) {
        ++frames;
        const v1::WalFrame described = Describe(frame, flags.payload_bytes);
        std::cout << (context.json() ? ToJson(described) : ToText(described)) << "\n";
      });
  if (!wal.ok()) return AsUsage(wal.status());
  if (context.json()) std::cout << ToJson(DescribeDumpEnd(*wal, frames)) << "\n";
  return wal->damage;
}

std::vector<raft::ReplicaId> Ids(std::vector<uint64_t> numbers) {
  std::sort(numbers.begin(), numbers.end());
  std::vector<raft::ReplicaId> ids;
  for (const uint64_t number : numbers) ids.push_back(raft::ReplicaId{number});
  return ids;
}

// Where the replica's history starts: its newest snapshot, or else the group's beginning. Only
// looks: what to do about damaged and unfinished snapshots is decided when the replica starts.
absl::StatusOr<raft::SnapshotMeta> FindStart(raft::FileSystem& files, const RecoveryFlags& flags) {
  const absl::StatusOr<raft::InspectedWal> wal = Inspect(flags.directory, nullptr);
  if (!wal.ok()) return wal.status();
  // The replica will start from its snapshot, whether or not the flag names it.
  const std::string snapshots =
      flags.snapshots.empty() ? raft::ParentOf(flags.directory) + "/snapshots" : flags.snapshots;
  if (!flags.snapshots.empty() || !absl::IsNotFound(files.List(snapshots).status())) {
    const absl::StatusOr<std::optional<raft::SnapshotMeta>> newest =
        raft::NewestWholeSnapshot({.files = files, .path = snapshots, .cluster = wal->cluster});
    if (!newest.ok()) return newest.status();
    if (newest->has_value()) return **newest;
  }
  absl::StatusOr<std::vector<raft::ReplicaId>> voters = Ids(flags.initial_voters);
  if (voters->empty() && wal->last.index > raft::LogIndex{0})
    voters = raft::ReadInitialVoters(files, flags.directory);
  if (!voters.ok()) return voters.status();
  if (voters->empty()) {
    return absl::InvalidArgumentError(
        "cannot determine the current membership: set --snapshots to a directory with a snapshot, "
        "or --initial-voters to the voters that bootstrapped the cluster");
  }
  raft::SnapshotMeta start;
  start.configuration.voters = *std::move(voters);
  absl::Status valid = raft::CheckConfiguration(start.configuration);
  if (!valid.ok()) return valid;
  return start;
}

v1::MembershipRecovery Describe(const std::string& directory,
                                const raft::MembershipRecovery& recovery) {
  v1::MembershipRecovery described;
  described.set_directory(ValidText(directory));
  described.set_replica_id(static_cast<double>(static_cast<uint64_t>(recovery.replica)));
  described.set_membership_before(raft::ToString(recovery.before));
  described.set_membership_after(raft::ToString(recovery.after));
  described.set_term(static_cast<double>(recovery.term.value));
  described.set_first_index(static_cast<double>(recovery.first.value));
  described.set_last_index(static_cast<double>(recovery.last.value));
  described.set_entries_made_committed(static_cast<double>(recovery.made_committed));
  for (const std::string& warning : raft::Warnings(recovery)) described.add_warnings(warning);
  described.add_warnings(
      "A blixardd cluster now leaves the guests that differ from its records alone; start this "
      "replica, and see blixardctl cluster problems.");
  return described;
}

absl::Status Recover(const RecoveryFlags& flags, CommandContext& context) {
  if (!flags.accept_data_loss) {
    return absl::InvalidArgumentError(
        "recover-membership requires --i-accept-data-loss: writes stored only on the lost replicas "
        "are discarded, even if they were acknowledged. Use it only after a permanent loss of "
        "quorum, and only on the survivor with the highest last term and index");
  }
  raft::PosixFileSystem files;
  const absl::StatusOr<raft::SnapshotMeta> start = FindStart(files, flags);
  if (!start.ok()) return AsUsage(start.status());
  const absl::StatusOr<raft::MembershipRecovery> recovery =
      raft::RecoverMembership(files, memory::BufferPool::Default(),
                              {.directory = flags.directory,
                               .voters = Ids(flags.voters),
                               .start = *start,
                               .term_step = scheduler::kForcedQuorumStep});
  if (!recovery.ok()) return AsUsage(recovery.status());
  const v1::MembershipRecovery described = Describe(flags.directory, *recovery);
  std::cout << (context.json() ? ToJson(described) + "\n" : ToText(Escaped(described)));
  return absl::OkStatus();
}

// Runs `work` when the command is chosen, and reports its error.
template <class Work>
void Run(CLI::App* command, CommandContext& context, const Work& work) {
  command->callback([&context, work] {
    const absl::Status done = work();
    if (!done.ok()) context.Fail(done, kReplicaRuns);
  });
}

void AddRecovery(CLI::App* wal, CommandContext& context) {
  auto flags = std::make_shared<RecoveryFlags>();
  CLI::App* const recover = wal->add_subcommand(
      "recover-membership", "Force a smaller membership after a permanent loss of quorum");
  recover->add_option("DIR", flags->directory, "WAL directory of a stopped replica")->required();
  recover
      ->add_option("--voters", flags->voters,
                   "Comma-separated IDs of the new voters; all must be current members")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(WrongMemberId)
      ->required();
  recover->add_option("--snapshots", flags->snapshots,
                      "Snapshot directory of the replica. Default: snapshots/ beside DIR");
  recover
      ->add_option("--initial-voters", flags->initial_voters,
                   "Comma-separated IDs of the voters that bootstrapped the cluster, for a replica "
                   "without a snapshot. Default: those recorded in DIR")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(WrongMemberId);
  recover->add_flag("--i-accept-data-loss", flags->accept_data_loss,
                    "Confirm that acknowledged writes may be lost. Required");
  recover->footer(
      "Writes stored only on the lost replicas are discarded, and those replicas must never "
      "restart. Run this on one replica only: the survivor with the highest last term and index in "
      "its log or latest snapshot. Then start it and the other survivors in --voters, settle "
      "the differences that blixardctl cluster problems lists, and add new replicas. An "
      "interrupted run is safe to repeat.\n\n"
      "Example (replica 1 is the only survivor):\n"
      "  blixardctl wal recover-membership data/1/wal --snapshots data/1/snapshots \\\n"
      "    --voters 1 --i-accept-data-loss\n\n"
      "Exit codes: 0 success; 1 rejected (damaged log); 2 usage error; 3 the replica is running.");
  Run(recover, context, [flags, &context] { return Recover(*flags, context); });
}

void AddDirectory(CLI::App* command, WalFlags& flags) {
  command->add_option("DIR", flags.directory, "WAL directory: wal/ in a replica's data directory")
      ->required();
}

}  // namespace

void AddWalCommand(CLI::App& app, CommandContext& context) {
  CLI::App* const wal =
      app.add_subcommand("wal", "Inspect or recover the write-ahead log (WAL) of a local replica");
  wal->require_subcommand(1);
  wal->footer(
      "inspect, verify and dump are read-only and work while the replica is running.\n\n"
      "Examples:\n"
      "  blixardctl wal inspect data/1/wal\n"
      "  blixardctl wal verify data/1/wal --output json\n\n"
      "Exit codes: 0 the log is intact; 1 the log is damaged; 2 usage error.");
  auto flags = std::make_shared<WalFlags>();

  CLI::App* const inspect =
      wal->add_subcommand("inspect", "Show the segments, entry range and hard state of a WAL");
  inspect->footer("Example:\n  blixardctl wal inspect data/1/wal");
  AddDirectory(inspect, *flags);
  Run(inspect, context, [flags, &context] { return PrintReport(*flags, Shown::kAll, context); });

  CLI::App* const verify =
      wal->add_subcommand("verify", "Verify all checksums of a WAL and print a one-line result");
  verify->footer("Example:\n  blixardctl wal verify data/1/wal --output json");
  AddDirectory(verify, *flags);
  Run(verify, context, [flags, &context] { return PrintReport(*flags, Shown::kVerdict, context); });

  CLI::App* const dump = wal->add_subcommand("dump", "Print every frame of a WAL, one per line");
  dump->footer(
      "With --output json, a final \"end\" object reports the frame count and any torn write or "
      "damage. If that object is missing, the output was truncated.\n\n"
      "Example:\n"
      "  blixardctl wal dump data/1/wal --payload-bytes 32 | less");
  AddDirectory(dump, *flags);
  dump->add_option("--payload-bytes", flags->payload_bytes,
                   "Number of bytes to show of each payload")
      ->capture_default_str()
      ->check(CLI::Range(0, 1 << 20));
  Run(dump, context, [flags, &context] { return Dump(*flags, context); });
  AddRecovery(wal, context);
}

}  // namespace blixard::rpc
