#include "tests/simulation/forwarding_checks.h"

namespace blixard::raft {

void ForwardingChecks::OnTaken(RaftProposal& proposal) {
  Forwarded& forwarded = forwarded_[{proposal.origin.replica, proposal.origin.token}];
  if (forwarded.next != nullptr) return checks_.Fail("a forwarded proposal is taken twice");
  if (forwarded.is_refused) return checks_.Fail("a refused proposal is taken");
  forwarded.checks = &checks_;
  forwarded.token = proposal.origin.token;
  forwarded.request = proposal.request;
  forwarded.next = std::exchange(proposal.listener, &forwarded);
}

void ForwardingChecks::Forwarded::OnProposalEnd(const RaftProposal& proposal, ProposalEnd end) {
  if (proposal.origin.token != token) checks->Fail("a forwarded proposal is forwarded again");
  end_at_leader = end;
  outcome = proposal.outcome;
  next->OnProposalEnd(proposal, end);
}

void ForwardingChecks::OnEnd(ReplicaId replica, const RaftProposal& proposal, ProposalEnd end) {
  if (proposal.origin.token == 0) return;  // it was not sent
  Forwarded& forwarded = forwarded_[{replica, proposal.origin.token}];
  switch (end) {
    case ProposalEnd::kCommitted:
      coverage_.Hit(Rare::kForwardedCommitted);
      if (forwarded.end_at_leader != end || forwarded.request != proposal.request ||
          forwarded.outcome != proposal.outcome)
        checks_.Fail("a caller gets the outcome of another proposal");
      return;
    case ProposalEnd::kRefused:
      coverage_.Hit(Rare::kForwardedRefused);
      forwarded.is_refused = true;
      if (forwarded.next != nullptr && forwarded.end_at_leader != end)
        checks_.Fail("a proposal is refused although it may be executed");
      return;
    case ProposalEnd::kUnknown:
      return coverage_.Hit(Rare::kForwardedUnknown);
  }
}

}  // namespace blixard::raft
