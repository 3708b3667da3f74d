// The settings and callbacks of a replica. blixardd sets the same fields from its flags, and
// `blixardd serve --help` explains them.
#ifndef BLIXARD_RPC_DAEMON_SERVICE_OPTIONS_H_
#define BLIXARD_RPC_DAEMON_SERVICE_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "raft/core/types.h"
#include "rpc/net/tls.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/core/plugin.h"
#include "scheduler/model/custom_score.h"

namespace blixard::rpc {

class EmbeddedService;

struct Leadership {
  raft::ReplicaId leader = raft::kNoReplica;  // as far as this replica knows
  uint64_t term = 0;
  bool is_self = false;
};

// The changes of whole log entries, as a Watch with include_status and no filter reports them.
// `changes` is valid only during the callback, and empty if only applied_index has advanced.
struct CommittedChanges {
  const google::protobuf::RepeatedPtrField<v1::Change>& changes;
  uint64_t applied_index = 0;  // every change up to here has been reported
  // The changes up to applied_index are no longer known, and `changes` is empty. List the objects
  // again, and skip the changes up to the applied_index of the listing's first page.
  bool is_gap = false;
};

struct FenceRequest {
  std::string node;
  uint64_t incarnation = 0;
  // Turns true after fence_timeout_s, and when this replica stops leading. Return soon then.
  std::function<bool()> is_cancelled;
};

struct MaintenanceRequest {
  std::string node;
  // Turns true after maintenance_timeout_s, and when the service stops. Return soon then.
  std::function<bool()> is_cancelled;
};

struct EmbeddedServiceOptions {
  raft::ClusterId cluster{1};
  raft::ReplicaId id = raft::kNoReplica;
  std::map<raft::ReplicaId, std::string> peers = {};  // host:port of every replica, including `id`
  std::string listen = {};  // host:port; empty: this replica's address in `peers`
  bool join = false;        // wait to be added to a running cluster instead of bootstrapping
  std::string data_directory = {};  // created if missing
  ServerTls tls = {};
  std::string http = {};       // host:port for probes and metrics; empty: disabled
  std::string audit_log = {};  // path; empty: disabled

  // Unnamed scores, called like `plugins`. They see only the spec, and may be negative.
  std::vector<scheduler::CustomScore> scores = {};
  size_t scheduler_cache_bytes = size_t{64} << 20;  // budget of the scheduler's indexes and caches
  std::string fence_command = {};                   // empty: disabled

  // They run on several threads of the service at once, and must neither block nor call the
  // service.
  std::vector<scheduler::Plugin> plugins = {};

  // Both run on one thread of their own, so they never overlap, and they may block or call the
  // service. Each gets its events in order. They may begin before Start returns.
  std::function<void(EmbeddedService&, const Leadership&)> on_leadership = {};
  std::function<void(EmbeddedService&, const CommittedChanges&)> on_changes = {};

  // Instead of fence_command. Runs on the leader, on a thread of its own, for one node at a time.
  // Return OK only once no guest of the node can run: its VMs then start elsewhere.
  std::function<absl::Status(const FenceRequest&)> fence = {};

  bool force_peer_addresses = false;
  bool no_forwarding = false;  // does not apply to in-process clients
  std::map<raft::ReplicaId, std::string> raft_addresses = {};
  std::string raft_listen = {};
  bool reuse_port = false;
  bool hold_level = false;

  // These apply to the glog of the whole process. Empty: unchanged. With a format, standard error
  // is written through a queue, so that a blocked reader cannot stop the service.
  std::string log_level = {};   // info, warning or error
  std::string log_format = {};  // of standard error: text or json. Log files are not affected

  uint64_t client_calls = 4096;
  uint64_t client_calls_per_second = 0;
  uint64_t max_connections = 8192;
  uint64_t fence_timeout_s = 60;

  uint64_t tick_ms = 50;
  uint64_t heartbeat_ticks = 1;
  uint64_t election_ticks = 10;
  uint64_t lease_clock_error_ticks = 0;
  uint64_t max_inflight_mib = 8;

  uint64_t snapshot_entries = 1'000'000;
  uint64_t snapshot_log_mib = 64;
  uint64_t retained_log_mib = 16;
  uint64_t snapshot_mib_per_s = 80;
  uint64_t disk_reserve_mib = 64;
  uint64_t slow_disk_s = 30;
  uint64_t stall_timeout_s = 10;
  uint64_t hand_over_ms = 5000;

  // For a rolling maintenance. The callback replaces the command, and runs on the leader, on a
  // thread per node. Return OK once the host is up again. Losing the leadership does not cancel it.
  std::string maintenance_command = {};  // empty: disabled
  std::function<absl::Status(const MaintenanceRequest&)> maintain = {};
  uint64_t maintenance_timeout_s = 1800;

  // How long the destructor keeps serving after readiness has failed, for load balancers. blixardd
  // has another default.
  uint64_t shutdown_delay_ms = 0;

  // Denies ForgetDisks to the role tenant, which could otherwise fill storage beyond its quota.
  bool no_tenant_disk_forget = true;

  // Lead only while no other voter can (docs/setup.md). A maintenance command waits meanwhile.
  bool tie_breaker = false;

  // Allows listening beyond loopback without TLS, as `tls = "off"` does for blixardd. Every client
  // that reaches a port then has full access.
  bool trusted_network = false;

  // kInvalidArgument, naming the setting. Reads the TLS and token files. Without TLS, it resolves
  // the listen addresses.
  absl::Status Validate() const;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_SERVICE_OPTIONS_H_
