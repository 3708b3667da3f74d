#include "raft/runtime/replica/successor.h"

#include <cstdint>
#include <tuple>

#include "absl/types/span.h"
#include "raft/core/types.h"

namespace blixard::raft {
namespace {

constexpr uint64_t kSlowDiskFactor = 5;

bool HasSlowerDisk(const Fitness& slow, const Fitness& fast) {
  return fast.write_ns != 0 && slow.write_ns >= kSlowWriteNs &&
         fast.write_ns <= slow.write_ns / kSlowDiskFactor;
}

bool IsBetterLeader(TransferReason reason, const Fitness& leader, const Fitness& voter) {
  if (!voter.can_lead) return false;
  // A new leader takes no proposal until it has caught up, so only an emergency justifies that.
  const bool is_ready = voter.is_current && voter.spare_bytes > 0 && voter.priority > 0;
  switch (reason) {
    case TransferReason::kBalance:
      return is_ready && voter.balances && !HasSlowerDisk(voter, leader) &&
             (voter.priority > leader.priority ||
              (voter.priority == leader.priority && voter.leaders + 1 < leader.leaders));
    case TransferReason::kSlowDisk:
      return is_ready && HasSlowerDisk(leader, voter);
    case TransferReason::kTieBreaker:
    case TransferReason::kCannotCopy:
      return is_ready;
    case TransferReason::kStuck:
      return voter.is_current && voter.spare_bytes > 0;  // at any priority, as below
    case TransferReason::kNoSpace:
      return voter.spare_bytes > 0;  // at any priority, since no election would end the outage
    case TransferReason::kStopping:
      return voter.priority > 0;
    case TransferReason::kNone:
      break;
  }
  return false;
}

// The lowest is the best.
auto RankAsSuccessor(TransferReason reason, const Fitness& voter) {
  return std::tuple(!voter.is_current, voter.spare_bytes == 0, UINT32_MAX - voter.priority,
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
