// Checks the leader's decisions, which replicas book without checking any rule.
#ifndef BLIXARD_TESTS_SCHEDULER_SIMULATION_RULE_CHECKER_H_
#define BLIXARD_TESTS_SCHEDULER_SIMULATION_RULE_CHECKER_H_

#include <cstddef>
#include <map>
#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::scheduler {

// A naive model that recounts all VMs for every check. It shares no rule with the scheduler.
class RuleChecker {
 public:
  explicit RuleChecker(const ClusterState& state);

  // Follows an entry of feature level 2 or above. CHECKs that no placement or resize breaks
  // capacity, NUMA cells, GPUs, a quota or a group rule. Returns how many it checked.
  size_t Follow(absl::string_view entry);

 private:
  struct ModelVm {
    std::string tenant;
    VmNeeds needs;
    VmPlacement placement;
  };
  using ModelVms = std::map<VmId, ModelVm>;

  size_t Follow(const stored::Decision& decision);
  // These check what `vm` has beyond `before`, which is empty for a new VM.
  void CheckNode(const ModelVm& vm, const ModelVm& before) const;
  void CheckQuota(const ModelVm& vm, const ModelVm& before) const;
  // `vm` is already in vms_. `adopted` has the VMs that its decision adopts further on.
  void Check(const ModelVm& vm, const ModelVms& adopted) const;
  bool Obeys(const ModelVm& vm, const std::string& group, const GroupRule& rule,
             const ModelVms& adopted) const;

  std::map<NodeId, NodeSpec> nodes_;
  ModelVms vms_;
  Definitions definitions_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_SIMULATION_RULE_CHECKER_H_
