// The node API, as the agent uses it. All calls block, and may be made from different threads.
#ifndef BLIXARD_AGENT_RECONCILE_CONTROL_PLANE_H_
#define BLIXARD_AGENT_RECONCILE_CONTROL_PLANE_H_

#include <chrono>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/reconcile/assignment.h"
#include "agent/reconcile/host.h"
#include "agent/reconcile/load_recorder.h"
#include "agent/reconcile/report.h"

namespace blixard::agent {

// One incarnation of the node. kFailedPrecondition or kNotFound from Heartbeat or AwaitAssignments
// means that it has ended. Each method has one caller at a time.
class Session {
 public:
  virtual ~Session() = default;

  // Returns the lease, which counts from before the call.
  virtual absl::StatusOr<Clock::duration> Heartbeat() = 0;
  // Returns a linearizable listing. After the first one, waits until it changes.
  virtual absl::StatusOr<std::vector<Assignment>> AwaitAssignments() = 0;
  virtual absl::Status Report(const NodeReport& report) = 0;
  // As of the last listing; nullopt while the cluster takes no samples.
  virtual std::optional<std::chrono::seconds> load_interval() const { return std::nullopt; }
  // As of the last listing: the cluster waits for a complete report, even if nothing has changed.
  virtual bool owes_report() const { return false; }
  // As of the last heartbeat; 0 if it is unknown.
  virtual uint64_t leader_term() const { return 0; }
  virtual absl::StatusOr<LoadSchedule> ReportLoad(const LoadReport& /*report*/) {
    return absl::UnimplementedError("load is not reported");
  }

  // Ends current and future calls with kCancelled.
  virtual void Cancel() = 0;
};

class ControlPlane {
 public:
  virtual ~ControlPlane() = default;

  virtual absl::Status Register(const Host& host) = 0;
  virtual absl::StatusOr<std::unique_ptr<Session>> Join(const HostStatus& host) = 0;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_CONTROL_PLANE_H_
