// Seeded nodes, requests and changes that exercise every constraint, for property tests.
#ifndef BLIXARD_TESTS_SCHEDULER_RANDOM_CLUSTER_H_
#define BLIXARD_TESTS_SCHEDULER_RANDOM_CLUSTER_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {

class RandomCluster {
 public:
  // `has_pools` also adds CPU features, cell resources and GPU cells.
  explicit RandomCluster(uint64_t seed, bool has_pools = false)
      : random_(seed), is_uniform_(seed % 2 == 0), has_pools_(has_pools) {}

  uint32_t Below(size_t bound) { return static_cast<uint32_t>(random_.Below(bound)); }

  // Adds nodes, the groups that requests refer to, and a quota.
  void Populate(Scheduler& scheduler, size_t nodes);
  PlaceRequest Request();
  absl::string_view CpuFeatures();  // joined; often unknown
  // Places, adopts, updates or removes a VM, or adds, relabels, cordons or removes a node.
  void Change(Scheduler& scheduler);
  // As Scheduler::Place. Change may remove the VM later.
  absl::StatusOr<PlacedVm> Place(Scheduler& scheduler, const PlaceRequest& request);

  const std::vector<PlacedVm>& vms() const { return vms_; }

 private:
  bool OneIn(uint32_t cases) { return Below(cases) == 0; }
  NodeSpec Node();
  LabelExpression Expression();
  void SetPool(Scheduler& scheduler, size_t number);
  void AddCellParts(NodeSpec& node);
  void AddPoolsAndLocality(VmSpec& vm);

  memory::SplitMix random_;
  const bool is_uniform_;  // many identical nodes
  const bool has_pools_;
  size_t nodes_ = 0;
  std::vector<PlacedVm> vms_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_RANDOM_CLUSTER_H_
