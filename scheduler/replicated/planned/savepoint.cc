#include "scheduler/replicated/planned/savepoint.h"

#include <algorithm>
#include <iterator>

#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler {

Savepoint::Savepoint(PlannedState& state, Kind kind)
    : state_(state),
      outer_(state.savepoint_),
      is_dry_run_(kind == Kind::kDryRun || (outer_ != nullptr && outer_->is_dry_run_)),
      transaction_(state.engine().journal),
      vm_count_(state.vm_count_),
      next_vm_id_(state.next_vm_id_) {
  state_.savepoint_ = this;
}

void Savepoint::Commit() {
  transaction_.Commit();
  if (outer_ != nullptr) {
    std::ranges::move(vms_, std::back_inserter(outer_->vms_));
    std::ranges::move(records_, std::back_inserter(outer_->records_));
  }
  vms_.clear();
  records_.clear();
  vm_count_ = state_.vm_count_;
  next_vm_id_ = state_.next_vm_id_;
}

Savepoint::Touched Savepoint::ListTouched() const {
  Touched touched;
  for (const RecordChange& change : records_) {
    if (change.kind == RecordKind::kNode)
      touched.nodes.insert(NodeId{static_cast<uint32_t>(change.id)});
    if (change.kind != RecordKind::kVm) continue;
    touched.vms.insert(change.id);
    touched.nodes.insert(NodeId{state_.lifecycle().vm(change.id).node()});
    if (change.before) touched.nodes.insert(NodeId{change.before->value.vm().node()});
  }
  for (const VmChange& change : vms_) {
    if (change.before) touched.nodes.insert(change.before->node);
  }
  touched.nodes.erase(kNoNode);
  return touched;
}

Savepoint::~Savepoint() {
  state_.savepoint_ = nullptr;
  for (auto change = records_.rbegin(); change != records_.rend(); ++change)
    state_.ReplaceRecord(change->kind, change->id, change->before);
  for (auto change = vms_.rbegin(); change != vms_.rend(); ++change)
    state_.SetVm({change->tenant, change->name}, change->before);
  // The IDs of the new VMs will be used again.
  for (auto id = static_cast<uint64_t>(next_vm_id_); !is_dry_run_ && VmId{id} < state_.next_vm_id_;
       ++id)
    state_.SetLabels(VmId{id}, "");
  state_.savepoint_ = outer_;
  state_.vm_count_ = vm_count_;
  state_.next_vm_id_ = next_vm_id_;
}

}  // namespace blixard::scheduler
