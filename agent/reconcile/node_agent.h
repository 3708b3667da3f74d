// Connects a Reconciler to the control plane.
#ifndef BLIXARD_AGENT_RECONCILE_NODE_AGENT_H_
#define BLIXARD_AGENT_RECONCILE_NODE_AGENT_H_

#include <chrono>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>

#include "agent/reconcile/control_plane.h"
#include "agent/reconcile/hypervisor.h"
#include "agent/reconcile/reconciler.h"

namespace blixard::agent {

struct NodeAgentOptions {
  ReconcilerOptions reconciler{};
  Clock::duration retry_interval = std::chrono::seconds(1);
};

// Registers the host once, and joins at the start and whenever its incarnation is refused.
// Heartbeats, listings and reports each have a thread, none of which calls the hypervisor. A
// further one samples the load.
// The destructor waits for calls in progress and leaves the guests running.
class NodeAgent {
 public:
  NodeAgent(ControlPlane& control_plane, Hypervisor& hypervisor, Templates& templates,
            const NodeAgentOptions& options);

 private:
  void Register(const std::stop_token& stop);
  void KeepJoined(const std::stop_token& stop);
  void Serve(Session& session, const std::stop_token& stop);
  void SendHeartbeats(Session& session, std::stop_source end);
  void FollowAssignments(Session& session, std::stop_source end);
  void SendReports(Session& session, const std::stop_token& stop);
  void SampleLoad(const std::stop_token& stop);
  std::optional<std::chrono::seconds> FindLoadInterval();
  uint64_t FindLeaderTerm();
  absl::StatusOr<LoadSchedule> ReportLoad(const LoadReport& report);

  ControlPlane& control_plane_;
  Hypervisor& hypervisor_;
  const Clock::duration retry_interval_;
  Reconciler reconciler_;
  std::mutex session_mutex_;
  Session* session_ = nullptr;  // guarded by session_mutex_, which is held while it reports load
  // Separate from the session, so that a known node sends heartbeats while its hypervisor is down.
  std::jthread registration_;
  // Separate too, so that a slow hypervisor cannot keep a session from ending.
  std::jthread sampling_;
  std::jthread sessions_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_NODE_AGENT_H_
