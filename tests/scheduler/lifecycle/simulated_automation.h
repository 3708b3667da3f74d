// The part of one replica's process that runs the balancer and the maintenance command.
#ifndef BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SIMULATED_AUTOMATION_H_
#define BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SIMULATED_AUTOMATION_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/leader/maintenance_driver.h"
#include "tests/scheduler/lifecycle/simulated_hosts.h"

namespace blixard::scheduler::lifecycle {

class SimulatedAutomation {
 public:
  // All three must outlive this object. No other client may have the ID.
  SimulatedAutomation(PlacementPlanner& planner, LifecycleDriver& leases, SimulatedHosts& hosts,
                      uint64_t client_id)
      : planner_(planner),
        hosts_(hosts),
        client_id_(client_id),
        balancer_(planner),
        driver_(planner, leases) {}

  // Works for a second, and returns its requests. Any of them may be lost or delayed.
  std::vector<std::string> Step(LifecycleDriver::Time now);
  // For each entry that this replica applies.
  void OnApplied(absl::string_view entry);

  Balancer& balancer() { return balancer_; }

  Replicas ListReplicas() const {
    return hosts_.environment() == nullptr ? replicas : hosts_.environment()->ListReplicas();
  }

  Replicas replicas = {{"1"}, {"2"}, {"3"}};  // without an environment
  std::string failing_host;                   // whose command fails

 private:
  using Event = MaintenanceDriver::Event;

  PlacementPlanner& planner_;
  SimulatedHosts& hosts_;
  const uint64_t client_id_;
  Balancer balancer_;
  MaintenanceDriver driver_;
  uint64_t sequence_ = 0;
  std::map<uint64_t, Event> sent_;                         // by sequence number
  std::map<std::string, uint64_t, std::less<>> commands_;  // the operation, by node
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_TESTS_SCHEDULER_LIFECYCLE_SIMULATED_AUTOMATION_H_
