#include "scheduler/replicated/planned/savepoint.h"

#include <glog/logging.h>

#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler {

Savepoint::Savepoint(PlannedState& state)
    : state_(state),
      transaction_(state.engine().journal),
      vm_count_(state.vm_count_),
      next_vm_id_(state.next_vm_id_) {
  CHECK(state_.savepoint_ == nullptr);
  state_.savepoint_ = this;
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
  state_.vm_count_ = vm_count_;
  state_.next_vm_id_ = next_vm_id_;
}

}  // namespace blixard::scheduler
