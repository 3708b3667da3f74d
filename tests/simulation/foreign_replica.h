// A replica that runs in a member's place, on the disk of another group with the same IDs, or on
// an empty disk.
#ifndef BLIXARD_TESTS_SIMULATION_FOREIGN_REPLICA_H_
#define BLIXARD_TESTS_SIMULATION_FOREIGN_REPLICA_H_

#include <cstdint>
#include <memory>

#include "raft/core/raw_node.h"
#include "tests/simulation/mail.h"
#include "tests/simulation/safety_checks.h"

namespace blixard::raft {

// The real protocol core on a disk without delays. It fails the run if it is elected, takes an
// entry or gets a read confirmed.
class ForeignReplica {
 public:
  struct Options {
    ClusterId cluster{0};
    ReplicaId id = kNoReplica;
    uint32_t voters = 0;
    uint64_t seed = 0;      // of its log, and of whether its group has an identity, a mark or both
    bool is_empty = false;  // a founder that has stored nothing
  };

  // `mail` and `checks` outlive it.
  ForeignReplica(const Options& options, Mail& mail, SafetyChecks& checks);

  ReplicaId id() const { return node_->id(); }
  // It waits for the other founders, or has learnt from one that its disk is missing.
  bool is_held() const { return !node_->awaited_founders().empty() || node_->LostData(); }
  bool is_empty() const { return is_empty_; }
  void Tick();
  void Deliver(Message& message);

 private:
  void Work();

  const std::unique_ptr<RawNode> node_;
  const bool is_empty_;
  Mail& mail_;
  SafetyChecks& checks_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_SIMULATION_FOREIGN_REPLICA_H_
