#include "examples/sqlite_kv/server.h"

#include <cstdint>
#include <filesystem>
#include <optional>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "examples/sqlite_kv/commands.h"
#include "examples/sqlite_kv/database_files.h"
#include "raft/runtime/blocking_calls.h"

namespace blixard::sqlite_kv {
namespace {

constexpr absl::Duration kTimeout = absl::Seconds(5);

// Without checkpoints, Raft rebuilds the state at every start. That database has another name, so
// that one start with the wrong flag cannot delete the only copy of the state.
absl::StatusOr<std::unique_ptr<Store>> OpenStore(const DataDirectory& directory, bool checkpoints) {
  // Otherwise, a replica whose restore had not yet written anything could found an empty group.
  const std::string unfinished = UnfinishedPath(directory.database());
  if (std::error_code error; std::filesystem::exists(unfinished, error)) {
    return absl::FailedPreconditionError(
        absl::StrCat("a restore was interrupted; repeat it, or delete ", unfinished));
  }
  if (checkpoints) return Store::Open(directory.database());
  const std::string path = absl::StrCat(directory.path, "/scratch.", Store::kEngine);
  if (absl::Status deleted = DeleteDatabase(path); !deleted.ok()) return deleted;
  return Store::Open(path);
}

// Replaces nothing, since the name could be that of a replica's database.
absl::Status WriteBackup(Store& store, const std::filesystem::path& file) {
  std::error_code error;
  const std::string path = std::filesystem::absolute(file, error);
  if (error) return absl::InternalError(error.message());
  return WithTemporaryPath(path, [&](const std::string& copy) {
    if (std::filesystem::exists(std::filesystem::symlink_status(path, error))) {
      return absl::AlreadyExistsError(path + " already exists");
    }
    const absl::Status copied = store.BackUp(copy);
    return copied.ok() ? RenameDatabase({.from = copy, .to = path}) : copied;
  });
}

std::string DescribeFailure(const absl::Status& status) {
  return absl::StrCat(absl::IsInvalidArgument(status) ? "error: " : "retry: ", status.message());
}

std::string DescribeOutcome(const raft::SessionOutcome& outcome) {
  switch (outcome.status) {
    case raft::SessionStatus::kRegistered:
      return absl::StrCat("ok ", static_cast<uint64_t>(outcome.client));
    case raft::SessionStatus::kApplied:
    case raft::SessionStatus::kRepeated:
      return std::string(outcome.outcome);
    case raft::SessionStatus::kForgotten:
    case raft::SessionStatus::kExpired:
      return "error: the request is too old; it may have been applied before";
    case raft::SessionStatus::kUnknownSession:
      return "error: unknown client; register again";
    case raft::SessionStatus::kMalformed:
      break;
  }
  if (outcome.refusal == raft::SessionRefusal::kBusy) return "retry: too many recent requests";
  return "error: refused; the sequence number may belong to another request";
}

}  // namespace

raft::ReplicaConfig DefaultConfig() {
  raft::ReplicaConfig config;
  config.checkpoints = true;
  config.prefers_log = true;  // a reboot must not cost a copy of the database
  config.async_tasks = true;  // a transaction may wait for the disk, and heartbeats must not
  config.max_request_bytes = 16 << 10;
  // Checkpoints are cheap, and a restart reads the log of the last two.
  config.snapshot_bytes = 16 << 20;
  config.snapshot_entries = 20'000;  // even the smallest entry adds pages to SQLite's WAL
  return config;
}

void TurnOffCheckpoints(raft::ReplicaConfig& config) {
  config.checkpoints = false;
  config.snapshot_bytes = raft::ReplicaConfig().snapshot_bytes;
}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(rpc::RaftServerOptions options,
                                                      const rpc::TcpTransportOptions& transport) {
  absl::StatusOr<DataDirectory> directory = DataDirectory::Lock(options.directory);
  if (!directory.ok()) return directory.status();
  auto store = OpenStore(*directory, options.config.checkpoints);
  if (!store.ok()) return store.status();

  std::unique_ptr<Server> server(new Server(std::move(directory->lock), *std::move(store)));
  options.directory = directory->raft_directory();
  auto started = rpc::RaftServer::Start(std::move(options), server->sessions_, transport);
  if (!started.ok()) return started.status();
  server->raft_ = *std::move(started);
  return server;
}

std::string Server::Handle(absl::string_view request) {
  if (request == "register") return Propose({});
  if (request == "leader") return absl::StrCat("ok ", static_cast<uint64_t>(replica().leader()));
  const auto [first, rest] = SplitFirstWord(request);
  if (first == "get") return Get(rest);
  if (first == "backup") return BackUp(rest);
  if (first == "add") return AddMember(rest);
  if (first == "remove") return RemoveMember(rest);

  const auto [second, command] = SplitFirstWord(rest);
  uint64_t client = 0, sequence = 0;
  if (!absl::SimpleAtoi(first, &client) || !absl::SimpleAtoi(second, &sequence) || client == 0 ||
      sequence == 0 || sequence > raft::kMaxRequestSequence.value) {
    return "error: want register, CLIENT SEQUENCE COMMAND, get KEY, backup FILE, add ID ADDRESS, "
           "remove ID or leader";
  }
  return Propose({.id = raft::RequestId{raft::ClientId{client}, {sequence}}, .payload = command});
}

std::string Server::Propose(const raft::SessionRequest& request) {
  std::string bytes;
  raft::EncodeSessionRequest(request, bytes);
  const absl::StatusOr<std::string> response = raft::ProposeAndWait(replica(), bytes, kTimeout);
  if (!response.ok()) return DescribeFailure(response.status());
  const absl::StatusOr<raft::SessionOutcome> outcome = raft::DecodeSessionOutcome(*response);
  return outcome.ok() ? DescribeOutcome(*outcome) : DescribeFailure(outcome.status());
}

std::string Server::Get(absl::string_view key) {
  if (key.empty() || key.find(' ') != key.npos) return "error: want get KEY";
  const absl::Status readable = raft::AwaitReadable(replica(), kTimeout);
  if (!readable.ok()) return DescribeFailure(readable);
  const absl::StatusOr<std::optional<std::string>> value = store_->Get(key);
  if (!value.ok()) return DescribeFailure(value.status());
  return value->has_value() ? "ok " + **value : "not found";
}

// A follower can be stale. After the wait, it has every write that was acknowledged before.
std::string Server::BackUp(absl::string_view file) {
  if (file.empty() || file.back() == '/') return "error: want backup FILE";
  const absl::Status readable = raft::AwaitReadable(replica(), kTimeout);
  if (!readable.ok()) return DescribeFailure(readable);
  const absl::Status written = WriteBackup(*store_, std::string(file));
  return written.ok() ? "ok" : absl::StrCat("error: ", written.message());
}

// The member is a learner until it has caught up. Safe to retry.
std::string Server::AddMember(absl::string_view arguments) {
  using enum raft::MemberChangeType;
  const auto [number, address] = SplitFirstWord(arguments);
  uint64_t value = 0;
  if (!absl::SimpleAtoi(number, &value) || value == 0 || address.empty()) {
    return "error: want add ID ADDRESS";
  }
  const raft::ReplicaId id{value};
  const raft::NodeStatus node = replica().Status().node;
  for (const raft::PeerStatus& peer : node.peers) {
    // ChangeMembersAndWait refuses this too, but with a code that also means "retry at the leader".
    if (peer.id == id && peer.lost_data) {
      return "error: that member has lost its data; add one with a new ID, and remove this one";
    }
  }
  absl::Status status;
  if (!node.configuration.HasVoter(id)) {  // kAddLearner would demote it
    status =
        ChangeMembersAndWait(replica(), {.changes = {{kAddLearner, id, std::string(address)}}});
  }
  if (status.ok()) status = ChangeMembersAndWait(replica(), {.changes = {{kAddVoter, id}}});
  return status.ok() ? "ok" : DescribeFailure(status);
}

// Safe to retry, so an ID that is no member also gets "ok".
std::string Server::RemoveMember(absl::string_view number) {
  uint64_t value = 0;
  if (!absl::SimpleAtoi(number, &value) || value == 0) return "error: want remove ID";
  const absl::Status status = ChangeMembersAndWait(
      replica(), {.changes = {{raft::MemberChangeType::kRemove, raft::ReplicaId{value}}}});
  return status.ok() ? "ok" : DescribeFailure(status);
}

}  // namespace blixard::sqlite_kv
