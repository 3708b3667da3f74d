#include "scheduler/replicated/lifecycle/editor/restore.h"

#include <algorithm>
#include <cstdint>

#include "glog/logging.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Returns false if the record is to be erased. Migrations and terminations may long be over, and
// fences lifted. The nodes' reports say where the guests really are.
bool Adapt(const LifecycleRecords& all, stored::Record& record) {
  if (HasAgent(record.node())) {
    const uint64_t incarnation = record.node().incarnation();
    const bool is_paused = record.node().fencing_paused();
    const uint64_t cordoned_by = record.node().cordoned_by();
    const uint64_t finished_series = record.node().finished_series();
    record.clear_node();
    record.mutable_node()->set_fencing_paused(is_paused);
    record.mutable_node()->set_cordoned_by(cordoned_by);
    record.mutable_node()->set_finished_series(finished_series);
    record.mutable_node()->set_incarnation(incarnation);
    record.mutable_node()->set_awaits_report(true);
  }
  if (record.has_vm()) record.mutable_vm()->clear_migration();
  if (record.has_event()) record.mutable_event()->clear_term();
  if (record.has_vm()) record.mutable_vm()->clear_presumed_ended();
  const stored::Record* preemptor = all.Find(RecordKind::kOperation, record.vm().preempted_by());
  if (preemptor && preemptor->operation().kind() == stored::Operation::RECOVER) {
    record.mutable_vm()->clear_preempted_by();
    Reassign(PowerState::kUnknown, *record.mutable_vm());
  }
  // The terminations that a deletion waits for are gone, so it keeps the disks.
  const bool needs_nodes = record.operation().kind() <= stored::Operation::RECOVER ||
                           record.operation().kind() == stored::Operation::DELETE ||
                           record.operation().kind() == stored::Operation::MAINTAIN;
  if (needs_nodes && record.has_operation() && !IsFinished(record.operation())) {
    stored::Operation& operation = *record.mutable_operation();
    operation.set_state(stored::Operation::CANCELLED);
    operation.set_reason("the cluster was restored from a backup");
    operation.set_ended(0);
    operation.clear_blocked();
    operation.clear_maintenance();
  }
  return !record.has_move() && !record.has_maintenance_order() &&
         (record.hold().vm() == 0 || record.hold().kind() == stored::Hold::SHRINK);
}

}  // namespace

void PrepareRestoredState(ClusterState& state, raft::LogIndex first_index) {
  if (!HasRecords(state.level())) return;
  const LifecycleRecords before = state.lifecycle().records();
  before.ForEach([&](const LifecycleRecord& stored) {
    stored::Record record = stored.value;
    if (Adapt(before, record)) {
      CHECK(state.PutRecord(record.SerializeAsString()));
    } else {
      state.EraseRecord(record.value_case(), record.id());
    }
  });
  stored::Record record;
  stored::ClusterRecord& cluster = *record.mutable_cluster() = state.lifecycle().cluster();
  cluster.set_last_id(std::max(cluster.last_id(), first_index.value));
  cluster.set_generation_base(cluster.last_id());
  CHECK(state.PutRecord(record.SerializeAsString()));
}

}  // namespace blixard::scheduler::lifecycle
