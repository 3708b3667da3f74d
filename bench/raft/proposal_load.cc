#include "bench/raft/proposal_load.h"

#include "raft/runtime/blocking_calls.h"

namespace blixard::bench {

bool ProposalLoad::Propose() {
  memory::Pooled<raft::RaftProposal> proposal = raft::AcquireRaftProposal();
  if (!proposal) return false;
  FillRequest(proposal->request);
  proposal->listener = this;
  return replica_.Propose(proposal).ok();
}

bool ProposalLoad::ProposeAndWait(absl::string_view request) {
  return raft::ProposeAndWait(replica_, request).ok();
}

void ProposalLoad::OnProposalEnd(const raft::RaftProposal& proposal, raft::ProposalEnd end) {
  OnEnd(proposal.request, end == raft::ProposalEnd::kCommitted);
}

}  // namespace blixard::bench
