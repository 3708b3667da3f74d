// The read-only dashboard of a replica: a static page, and the queries that its script polls.
#ifndef BLIXARD_RPC_DASHBOARD_DASHBOARD_H_
#define BLIXARD_RPC_DASHBOARD_DASHBOARD_H_

#include <chrono>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/dashboard/fleet_summary.h"
#include "rpc/dashboard/memory_view.h"
#include "rpc/dashboard/parameters.h"
#include "rpc/dashboard/replica_history.h"
#include "rpc/monitoring/http_server.h"
#include "rpc/monitoring/problem_finder.h"
#include "rpc/monitoring/site.h"
#include "rpc/proto/cluster.pb.h"
#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::dashboard {

struct DashboardOptions {
  raft::ReplicaId replica = raft::kNoReplica;
  // Answers queries only if their Host header is localhost or an IP address. A port that relies on
  // loopback for its protection needs this, or any web page could read it by DNS rebinding.
  bool rejects_host_names = false;
  const scheduler::Balancer* balancer = nullptr;  // outlives the dashboard; null: no load is shown
};

// Queries read the replica's applied state, so they work without a leader and never reach the log.
// Thread-safety is that of rpc::Site, and any thread may call Observe.
class Dashboard final : public rpc::Site {
 public:
  // `machine` and `problems` must outlive the dashboard.
  Dashboard(const scheduler::PlacementStateMachine& machine, rpc::ProblemFinder& problems,
            const DashboardOptions& options)
      : machine_(machine), options_(options), problems_(problems) {}

  // Takes the result of polling the replicas.
  void Observe(const v1::ReplicaStatus& self, const std::vector<v1::ReplicaStatus>& peers);

  std::optional<rpc::HttpAnswer> FindFile(absl::string_view path) const override;
  bool IsQuery(absl::string_view path) const override;
  rpc::HttpAnswer Query(const rpc::HttpRequest& request, const absl::Status& readiness) override;

 private:
  using Clock = std::chrono::steady_clock;

  absl::Status Run(absl::string_view query, const Parameters& parameters, Response& response);
  void ShowOverview(Overview& overview);
  void AddLoad(Response& response) const;
  const FleetSummary& ChooseSummary(const Parameters& parameters);
  const FleetSummary& RecentSummary(const Grouping& grouping);

  const scheduler::PlacementStateMachine& machine_;
  const DashboardOptions options_;
  ReplicaHistory history_;
  MemoryView memory_;
  rpc::ProblemFinder& problems_;
  struct CachedSummary {
    FleetSummary summary;
    Clock::time_point expiry;
  };
  std::map<Grouping, CachedSummary> summaries_;  // shared by all open pages
};

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_DASHBOARD_H_
