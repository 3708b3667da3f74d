// What a replica shows of itself at one moment.
#ifndef BLIXARD_RPC_MONITORING_READING_H_
#define BLIXARD_RPC_MONITORING_READING_H_

#include <array>
#include <cstdint>
#include <vector>

#include "raft/runtime/latency_histogram.h"
#include "raft/runtime/replica_status.h"
#include "raft/runtime/stage_latencies.h"
#include "rpc/monitoring/change_counts.h"
#include "rpc/monitoring/health.h"
#include "rpc/monitoring/operation_counts.h"
#include "rpc/server/call_counts.h"
#include "rpc/server/load_meter.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

struct Reading {
  raft::ReplicaStatus replica = {};
  std::array<raft::LatencySnapshot, raft::kStages> latencies = {};  // index = Stage
  scheduler::StateSummary state = {};
  const ChangeCounts* changes = nullptr;  // not owned; null: nobody counted
  uint64_t log_bytes = 0;                 // of the log's files, whether filled or not
  uint64_t leader_changes = 0;            // that were seen since the start
  OperationCounts operations = {};
  ServerLoad server = {};
  SelfCheckResults checks = {};
  std::vector<CallCount> calls = {};
  ForwardingCounts forwarding = {};
  uint64_t dropped_log_lines = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_MONITORING_READING_H_
