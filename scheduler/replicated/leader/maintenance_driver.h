// The leader's part of a rolling maintenance: the steps that depend on more than the state.
//
// It has no thread or clock. Its owner calls Poll a few times a second while it leads, and proposes
// the events.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_MAINTENANCE_DRIVER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_MAINTENANCE_DRIVER_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/leader/dry_run.h"
#include "scheduler/replicated/leader/lifecycle_driver.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/lifecycle/planning/spare_quorum.h"

namespace blixard::scheduler {

// Not thread-safe.
class MaintenanceDriver {
 public:
  using Time = LifecycleDriver::Time;
  using Kind = stored::LifecycleRequest::MaintenanceEvent::Kind;

  struct Event {
    std::string Encode() const;  // the body of a RequestOp::kLifecycle, whose name is `node`

    Kind kind{};
    uint64_t operation = 0;
    std::string node = "cluster";
    std::string message{};
    // Start the command if, and only if, this very proposal succeeds and returns the operation's
    // ID. Report its end with another event before the next Poll that does not find it running.
    bool starts_command = false;
    uint64_t incarnation = 0;
    bool is_passing = false;        // of HOLD
    std::vector<uint64_t> stops{};  // of CHECKED
  };
  struct Owner {
    bool has_command = false;
    absl::FunctionRef<bool(absl::string_view node)> is_running_command;
    absl::FunctionRef<lifecycle::Replicas()> list_replicas;
    absl::FunctionRef<void()> transfer_leadership;  // once no command of this leader is running
    absl::FunctionRef<bool()> is_cancelled;
    absl::FunctionRef<bool()> is_unready;  // as during a shutdown, which would kill a command
    bool is_tie_breaker = false;           // leaves commands to the next leader
  };

  // Both must outlive the driver.
  MaintenanceDriver(const PlacementPlanner& planner, LifecycleDriver& leases)
      : planner_(planner), leases_(leases) {}

  // The first call for an operation previews all of it, which can take seconds.
  std::vector<Event> Poll(Time now, const Owner& owner);

 private:
  struct NodeView {
    stored::Maintenance::Node progress{};
    stored::NodeRecord record{};
    std::optional<std::string> replica{};
    std::string obstacle{};  // of an empty node, from the state
  };

  std::optional<Event> Check(const Owner& owner) const;
  std::optional<Event> FindEvent(const stored::Operation& operation, const NodeView& node, Time now,
                                 const Owner& owner);
  // Each returns nullopt once there is nothing left to wait for.
  std::optional<lifecycle::HostWait> AwaitReturn(const stored::Operation& operation,
                                                 const NodeView& node, Time now,
                                                 const Owner& owner);
  static std::optional<lifecycle::HostWait> AwaitHandOver(const stored::Operation& operation,
                                                          const NodeView& node, const Owner& owner);

  const PlacementPlanner& planner_;
  LifecycleDriver& leases_;
  uint64_t operation_ = 0;
  std::chrono::seconds settle_time_{0};
  std::map<std::string, Time> returning_since_;  // by node
};

// As Predict, for a request that starts a rolling maintenance. It includes the check, and lists the
// nodes in their order.
std::optional<Prediction> PredictMaintenance(const PlacementPlanner& planner,
                                             const Request& request,
                                             const lifecycle::Replicas& replicas,
                                             absl::FunctionRef<bool()> is_cancelled);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_MAINTENANCE_DRIVER_H_
