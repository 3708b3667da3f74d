// Which voter should lead in a leader's place. Pure; succession.h gathers the inputs.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_SUCCESSOR_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_SUCCESSOR_H_

#include <cstdint>

#include "absl/types/span.h"
#include "raft/core/types.h"

namespace blixard::raft {

// A disk is slow if its log writes take this long on average, and five times as long as a peer's.
inline constexpr uint64_t kSlowWriteNs = 20'000'000;

// What a voter reports about itself.
struct Fitness {
  ReplicaId id = kNoReplica;
  bool can_lead = false;    // it has disk space, and is not stalled, restoring or stopping
  bool is_current = false;  // it has applied what was committed a few ticks ago
  // Free disk space. It is 0 below twice the reserve, so that leadership does not come right back.
  uint64_t spare_bytes = 0;
  uint64_t write_ns = 0;  // the mean of its recent log writes; 0: unknown
  uint32_t priority = 0;
  uint32_t leaders = 0;   // the groups that its process leads
  bool balances = false;  // it takes leadership to even those out
};

// In ascending order of urgency. A requested transfer counts as kStopping.
enum class TransferReason : uint8_t {
  kNone,
  kBalance,
  kTieBreaker,
  kSlowDisk,
  kCannotCopy,
  kStuck,
  kNoSpace,
  kStopping
};

// kNoReplica if no voter is better than the leader.
ReplicaId ChooseSuccessor(TransferReason reason, const Fitness& leader,
                          absl::Span<const Fitness> voters);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_SUCCESSOR_H_
