// The Scheduler whose methods library_calls.cc times: a fleet of microVM hosts in three zones.
//
// A node has 64 vCPUs and 256 GiB, and every 20th has 8 GPUs. It gets 30 VMs on average, of which a
// tenth is removed again. Half of the VMs are in groups of three, with topology spread over zones
// and anti-affinity; one in five is preemptible. Two cached plug-ins run. The seed is fixed.
#ifndef BLIXARD_BENCH_SCHEDULER_TIMED_FLEET_H_
#define BLIXARD_BENCH_SCHEDULER_TIMED_FLEET_H_

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "scheduler/core/scheduler.h"

namespace blixard::bench {

class TimedFleet {
 public:
  // The interval of the latest samples of RecordLoads.
  static constexpr uint32_t kNow = 12;

  explicit TimedFleet(uint32_t nodes);

  static scheduler::NodeSpec Host(uint32_t number);
  static std::vector<scheduler::GroupRule> GroupRules();

  // These draw at random.
  uint32_t Below(uint64_t limit) { return static_cast<uint32_t>(random_() % limit); }
  scheduler::VmSpec AnySize();
  scheduler::PlacedVm AnyVm();
  const std::string& AnyGroup() { return groups_[Below(groups_.size())]; }

  // Gives each VM an hour of samples. The VMs of every 50th node are fully busy.
  void RecordLoads();
  // Adds VMs until no node has 8 free vCPUs.
  void Fill();

  const uint32_t nodes;
  scheduler::Scheduler scheduler{scheduler::SchedulerOptions{}};

 private:
  void AddPlugins();
  void PlaceApp();

  std::mt19937 random_{7};
  std::vector<std::string> groups_;
  uint64_t last_id_ = 0;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SCHEDULER_TIMED_FLEET_H_
