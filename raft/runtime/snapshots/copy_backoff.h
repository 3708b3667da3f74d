// Spaces out the copies of a database that fail, so that they take at most a tenth of the time.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_COPY_BACKOFF_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_COPY_BACKOFF_H_

#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "raft/core/message.h"
#include "raft/core/progress.h"

namespace blixard::raft {

// The leader's own failure holds for all peers. A refusal holds only for the member that refused,
// so that its replacement need not wait. `snapshot` is the core's message to that member, and `now`
// counts ticks. Not thread-safe.
class CopyBackoff {
 public:
  static constexpr uint64_t kFactor = 10;

  // The leader begins and ends its attempt to write a copy.
  void OnBegin(uint64_t now) { begun_ = now; }
  void OnEnd(uint64_t now, const absl::Status& result) {
    delay_ = kFactor * (now - std::exchange(begun_, std::nullopt).value_or(now) + 1);
    own_ = {.until = now + delay_, .error = result};
  }

  void OnRefused(uint64_t now, const Message& snapshot, const absl::Status& error) {
    std::erase_if(refusals_, [now](const auto& refusal) { return refusal.second.until <= now; });
    refusals_[MemberOf(snapshot)] = {.until = now + delay_, .error = error};
  }

  // The failure because of which no copy may begin for this member, or OK.
  absl::Status Check(uint64_t now, const Message& snapshot) const {
    if (now < own_.until && !own_.error.ok()) return own_.error;
    const auto refusal = refusals_.find(MemberOf(snapshot));
    return refusal != refusals_.end() && now < refusal->second.until ? refusal->second.error
                                                                     : absl::OkStatus();
  }

 private:
  // Another one once it is added again, or has come back with an empty disk.
  using Member = std::tuple<ReplicaId, uint64_t, bool>;
  struct Failure {
    uint64_t until = 0;
    absl::Status error;
  };

  static Member MemberOf(const Message& snapshot) {
    return {snapshot.to, MembershipOf(snapshot.context), snapshot.wants_snapshot};
  }

  std::optional<uint64_t> begun_;
  uint64_t delay_ = 0;  // by the last attempt
  Failure own_;
  std::map<Member, Failure> refusals_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_COPY_BACKOFF_H_
