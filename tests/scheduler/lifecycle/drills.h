// Randomized checks of the automation's promises. Each starts from whatever state a simulation has
// come to rest in, and has one rule that it checks without the controllers' own code.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DRILLS_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DRILLS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "memory_optimization/split_mix.h"
#include "tests/scheduler/lifecycle/simulated_hosts.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::scheduler::lifecycle {

// Works on its own copy of the hosts and the state, and serves one drill. Failures are
// GoogleTest's.
class Drill {
 public:
  Drill(SimulatedHosts hosts, const std::string& snapshot, uint64_t seed);

  // A plan of the rebalancer runs to its end. Returns false if there is nothing to gain.
  bool Rebalance();
  // A rack whose loss `cluster capacity` calls absorbed is recovered.
  void LoseRack();
  // A drain leaves no VM that fits elsewhere. Unless a limit delays a move, it succeeds if its dry
  // run does.
  void DrainNodes();
  // A drain stops no VM whose owner has withdrawn the permission in time, or whose target no
  // longer admits it.
  void WithdrawRestarts();
  // New capacity goes to recoveries, drains and the queue in that order, and within each by
  // priority.
  void Compete();
  // No VM keeps trying a host that refuses it while another could take it.
  void RefuseMigrations();
  void RefuseStarts();
  // A report or a fence that later events have overtaken changes nothing.
  void DelayMessages();
  // Automatic fencing stops before a bad rollout of agents has powered off most hosts.
  void StopAgents();
  // No VM runs twice after a restore, and the hosts end up running what the backup asks for.
  // Without an `old_backup`, it takes one and then changes the cluster.
  void Restore(const std::string& old_backup);
  // Between a default restore and an operator's command, no guest that differs from its record
  // starts, stops or moves, and no unheard host is fenced. The others are confirmed.
  void HoldRestore(const std::string& old_backup);
  // The same, and no VM ID, generation or incarnation of the lost history is used again.
  void ForceQuorum();
  void PutBackOlderCopy();

 private:
  // A placed or pending VM.
  struct Vm {
    std::string name{};
    uint64_t id = 0;
    std::string node{};  // empty: pending
    uint32_t vcpus = 0;
    bool is_plain = false;  // it can run on any node with enough vCPUs
    bool has_group = false;
    VmStatus status{};
  };

  bool OneIn(uint64_t n) { return random_.Below(n) == 0; }
  std::vector<std::string> ShuffledHosts();
  std::vector<Vm> ListVms() const;
  const stored::NodeRecord& RecordOf(const std::string& node) const;
  uint32_t FreeVcpus(const std::string& node) const;
  void ClearWork();
  void LiftMigrationLimits();
  void PowerOffAndFence(const std::vector<std::string>& nodes);
  void ExpectNoneCouldLeave(const std::string& node, absl::Span<const std::string> targets) const;
  void OfferNode(const std::string& node, const std::string& drained);
  void ChangeAfterBackup();
  void StartAndStopSome();
  void AcceptRecords();
  void PowerOffSome();
  void ExpectHold();
  void LoseHistory(absl::FunctionRef<void(const std::string& snapshot)> rewind);
  void ExpectNoSecondCopies(uint64_t first_new_id);

  SimulatedHosts hosts_;
  TestCluster cluster_;
  memory::SplitMix random_;
};

// Expects each host to run exactly the VMs that should run there.
void ExpectHostsMatch(const ClusterState& state, SimulatedHosts& hosts);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_DRILLS_H_
