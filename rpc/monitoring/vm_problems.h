// Compares each VM with what was asked of it: that it runs, on a node that meets its constraints,
// and that it can be recovered.
#ifndef BLIXARD_RPC_MONITORING_VM_PROBLEMS_H_
#define BLIXARD_RPC_MONITORING_VM_PROBLEMS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "rpc/monitoring/problem_list.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// How long a VM may be down while a start, stop or move is in progress.
inline constexpr std::chrono::minutes kMaxStepTime{5};

// Times those steps in memory, because a VM has no record until its agent reports it, and log time
// stands still in an idle cluster. Not thread-safe.
class VmProblems {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // `machine` must outlive it.
  explicit VmProblems(const scheduler::PlacementStateMachine& machine) : machine_(machine) {}

  // Returns how many VMs it has examined. Without a `list`, it only times the steps.
  size_t Scan(Time now, ProblemList* list);

 private:
  struct Outage {
    Time since{};
    uint64_t last_start = 0;  // a different one means that the VM ran between two scans
    uint64_t scan = 0;        // the latest that saw it
  };

  void CheckRuns(const scheduler::ClusterState& state, const scheduler::Vm& vm, Time now,
                 ProblemList* list);

  const scheduler::PlacementStateMachine& machine_;
  uint64_t scans_ = 0;
  absl::flat_hash_map<uint64_t, Outage> outages_;  // by VM ID
};

// Completes a sentence about `node`, which hosts `vm`. Empty if it meets the VM's constraints.
std::string FindUnmetConstraint(const scheduler::Fleet& fleet, scheduler::NodeId node,
                                const scheduler::VmSpec& vm);

// Empty unless a rolling maintenance has ended without returning the node to service.
std::string ExplainFailedMaintenance(const scheduler::ClusterState& state, scheduler::NodeId node);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_VM_PROBLEMS_H_
