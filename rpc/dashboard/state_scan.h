// Reads the state in short steps, so that a scan of millions of VMs does not delay writes.
#ifndef BLIXARD_RPC_DASHBOARD_STATE_SCAN_H_
#define BLIXARD_RPC_DASHBOARD_STATE_SCAN_H_

#include <cstdint>
#include <vector>

#include "rpc/dashboard/paging.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::dashboard {

inline constexpr int kStepsPerLock = 256;

// Calls `step(state)` until it returns false.
void ScanState(const scheduler::PlacementStateMachine& machine, const auto& step) {
  const auto run = [&](const scheduler::ClusterState& state, raft::LogIndex) {
    for (int i = 0; i < kStepsPerLock; ++i) {
      if (!step(state)) return false;
    }
    return true;
  };
  while (machine.Read(run)) {
  }
}

// Calls `visit(state, record)` for each record of the kind.
void ScanRecords(const scheduler::PlacementStateMachine& machine, scheduler::RecordKind kind,
                 const auto& visit) {
  // A submission can have as many VMs as one hold of the lock should cover.
  const int limit = kind == scheduler::RecordKind::kSubmission ? 1 : kStepsPerLock;
  uint64_t next = 0;
  const auto run = [&](const scheduler::ClusterState& state, raft::LogIndex) {
    int steps = 0;
    state.lifecycle().records().Scan(kind, next, [&](const scheduler::stored::Record& record) {
      visit(state, record);
      next = record.id() + 1;
      return ++steps < limit;
    });
    return steps == limit;
  };
  while (machine.Read(run)) {
  }
}

// Calls `add(state, key)` for each row. Its object may have been deleted since the scan.
void ReadRows(const scheduler::PlacementStateMachine& machine, const std::vector<RowKey>& rows,
              const auto& add) {
  for (const RowKey& key : rows)
    machine.Read([&](const scheduler::ClusterState& state, raft::LogIndex) { add(state, key); });
}

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_STATE_SCAN_H_
