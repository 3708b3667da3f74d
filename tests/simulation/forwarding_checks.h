// Compares how each forwarded proposal ends at its origin with what a leader has done with it.
// Sessions would hide a proposal that is executed twice, so the history cannot show that.
#ifndef BLIXARD_TESTS_SIMULATION_FORWARDING_CHECKS_H_
#define BLIXARD_TESTS_SIMULATION_FORWARDING_CHECKS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "raft/core/types.h"
#include "raft/runtime/raft_proposal.h"
#include "tests/simulation/coverage.h"
#include "tests/simulation/safety_checks.h"

namespace blixard::raft {

// Of a whole world. It outlives the proposals.
class ForwardingChecks {
 public:
  ForwardingChecks(SafetyChecks& checks, Coverage& coverage)
      : checks_(checks), coverage_(coverage) {}

  // A leader takes it from a peer. Puts itself in front of the proposal's listener.
  void OnTaken(RaftProposal& proposal);
  // Any proposal of a client has ended at the replica that the client asked.
  void OnEnd(ReplicaId replica, const RaftProposal& proposal, ProposalEnd end);

 private:
  struct Forwarded final : ProposalListener {
    void OnProposalEnd(const RaftProposal& proposal, ProposalEnd end) override;

    SafetyChecks* checks = nullptr;
    ProposalListener* next = nullptr;  // set once a leader has taken it
    uint64_t token = 0;
    std::string request;
    std::optional<ProposalEnd> end_at_leader;
    std::string outcome;
    bool is_refused = false;  // to its caller
  };

  SafetyChecks& checks_;
  Coverage& coverage_;
  std::map<std::pair<ReplicaId, uint64_t>, Forwarded> forwarded_;  // by origin and token
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_SIMULATION_FORWARDING_CHECKS_H_
