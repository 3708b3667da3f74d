// The callers of one of our replicas.
#ifndef BLIXARD_BENCH_RAFT_PROPOSAL_LOAD_H_
#define BLIXARD_BENCH_RAFT_PROPOSAL_LOAD_H_

#include "absl/strings/string_view.h"
#include "bench/raft/callers.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/replica.h"

namespace blixard::bench {

// The replica, not owned, must be stopped before this is destroyed.
class ProposalLoad : public Callers, private raft::ProposalListener {
 public:
  explicit ProposalLoad(raft::Replica& replica) : replica_(replica) {}

 private:
  bool Propose() override;
  bool ProposeAndWait(absl::string_view request) override;
  void OnProposalEnd(const raft::RaftProposal& proposal, raft::ProposalEnd end) override;

  raft::Replica& replica_;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_RAFT_PROPOSAL_LOAD_H_
