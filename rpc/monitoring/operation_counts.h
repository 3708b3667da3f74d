// The figures of cluster operations at one moment.
#ifndef BLIXARD_RPC_MONITORING_OPERATION_COUNTS_H_
#define BLIXARD_RPC_MONITORING_OPERATION_COUNTS_H_

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "rpc/proto/operations.pb.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc {

struct OperationCounts {
  // By stored::Operation::Kind. Without pending requests.
  using ByKind = std::array<uint64_t, scheduler::stored::Operation::Kind_ARRAYSIZE>;
  ByKind running{};
  ByKind blocked{};
  uint64_t migrations = 0;
  uint64_t pending_vms = 0;
  uint64_t preempted_vms = 0;
  uint64_t restarting_vms = 0;
  uint64_t paused_vms = 0;
  uint64_t blocked_vms = 0;
  uint64_t kept_disks = 0;
  uint64_t kept_disk_gib = 0;
  uint64_t duplicated_vms = 0;
  uint64_t parked_vms = 0;
  uint64_t agents = 0;
  uint64_t unhealthy_nodes = 0;
  uint64_t silent_nodes = 0;
  uint64_t unheard_nodes = 0;
  uint64_t fenced_nodes = 0;
  uint64_t unreported_nodes = 0;
  bool has_mass_failure = false;
  bool is_fencing_paused = false;  // for the whole cluster
  uint64_t events = 0;             // ever recorded
  struct Pool {
    std::string name;
    uint64_t used = 0;
    std::optional<uint64_t> allocatable;
  };
  std::vector<Pool> pools{};
  // Of vCPUs and memory.
  std::array<scheduler::Fleet::ReserveUse, 2> failover_reserve{};

  std::shared_ptr<const v1::ListProblemsResponse> problems{};  // may be null

  // Of this process.
  uint64_t heartbeats = 0;
  absl::Time agent_certificate_expiry = absl::InfiniteFuture();  // the earliest
  uint64_t connected_agents = 0;
  uint64_t fences_succeeded = 0;
  uint64_t fences_failed = 0;
  std::array<uint64_t, 3> maintenance_commands{};  // succeeded, failed and unknown
  uint64_t balancer_moves = 0;
  scheduler::Balancer::Status balancer{};
  uint64_t invalid_transitions = 0;
};

// Fills in the replicated figures.
OperationCounts CountOperations(const scheduler::ClusterState& state);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_OPERATION_COUNTS_H_
