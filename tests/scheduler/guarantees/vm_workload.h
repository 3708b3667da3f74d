// What the owners of VMs do. The acknowledged requests go into the ground truth.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_VM_WORKLOAD_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_VM_WORKLOAD_H_

#include "tests/scheduler/guarantees/random.h"
#include "tests/scheduler/guarantees/site.h"

namespace blixard::scheduler::lifecycle::guarantees {

// Every method needs a leader.
class VmWorkload {
 public:
  // Both must outlive the workload.
  VmWorkload(Site& site, Random& random) : site_(site), random_(random) {}

  // Creates VMs until they ask for this share of the cluster's vCPUs.
  void Fill(int percent);
  void AddPairsAndStoppedVms();
  // About one per host, with two or three members that must share a node or a rack.
  void AddAffinityGroups();
  // Submits equal VMs of the lowest priority until one has to wait.
  void FillQueue();

  void Create() { Submit(AnySpec()); }
  void Delete();
  void StopOrStart();
  void Migrate();
  void Reserve();

 private:
  void EndKeptDisks();
  Wish AnySpec();
  bool TestAndLiftProtection(const std::string& vm);
  std::string Submit(const Wish& spec);  // returns the name
  // Returns whether the request for an existing VM was acknowledged.

  Site& site_;
  Random& random_;
  GroundTruth& truth_ = site_.truth();
  // Each feature is absent from many schedules, because it excuses or blocks other behaviour.
  const bool has_groups_ = random_.OneIn(2);
  const bool has_preemption_ = random_.OneIn(3);
  const bool has_immovable_vms_ = random_.OneIn(3);
  const bool has_eviction_strategies_ = random_.OneIn(3);
  const bool omits_disk_sizes_ = random_.OneIn(4);
};

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_VM_WORKLOAD_H_
