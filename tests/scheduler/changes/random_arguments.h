// Seeded arguments for Scheduler's methods. They share few names, so that changes collide, and some
// are invalid.
#ifndef BLIXARD_TESTS_SCHEDULER_CHANGES_RANDOM_ARGUMENTS_H_
#define BLIXARD_TESTS_SCHEDULER_CHANGES_RANDOM_ARGUMENTS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "memory_optimization/split_mix.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {

class RandomArguments {
 public:
  explicit RandomArguments(uint64_t seed) : random_(seed) {}

  uint32_t Below(size_t bound) { return static_cast<uint32_t>(random_.Below(bound)); }
  bool OneIn(size_t cases) { return Below(cases) == 0; }

  NodeId Node() { return NodeId{1 + Below(kNodes)}; }
  std::string NodeName();
  std::string TenantName();
  std::string GroupName();
  std::string PoolName();
  uint64_t NewId() { return ++last_id_; }

  // A new spec, or that of one of the scheduler's nodes with a small change.
  NodeSpec SpecOfNode(const Scheduler& scheduler);
  std::vector<std::string> CpuFeatures();
  PoolSpec Pool();
  std::vector<GroupRule> Rules();
  TenantQuota Quota();

  VmSpec SpecOfVm();
  std::vector<std::string> Groups();
  PlaceRequest Request();
  std::vector<PlaceRequest> Requests();
  std::vector<PlaceRequest> Gang();  // large enough to need victims
  Scheduler::VmOptions Options();
  PlacedVm Vm(const Scheduler& scheduler);  // sometimes stale

 private:
  static constexpr size_t kNodes = 12;

  NodeSpec NewNode();

  memory::SplitMix random_;
  uint64_t last_id_ = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_TESTS_SCHEDULER_CHANGES_RANDOM_ARGUMENTS_H_
