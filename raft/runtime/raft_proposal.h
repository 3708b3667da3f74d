// A request on its way to becoming an entry, and back with its answer.
#ifndef BLIXARD_RAFT_RUNTIME_RAFT_PROPOSAL_H_
#define BLIXARD_RAFT_RUNTIME_RAFT_PROPOSAL_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "memory_optimization/object_pool.h"
#include "raft/core/types.h"
#include "raft/runtime/pool_budgets.h"
#include "raft/runtime/replica/proposal_share.h"

namespace blixard::raft {

struct RaftProposal;

// How a proposal ended. Every accepted proposal ends exactly once, in one of these ways. For a
// forwarded one, RaftProposal::reason may name another cause.
enum class ProposalEnd {
  kCommitted,  // applied; `outcome` holds what the state machine said
  kRefused,    // never entered the log: this replica does not lead, or stops; send it elsewhere
  kUnknown,    // entered the log, but the replica lost leadership or stopped before it applied:
               // it may or may not be executed; retry with the same request id
};

class ProposalListener {
 public:
  virtual ~ProposalListener() = default;
  // Called once, from a thread of the replica: must not block nor call the replica's Stop.
  // `proposal` returns to its pool afterwards.
  virtual void OnProposalEnd(const RaftProposal& proposal, ProposalEnd end) = 0;
};

// Pooled: both strings keep up to 4 KiB of capacity from one tenant to the next.
struct RaftProposal {
  std::string request;                   // bytes for Planner::Plan
  std::string outcome;                   // bytes from StateMachine::Apply
  uint64_t queued_ns = 0;                // when the replica took it
  ProposalListener* listener = nullptr;  // not owned; outlives the proposal; null = nobody asks
  ProposalShare* share = nullptr;        // for TakeFrom only
  // Why a forwarded proposal was refused or ended as unknown, e.g. the leader's kResourceExhausted
  // for a full queue. OK if ProposalEnd says all.
  absl::Status reason = absl::OkStatus();
  // For the library only: identifies a forwarded proposal. Only the token is set at a follower.
  struct Origin {
    ReplicaId replica = kNoReplica;
    uint64_t token = 0;
    uint64_t sequence = 0;
  } origin = {};

  void Reset();  // gives the share back

  // Reserves room in an empty `request`. The buffers of up to 128 requests of 4 to 32 KiB are
  // reused too.
  void ReserveRequest(size_t bytes);

  // Counts it as one of `from`, which outlives it, until it returns to its pool. False: there is
  // none left.
  bool TakeFrom(ProposalShare& from);
  void GiveBackShare();
};

// Tells the listener, if there is one.
inline void EndProposal(const RaftProposal& proposal, ProposalEnd end) {
  if (proposal.listener != nullptr) proposal.listener->OnProposalEnd(proposal, end);
}

// The default size of the process-wide pool.
inline constexpr size_t kMaxLiveProposals = kProposalBudget.Total();

// From that pool; empty when all of its proposals are out, which is how overload shows.
memory::Pooled<RaftProposal> AcquireRaftProposal();

// Replaces the pool's default size. Thread-safe. kInvalidArgument: not 1 to 2^30.
// kFailedPrecondition: after the pool's first use.
absl::Status SetProposalPoolSize(size_t proposals);

// Builds this many proposals now, and makes TrimIdle keep as many. Counts as the pool's first use.
// Thread-safe. kInvalidArgument: above the pool's size. kFailedPrecondition: after the first use.
absl::Status SetProposalPoolMinSize(size_t proposals);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_RAFT_PROPOSAL_H_
