#include "rpc/service/pending_vms.h"

#include <string>

#include "rpc/service/lifecycle_status.h"
#include "rpc/service/placement_answers.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc {

v1::Vm DescribePendingVm(const scheduler::ClusterState& state, scheduler::VmDetails vm,
                         PendingSpec spec) {
  const uint64_t operation = state.lifecycle().FindPending({vm.tenant.view(), vm.name.view()});
  const uint64_t version =
      scheduler::PendingVmVersion(operation, vm.resources, vm.needs, vm.labels);
  if (spec == PendingSpec::kOmitted) {
    vm.needs.clear();
    vm.labels.clear();
  }
  v1::Vm message;
  FillIn(vm, &message);
  message.set_version(version);
  AddStatus(state, message);
  if (spec == PendingSpec::kOmitted) return message;
  for (const scheduler::NewVm& each :
       scheduler::ReadBatch(state.lifecycle().submission(operation).batch())) {
    if (each.name == vm.name.view() && !each.node.empty())
      message.mutable_status()->set_requested_node(std::string(each.node));
  }
  return message;
}

std::optional<v1::Vm> FindPendingVm(const scheduler::ClusterState& state,
                                    const scheduler::VmKey& key) {
  const uint64_t operation = state.lifecycle().FindPending(key);
  for (const scheduler::VmDetails& vm : scheduler::lifecycle::ListPendingVms(state, operation)) {
    if (vm.name.view() == key.name) return DescribePendingVm(state, vm, PendingSpec::kShown);
  }
  return std::nullopt;
}

}  // namespace blixard::rpc
