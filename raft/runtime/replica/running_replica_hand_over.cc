// Leaving the leadership to another before a stop.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "raft/runtime/replica/deadline.h"
#include "raft/runtime/replica/running_replica.h"

namespace blixard::raft {
namespace {

using Clock = std::chrono::steady_clock;

// What became of the latest request for a transfer.
enum class Asked { kNothing, kBegun, kNotNow, kNever };

Asked Meaning(const absl::Status& answer) {
  if (answer.ok()) return Asked::kBegun;
  return absl::IsFailedPrecondition(answer) ? Asked::kNever : Asked::kNotNow;
}

}  // namespace

// A transfer that has not succeeded after an election timeout was given up, and one that is refused
// because no voter has answered of late may pass at the next tick. After half of the limit, a
// second request ends the first one's wait for the voters' reports.
bool RunningReplica::HandOver(absl::Duration limit) {
  CheckMayWait("HandOver");
  if (leader() != config_.id) return true;
  const ReplicaDuty::Wait wait;
  if (!wait.is_permitted()) return false;
  const Clock::time_point deadline = DeadlineAfter(limit);
  const Clock::time_point halfway = DeadlineAfter(limit / 2);
  const uint32_t patience = 2 * config_.election_ticks;  // then a leader without a quorum is none
  const auto asked = std::make_shared<std::atomic<Asked>>(Asked::kNotNow);
  uint32_t ticks_of_try = 0;
  for (uint32_t idle = 0; idle < patience && Clock::now() < deadline; ++ticks_of_try) {
    const ReplicaId now = leader();
    if (now != kNoReplica && now != config_.id) return true;
    if (stopping_.load() || *asked == Asked::kNever) return false;
    const bool leads = now == config_.id;
    idle = leads && *asked != Asked::kNotNow ? 0 : idle + 1;
    const bool is_late = *asked == Asked::kNothing && Clock::now() >= halfway;
    if (leads && (is_late || *asked == Asked::kNotNow || ticks_of_try >= config_.election_ticks)) {
      ticks_of_try = 0;
      *asked = Asked::kNothing;
      Request({.kind = ReplicaRequest::Kind::kTransfer,
               .done = [asked](const absl::Status& answer) { *asked = Meaning(answer); }});
    }
    absl::SleepFor(std::min({config_.tick, limit / 4, absl::FromChrono(deadline - Clock::now())}));
  }
  return leader() != kNoReplica && leader() != config_.id;
}

void RunningReplica::PrepareToStop() {
  prepares_to_stop_.store(true);
  inbox_.Wake();
}

void RunningReplica::AwaitHandOver(Clock::time_point since) {
  constexpr absl::Duration kLongestWait = absl::Seconds(5);  // an election timeout can be hours
  const Clock::time_point deadline =
      since +
      absl::ToChronoNanoseconds(std::min(config_.tick * config_.election_ticks, kLongestWait));
  while (!is_ready_to_stop_.load() && !stopping_.load() && Clock::now() < deadline)
    absl::SleepFor(absl::Milliseconds(1));
}

}  // namespace blixard::raft
