#include "rpc/monitoring/replica_metrics.h"

#include <prometheus/metric_type.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "raft/core/node_status.h"
#include "raft/core/types.h"
#include "rpc/monitoring/health.h"
#include "rpc/monitoring/operation_counts.h"
#include "rpc/monitoring/problem_list.h"
#include "scheduler/replicated/format/lifecycle.pb.h"

namespace blixard::rpc {
namespace {

using Samples = std::vector<MetricSample>;

constexpr double kNanosecondsPerSecond = 1e9;

// In nanoseconds: a prefilled file is synced in 0.1 ms, an election takes a second.
constexpr std::array<uint64_t, 17> kStageBounds = {
    10'000,      50'000,      100'000,       250'000,       500'000,       1'000'000,
    2'500'000,   5'000'000,   10'000'000,    25'000'000,    50'000'000,    100'000'000,
    250'000'000, 500'000'000, 1'000'000'000, 2'500'000'000, 10'000'000'000};

std::string Text(raft::ReplicaId id) { return absl::StrCat(static_cast<uint64_t>(id)); }

void AddLeadership(const Reading& reading, MetricFamilies& all) {
  const raft::NodeStatus& node = reading.replica.node;
  const bool leads = node.role == raft::Role::kLeader;
  const std::string cluster = absl::StrCat(static_cast<uint64_t>(node.cluster));
  all.push_back(GaugeOf({"blixard_replica_info", "Always 1; the labels identify the replica"},
                        Samples{{{{"cluster_id", cluster}, {"replica_id", Text(node.id)}}, 1}}));
  all.push_back(GaugeOf({"blixard_is_leader", "1 if this replica is the leader"}, leads ? 1 : 0));
  all.push_back(GaugeOf({"blixard_has_leader", "1 if this replica knows of a leader"},
                        node.leader == raft::kNoReplica ? 0 : 1));
  all.push_back(GaugeOf({"blixard_term", "Raft term"}, Number(node.term.value)));
  all.push_back(CounterOf({"blixard_leader_changes_total", "Leader changes seen by this replica"},
                          Number(reading.leader_changes)));
  all.push_back(CounterOf({"blixard_elections_total", "Elections started by this replica"},
                          Number(reading.replica.counters.elections)));
  all.push_back(GaugeOf({"blixard_lost_data", "1 if this replica lost acknowledged log entries"},
                        node.lost_data ? 1 : 0));
  all.push_back(GaugeOf({"blixard_awaits_upgrade",
                         "1 while writes wait for the upgrade of an earlier release's data"},
                        reading.state.awaits_members ? 1 : 0));
  all.push_back(
      GaugeOf({"blixard_stalled", "1 while a log write, plan or apply exceeds the stall timeout"},
              reading.replica.stall.empty() ? 0 : 1));
  all.push_back(
      GaugeOf({"blixard_members", "Cluster members, by role"},
              Samples{{{{"role", "voter"}}, Number(node.configuration.voters.size())},
                      {{{"role", "learner"}}, Number(node.configuration.learners.size())}}));
}

void AddPeers(const raft::ReplicaStatus& replica, MetricFamilies& all) {
  const raft::NodeStatus& node = replica.node;
  Samples active;
  Samples lag;
  Samples inflight;
  Samples catching_up;
  for (const raft::PeerStatus& peer : node.peers) {
    const std::vector<prometheus::ClientMetric::Label> labels = {{"peer", Text(peer.id)}};
    const uint64_t behind =
        node.last_index > peer.match ? node.last_index.value - peer.match.value : 0;
    active.push_back({labels, peer.recent_active ? 1.0 : 0.0});
    lag.push_back({labels, Number(behind)});
    inflight.push_back({labels, Number(peer.inflight_bytes)});
    const bool is_fed = std::ranges::count(replica.fed_peers, peer.id) > 0;
    const bool gets_snapshot = peer.state == raft::ProgressState::kSnapshot && !is_fed;
    catching_up.push_back({{labels[0], {"source", "log"}}, is_fed ? 1.0 : 0.0});
    catching_up.push_back({{labels[0], {"source", "snapshot"}}, gets_snapshot ? 1.0 : 0.0});
  }
  all.push_back(GaugeOf(
      {"blixard_peer_active", "1 if the peer responds to the leader (leader only)"}, active));
  all.push_back(GaugeOf(
      {"blixard_peer_lag_entries", "Replication lag of the peer, in log entries (leader only)"},
      lag));
  all.push_back(GaugeOf(
      {"blixard_peer_inflight_bytes", "Log bytes in flight to the peer (leader only)"}, inflight));
  all.push_back(GaugeOf({"blixard_peer_catching_up",
                         "1 while the peer is sent a snapshot, or the log on disk (leader only)"},
                        catching_up));
}

void AddLog(const Reading& reading, MetricFamilies& all) {
  const raft::ReplicaStatus& replica = reading.replica;
  const raft::NodeStatus& node = replica.node;
  all.push_back(GaugeOf({"blixard_log_first_index", "Index of the first log entry in memory"},
                        Number(node.first_index.value)));
  all.push_back(GaugeOf({"blixard_log_last_index", "Index of the last log entry"},
                        Number(node.last_index.value)));
  all.push_back(GaugeOf({"blixard_log_commit_index", "Index of the last committed log entry"},
                        Number(node.commit_index.value)));
  all.push_back(GaugeOf({"blixard_log_applied_index", "Index of the last applied log entry"},
                        Number(replica.applied.value)));
  all.push_back(GaugeOf(
      {"blixard_snapshot_index", "Log index of the latest snapshot, or 0 without a snapshot"},
      Number(node.snapshot_index.value)));
  all.push_back(GaugeOf(
      {"blixard_log_size_bytes", "Size of the WAL files including preallocated space, in bytes"},
      Number(reading.log_bytes)));
  all.push_back(GaugeOf(
      {"blixard_log_kept_bytes", "Size of the WAL files that are kept for lagging peers, in bytes"},
      Number(replica.kept_log_bytes)));
  all.push_back(CounterOf({"blixard_log_written_bytes_total", "Bytes appended to the WAL"},
                          Number(replica.counters.wal_bytes)));
  all.push_back(CounterOf({"blixard_log_syncs_total", "Completed WAL syncs"},
                          Number(replica.counters.wal_syncs)));
  all.push_back(GaugeOf({"blixard_disk_free_bytes", "Free space on the WAL's disk, in bytes"},
                        Number(replica.space.free_bytes)));
  all.push_back(GaugeOf(
      {"blixard_disk_reserve_bytes", "Free space below which writes are rejected, in bytes"},
      Number(replica.space.wanted_bytes)));
  const raft::SnapshotCounters& shots = replica.counters.snapshots;
  all.push_back(CounterOf({"blixard_snapshots_total", "Snapshot events, by type"},
                          Samples{{{{"event", "taken"}}, Number(shots.taken)},
                                  {{{"event", "failed"}}, Number(shots.failed)},
                                  {{{"event", "sent"}}, Number(shots.sent)},
                                  {{{"event", "not_sent"}}, Number(shots.not_sent)},
                                  {{{"event", "received"}}, Number(shots.received)}}));
}

prometheus::ClientMetric HistogramOf(raft::Stage stage, const raft::LatencySnapshot& latencies) {
  prometheus::ClientMetric metric;
  metric.label = {{"stage", std::string(raft::StageName(stage))}};
  metric.histogram.sample_count = latencies.count();
  metric.histogram.sample_sum = Number(latencies.sum_ns()) / kNanosecondsPerSecond;
  for (const uint64_t bound : kStageBounds) {
    metric.histogram.bucket.push_back({.cumulative_count = latencies.CountUpTo(bound),
                                       .upper_bound = Number(bound) / kNanosecondsPerSecond});
  }
  return metric;
}

void AddProposals(const Reading& reading, MetricFamilies& all) {
  const raft::ReplicaCounters& counters = reading.replica.counters;
  prometheus::MetricFamily& stages = all.emplace_back();
  stages.name = "blixard_proposal_stage_seconds";
  stages.help = "Latency of proposals and their batches by stage, in seconds";
  stages.type = prometheus::MetricType::Histogram;
  for (size_t stage = 0; stage < raft::kStages; ++stage) {
    stages.metric.push_back(HistogramOf(static_cast<raft::Stage>(stage), reading.latencies[stage]));
  }
  all.push_back(CounterOf({"blixard_proposals_total", "Proposals batched into log entries"},
                          Number(counters.proposals)));
  all.push_back(
      CounterOf({"blixard_entries_applied_total", "Log entries applied to the state machine"},
                Number(counters.entries_applied)));
  all.push_back(CounterOf({"blixard_proposals_refused_total",
                           "Proposals rejected because the queue or the disk was full"},
                          Number(counters.proposals_refused)));
  all.push_back(CounterOf({"blixard_reads_refused_total",
                           "Reads rejected because the queue was full or no leader confirmed them"},
                          Number(counters.reads_refused)));
  all.push_back(
      CounterOf({"blixard_messages_dropped_total", "Raft messages dropped, by reason"},
                Samples{{{{"reason", "queue_full"}}, Number(counters.messages_dropped_queue_full)},
                        {{{"reason", "no_memory"}}, Number(counters.messages_dropped_no_memory)},
                        {{{"reason", "link_full"}}, Number(counters.transport.link_full)},
                        {{{"reason", "no_address"}}, Number(counters.transport.no_address)}}));
}

void AddOperations(const OperationCounts& counts, MetricFamilies& all) {
  using scheduler::stored::Operation;
  Samples operations;
  for (int kind = 0; kind <= Operation::Kind_MAX; ++kind) {
    if (kind == Operation::PLACE) continue;
    const std::string name = absl::AsciiStrToLower(Operation::Kind_Name(kind));
    operations.push_back({{{"kind", name}, {"state", "running"}}, Number(counts.running[kind])});
    operations.push_back({{{"kind", name}, {"state", "blocked"}}, Number(counts.blocked[kind])});
  }
  all.push_back(GaugeOf({"blixard_operations", "Unfinished operations"}, operations));
  const auto gauge = [&](const MetricName& name, auto value) {
    all.push_back(GaugeOf(name, Number(value)));
  };
  gauge({"blixard_migrations", "Migrations that are queued or in progress"}, counts.migrations);
  gauge({"blixard_pending_vms", "VMs in the pending queue"}, counts.pending_vms);
  gauge({"blixard_preempted_vms", "VMs that are stopping for a preemptor"}, counts.preempted_vms);
  gauge({"blixard_restarting_vms", "Failed VMs that wait for a restart"}, counts.restarting_vms);
  gauge({"blixard_paused_vms", "VMs whose guests are paused or suspended"}, counts.paused_vms);
  gauge({"blixard_blocked_vms", "VMs that cannot start or move without an operator"},
        counts.blocked_vms);
  gauge({"blixard_duplicated_vms", "VMs of which two copies have run"}, counts.duplicated_vms);
  gauge({"blixard_drain_stopped_vms", "VMs that a drain keeps stopped"}, counts.parked_vms);
  gauge({"blixard_kept_disks", "Deleted VMs whose disks are kept"}, counts.kept_disks);
  gauge({"blixard_kept_disk_bytes", "Booked size of the kept disks"}, counts.kept_disk_gib << 30);
  Samples used;
  Samples allocatable;
  for (const OperationCounts::Pool& pool : counts.pools) {
    used.push_back({{{"pool", pool.name}}, Number(pool.used)});
    if (pool.allocatable) allocatable.push_back({{{"pool", pool.name}}, Number(*pool.allocatable)});
  }
  all.push_back(GaugeOf(
      {"blixard_shared_pool_used", "What VMs have booked of a storage, network or licence pool"},
      used));
  all.push_back(
      GaugeOf({"blixard_shared_pool_allocatable", "The capacity of such a pool, with overcommit"},
              allocatable));
  gauge({"blixard_node_agents", "Nodes that have an agent"}, counts.agents);
  gauge({"blixard_mass_failure", "1 while a mass failure pauses automatic fencing and recovery"},
        counts.has_mass_failure);
  gauge({"blixard_fencing_paused", "1 while an operator has paused automatic fencing of all nodes"},
        counts.is_fencing_paused);
  all.push_back(
      GaugeOf({"blixard_unready_nodes", "Nodes that are not ready, by state"},
              Samples{{{{"state", "silent"}}, Number(counts.silent_nodes)},
                      {{{"state", "unheard"}}, Number(counts.unheard_nodes)},
                      {{{"state", "fenced"}}, Number(counts.fenced_nodes)},
                      {{{"state", "unhealthy"}}, Number(counts.unhealthy_nodes)},
                      {{{"state", "awaiting_report"}}, Number(counts.unreported_nodes)}}));
  all.push_back(CounterOf({"blixard_heartbeats_total", "Node leases renewed by this replica"},
                          Number(counts.heartbeats)));
  all.push_back(CounterOf({"blixard_fence_commands_total", "Runs of the fence command, by result"},
                          Samples{{{{"result", "fenced"}}, Number(counts.fences_succeeded)},
                                  {{{"result", "failed"}}, Number(counts.fences_failed)}}));
  all.push_back(CounterOf({"blixard_invalid_vm_transitions_total",
                           "Changes of a VM's state that an internal check has refused"},
                          Number(counts.invalid_transitions)));
  all.push_back(CounterOf({"blixard_events_total", "Events that the cluster has recorded"},
                          Number(counts.events)));
}

void AddProblems(const v1::ListProblemsResponse& found, MetricFamilies& all) {
  std::array<uint64_t, v1::Problem::Kind_ARRAYSIZE> counts{};
  for (const v1::Problem& problem : found.problems()) counts[problem.kind()] = problem.count();
  Samples samples;
  for (int kind = 0; kind <= v1::Problem::Kind_MAX; ++kind) {
    if (!v1::Problem::Kind_IsValid(kind) || IsNotice(kind)) continue;
    samples.push_back(
        {{{"kind", absl::AsciiStrToLower(v1::Problem::Kind_Name(kind))}}, Number(counts[kind])});
  }
  all.push_back(
      GaugeOf({"blixard_problems", "What blixardctl cluster problems lists, by kind"}, samples));
}

void AddCertificates(const Reading& reading, MetricFamilies& all) {
  const auto add = [&](const char* name, const char* help, absl::Time expiry) {
    if (expiry != absl::InfiniteFuture())
      all.push_back(GaugeOf({name, help}, Number(absl::ToUnixSeconds(expiry))));
  };
  absl::Time chain = absl::InfiniteFuture();
  absl::Time authority = absl::InfiniteFuture();
  for (const CertificateExpiry& certificate : reading.checks.certificates) {
    absl::Time& earliest = certificate.is_authority ? authority : chain;
    earliest = std::min(earliest, certificate.expires_at);
  }
  add("blixard_certificate_expiry_time_seconds",
      "Earliest expiry in the certificate chain that the replica uses, as Unix time", chain);
  add("blixard_ca_expiry_time_seconds", "Earliest expiry of the CAs in use, as Unix time",
      authority);
  add("blixard_node_certificate_expiry_time_seconds",
      "Earliest expiry of the certificates of this replica's agents, as Unix time",
      reading.operations.agent_certificate_expiry);
}

// In cores and bytes.
Samples ByResource(auto vcpu_milli, auto memory_mib) {
  return {{{{"resource", "cpu"}}, Number(vcpu_milli) / 1000},
          {{{"resource", "memory"}}, Number(memory_mib) * (1 << 20)}};
}

// A replica without samples has no series for them, since zero would mean idle.
void AddAutomation(const OperationCounts& counts, MetricFamilies& all) {
  const auto& [cpu, memory] = counts.failover_reserve;
  all.push_back(
      GaugeOf({"blixard_failover_reserve", "Cores and bytes that new VMs must leave free"},
              ByResource(cpu.reserved, memory.reserved)));
  all.push_back(
      GaugeOf({"blixard_schedulable_free", "Unbooked cores and bytes of the schedulable nodes"},
              ByResource(cpu.free, memory.free)));
  const auto& [succeeded, failed, unknown] = counts.maintenance_commands;
  all.push_back(CounterOf(
      {"blixard_maintenance_commands_total", "Runs of the maintenance command, by result"},
      Samples{{{{"result", "succeeded"}}, Number(succeeded)},
              {{{"result", "failed"}}, Number(failed)},
              {{{"result", "unknown"}}, Number(unknown)}}));
  all.push_back(CounterOf(
      {"blixard_balancer_moves_total", "Moves in the plans that the balancer has started"},
      Number(counts.balancer_moves)));
  const scheduler::Balancer::Status& status = counts.balancer;
  const auto measured = [&](const MetricName& name, Samples samples) {
    all.push_back(GaugeOf(name, status.load.measured_vms > 0 ? std::move(samples) : Samples()));
  };
  Samples load = ByResource(status.load.cpu_milli, status.load.memory_mib);
  if (status.load.vms_with_memory == 0) load.pop_back();
  measured({"blixard_load_measured", "Cores that the measured VMs demand, and bytes that they use"},
           load);
  measured({"blixard_load_booked", "Cores and bytes that are booked on all nodes"},
           ByResource(status.booked_vcpu_milli, status.booked_memory_mib));
  measured({"blixard_load_physical", "Cores and bytes of all nodes, without overcommit"},
           ByResource(status.physical_vcpu_milli, status.physical_memory_mib));
  measured({"blixard_unmeasured_vms", "Running VMs without a recent sample"},
           {{{}, Number(status.load.unmeasured_vms)}});
  measured({"blixard_nodes_above_threshold", "Nodes whose latest load exceeds the threshold"},
           {{{}, Number(status.nodes_above_threshold)}});
  measured({"blixard_balancer_recommendations", "Moves in the balancer's latest plan"},
           {{{}, Number(status.plan ? status.plan->steps.size() : 0)}});
}

void AddServerLoad(const ServerLoad& load, MetricFamilies& all) {
  all.push_back(GaugeOf({"blixard_server_overloaded",
                         "1 while clients may be unable to connect; a leader fences no node then"},
                        load.overload.ok() ? 0 : 1));
  all.push_back(CounterOf(
      {"blixard_connections_rejected_total", "Connections closed because of the connection limit"},
      Number(load.rejected_connections)));
  all.push_back(GaugeOf({"blixard_handshakes_queued", "TLS handshakes that are waiting to start"},
                        Number(load.queued_handshakes)));
  all.push_back(CounterOf({"blixard_handshakes_dropped_total",
                           "TLS handshakes that timed out or were abandoned before they started"},
                          Number(load.dropped_handshakes)));
  all.push_back(CounterOf({"blixard_calls_over_budget_total", "Calls failed by a memory budget"},
                          Number(load.calls_over_budget)));
}

void AddChecks(const Reading& reading, MetricFamilies& all) {
  const SelfCheckResults& checks = reading.checks;
  all.push_back(GaugeOf({"blixard_ready", "1 if a linearizable read has just succeeded here"},
                        Number(HealthOf(reading.replica, checks.read, reading.state).reads.ok())));
  all.push_back(GaugeOf({"blixard_reload_failing_files",
                         "Certificate, CA, CRL and token files that are not in force"},
                        Number(checks.reload_errors.size())));
  all.push_back(GaugeOf({"blixard_audit_log_failing", "1 while the audit log cannot be written"},
                        Number(!checks.audit.ok())));
  all.push_back(CounterOf(
      {"blixard_audit_records_dropped_total", "Audit records dropped because their queue was full"},
      Number(checks.dropped_audit_records)));
  all.push_back(CounterOf({"blixard_stderr_lines_dropped_total",
                           "Log lines dropped because standard error was blocked or failed"},
                          Number(reading.dropped_log_lines)));
}

void AddCalls(const Reading& reading, MetricFamilies& all) {
  Samples calls;
  for (const CallCount& each : reading.calls) {
    calls.push_back({{{"method", each.method}, {"code", absl::StatusCodeToString(each.code)}},
                     Number(each.count)});
  }
  all.push_back(
      CounterOf({"blixard_calls_total", "Finished gRPC calls, by method and status code"}, calls));
  all.push_back(CounterOf(
      {"blixard_forwarded_calls_total", "Calls forwarded to the leader, in a batch or singly"},
      Samples{{{{"mode", "batched"}}, Number(reading.forwarding.batched_calls)},
              {{{"mode", "single"}}, Number(reading.forwarding.single_calls)}}));
  all.push_back(
      CounterOf({"blixard_forwarded_batches_total", "Batches of calls forwarded to the leader"},
                Number(reading.forwarding.batches)));
  all.push_back(
      GaugeOf({"blixard_connected_agents", "Node agents that wait for assignments at this replica"},
              Number(reading.operations.connected_agents)));
}

void AddChanges(const ChangeCounts& changes, MetricFamilies& all) {
  using scheduler::OutcomeCode;
  Samples outcomes;
  for (const auto& [kind, name] :
       {std::pair(ChangeKind::kPlaceVm, "place_vm"), std::pair(ChangeKind::kOther, "other")}) {
    for (size_t i = 1; i <= static_cast<size_t>(scheduler::kLastOutcomeCode); ++i) {
      const auto code = static_cast<OutcomeCode>(i);
      outcomes.push_back(
          {{{"kind", name}, {"outcome", absl::StrReplaceAll(OutcomeCodeName(code), {{" ", "_"}})}},
           Number(changes.Of(kind, code))});
    }
  }
  all.push_back(CounterOf(
      {"blixard_changes_total",
       "Committed writes proposed by this replica, by outcome; each VM of a batch counts once"},
      outcomes));
  Samples refusals;
  for (size_t i = 0; i < kChangeRefusalNames.size(); ++i) {
    refusals.push_back({{{"reason", std::string(kChangeRefusalNames[i])}},
                        Number(changes.Of(static_cast<ChangeRefusal>(i)))});
  }
  all.push_back(
      CounterOf({"blixard_changes_refused_total",
                 "Writes that were rejected before commit or whose outcome is unknown, by reason"},
                refusals));
}

}  // namespace

MetricFamilies ReplicaMetrics(const Reading& reading) {
  MetricFamilies all;
  AddLeadership(reading, all);
  if (!reading.replica.node.peers.empty()) AddPeers(reading.replica, all);
  AddLog(reading, all);
  AddProposals(reading, all);
  AddOperations(reading.operations, all);
  AddAutomation(reading.operations, all);
  if (reading.operations.problems != nullptr) AddProblems(*reading.operations.problems, all);
  AddServerLoad(reading.server, all);
  AddChecks(reading, all);
  AddCalls(reading, all);
  if (reading.changes != nullptr) AddChanges(*reading.changes, all);
  all.push_back(GaugeOf({"blixard_nodes", "Nodes registered"}, reading.state.nodes));
  all.push_back(GaugeOf({"blixard_vms", "VMs placed"}, Number(reading.state.vms)));
  AddCertificates(reading, all);
  return all;
}

}  // namespace blixard::rpc
