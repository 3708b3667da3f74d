#include "raft/runtime/replica/successor.h"

#include <cstdint>
#include <tuple>

#include "absl/types/span.h"
#include "raft/core/types.h"

namespace blixard::raft {
namespace {

constexpr uint64_t kSlowDiskFactor = 5;

bool IsBetterLeader(TransferReason reason, const Fitness& leader, const Fitness& voter) {
  if (voter.spare_bytes == 0) return false;
  switch (reason) {
    case TransferReason::kBalance:
      return voter.balances && voter.priority > 0 &&
             (voter.priority > leader.priority ||
              (voter.priority == leader.priority && voter.leaders + 1 < leader.leaders));
    case TransferReason::kSlowDisk:
      return voter.priority > 0 && voter.write_ns != 0 && leader.write_ns >= kSlowWriteNs &&
             voter.write_ns <= leader.write_ns / kSlowDiskFactor;
    case TransferReason::kNoSpace:
      return true;  // whatever its priority, since no election would end the outage
    case TransferReason::kStopping:
      return voter.priority > 0;
    case TransferReason::kNone:
      break;
  }
  return false;
}

// The lowest is the best.
auto RankAsSuccessor(TransferReason reason, const Fitness& voter) {
  return std::tuple(UINT32_MAX - voter.priority,
                    reason == TransferReason::kSlowDisk ? voter.write_ns : 0, voter.leaders,
                    UINT64_MAX - voter.spare_bytes);
}

}  // namespace

ReplicaId ChooseSuccessor(TransferReason reason, const Fitness& leader,
                          absl::Span<const Fitness> voters) {
  const Fitness* best = nullptr;
  for (const Fitness& voter : voters) {
    if (IsBetterLeader(reason, leader, voter) &&
        (best == nullptr || RankAsSuccessor(reason, voter) < RankAsSuccessor(reason, *best)))
      best = &voter;
  }
  return best == nullptr ? kNoReplica : best->id;
}

}  // namespace blixard::raft
