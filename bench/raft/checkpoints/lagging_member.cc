#include "bench/raft/checkpoints/lagging_member.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"

namespace blixard::bench {
namespace {

constexpr int kMibPerSecond = 4;
constexpr uint64_t kMaxCopies = 3;
constexpr size_t kSettleMib = 128;  // several checkpoints, and more than any side retains

Side MemberOf(const Side& side) {
  Side member = side;
  member.directory += "-lagging";
  return member;
}

void Overwrite(Process& leader, size_t map_mib, size_t mib) {
  for (; mib > 0; --mib) leader.Ask(absl::StrCat("overwrite ", map_mib));
}

// Of the entries that the leader had applied a moment before.
uint64_t MeasureLag(Process& leader, Process& member) {
  const uint64_t applied = leader.AskProgress().applied;
  absl::SleepFor(absl::Milliseconds(200));
  return applied - std::min(applied, member.AskProgress().applied);
}

void AwaitCatchUp(Process& leader, Process& member) {
  while (MeasureLag(leader, member) > 0) {
  }
}

// Also moves a member that has restarted to its new address.
void AddAndAwait(Process& leader, Process& member) {
  leader.Ask("learner 4 " + member.address());
  AwaitCatchUp(leader, member);
}

// The writes cause checkpoints. Otherwise the next leader would start with a long log, whose memory
// would count toward its peak.
void RemoveMember(Process& leader, std::optional<Process>& member, const Side& side,
                  size_t map_mib) {
  leader.Ask("remove 4");
  member.reset();
  std::filesystem::remove_all(MemberOf(side).directory);
  const uint64_t removed_at = leader.AskProgress().applied;
  Overwrite(leader, map_mib, 2 * leader.interval_mib());
  while (leader.AskProgress().snapshot <= removed_at) Process::Pause();
  Overwrite(leader, map_mib, kSettleMib);
}

}  // namespace

Joined JoinDuringWrites(const Side& side, size_t map_mib) {
  Process leader(side);
  leader.Ask("clients registered");
  Overwrite(leader, map_mib, kSettleMib);
  std::optional<Process> member(std::in_place, MemberOf(side), 4, &leader);
  leader.Ask("learner 4 " + member->address());
  const absl::Time start = absl::Now();
  leader.Ask(absl::StrCat("pace ", map_mib, " ", kMibPerSecond));
  Joined joined;
  do {
    joined.lag_entries = MeasureLag(leader, *member);
    joined.copies = member->AskProgress().copies;
  } while (joined.lag_entries > 0 && joined.copies < kMaxCopies);
  const double written_mib = std::stod(leader.Ask("pace 0 0"));
  joined.mib_per_second = written_mib / absl::ToDoubleSeconds(absl::Now() - start);
  joined.leader_mib = leader.PeakMib();
  RemoveMember(leader, member, side, map_mib);
  return joined;
}

Returned ReturnAfterAbsence(const Side& side, size_t map_mib) {
  Process leader(side);
  leader.Ask("clients registered");
  std::optional<Process> member(std::in_place, MemberOf(side), 4, &leader);
  AddAndAwait(leader, *member);
  Overwrite(leader, map_mib, kSettleMib);
  const double before_mib = leader.WrittenMib();
  Overwrite(leader, map_mib, 2 * kSettleMib);
  Returned returned = {.healthy_bytes = (leader.WrittenMib() - before_mib) / (2 * kSettleMib)};
  AwaitCatchUp(leader, *member);
  member.reset();
  Overwrite(leader, map_mib, std::max(map_mib / 2, kSettleMib));
  AddAndAwait(leader, member.emplace(MemberOf(side), 4, &leader));
  returned.copies = member->AskProgress().copies;
  returned.leader_mib = leader.PeakMib();
  RemoveMember(leader, member, side, map_mib);
  return returned;
}

}  // namespace blixard::bench
