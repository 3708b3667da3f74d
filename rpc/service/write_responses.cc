// Builds the response to each write from its outcome, and names the writes for error messages.

#include <cstddef>
#include <cstdint>

#include "rpc/service/change_requests.h"
#include "rpc/status/valid_text.h"
#include "scheduler/replicated/format/batch_results.h"

namespace blixard::rpc {
namespace {

using scheduler::Outcome;
using scheduler::OutcomeCode;
using scheduler::RequestOp;

void FillIn(const scheduler::NoFit& no_fit, v1::NoFit* message) {
  message->set_nodes(no_fit.nodes);
  message->set_lack_vcpu(no_fit.lack_vcpu);
  message->set_lack_memory(no_fit.lack_memory);
  message->set_lack_disk(no_fit.lack_disk);
}

void FillIn(const Outcome& outcome, v1::VmPlacement* placement) {
  placement->set_vm_id(static_cast<uint64_t>(outcome.vm_id));
  placement->set_node_id(static_cast<uint32_t>(outcome.node_id));
}

template <class Response>
OutcomeCode FillPlacementOrNoFit(const AppliedWrite& write, Response& response) {
  const Outcome& outcome = write.outcome;
  if (outcome.code == OutcomeCode::kNoFit && !write.results.empty()) {
    rpc::FillIn(scheduler::BatchResults(write.results).reasons(), response.mutable_no_fit());
  } else if (outcome.code == OutcomeCode::kNoFit) {
    FillIn(outcome.no_fit, response.mutable_no_fit());
  } else {
    FillIn(outcome, response.mutable_placement());
  }
  return OutcomeCode::kOk;
}

template <class Response>
OutcomeCode FillCreateVm(const AppliedWrite& write, Response& response) {
  if (write.request.op != RequestOp::kPlaceVms) return FillPlacementOrNoFit(write, response);
  const scheduler::BatchResults results(write.results);
  if (results.size() != 1) return OutcomeCode::kInvalid;
  const scheduler::VmResult vm = results.at(0);
  if (vm.code == OutcomeCode::kNoFit) {
    rpc::FillIn(results.reasons(), response.mutable_no_fit());
  } else if (vm.code == OutcomeCode::kOk) {
    FillIn(Outcome{.node_id = vm.node, .vm_id = vm.vm}, response.mutable_placement());
  } else {
    return vm.code;
  }
  return OutcomeCode::kOk;
}

}  // namespace

OpWording WordingOf(scheduler::CommandOp op) {
  using Op = scheduler::CommandOp;
  switch (op) {
    case Op::kRegisterNode:
    case Op::kAddNode:
      return {"register node", "node"};
    case Op::kRemoveNode:
      return {"remove node", "node"};
    case Op::kUpdateNode:
    case Op::kPatchNode:
      return {"update node", "node"};
    case Op::kCreateVm:
      return {"create VM", "VM"};
    case Op::kPlaceVms:
      return {"place VMs", "VM"};
    case Op::kDeleteVm:
    case Op::kRemoveVm:
      return {"delete VM", "VM"};
    case Op::kChangeVm:
    case Op::kPatchVm:
      return {"update VM", "VM"};
    case Op::kSetGroup:
      return {"set group", "group"};
    case Op::kSetQuota:
      return {"set quota", "tenant"};
    case Op::kLifecycle:
      return {"run the operation on", "object"};
    case Op::kPatchTenant:
      return {"update tenant", "tenant"};
    case Op::kCreateGroup:
      return {"create group", "group"};
    case Op::kDeleteGroup:
      return {"remove group", "group"};
    case Op::kPatchGroup:
      return {"update group", "group"};
    default:
      return {"an earlier request", "object"};
  }
}

OutcomeCode FillResponse(const AppliedWrite&, v1::RemoveNodeResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::UpdateNodeResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::DeleteVmResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::SetGroupResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::SetQuotaResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::PatchNodeResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::PatchTenantResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::CreateGroupResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::DeleteGroupResponse&) { return OutcomeCode::kOk; }
OutcomeCode FillResponse(const AppliedWrite&, v1::PatchGroupResponse&) { return OutcomeCode::kOk; }

OutcomeCode FillResponse(const AppliedWrite& write, v1::PatchVmResponse& response) {
  return FillPlacementOrNoFit(write, response);
}

OutcomeCode FillResponse(const AppliedWrite& write, v1::RegisterNodeResponse& response) {
  response.set_node_id(static_cast<uint32_t>(write.outcome.node_id));
  return OutcomeCode::kOk;
}

OutcomeCode FillResponse(const AppliedWrite& write, v1::CreateVmResponse& response) {
  return FillCreateVm(write, response);
}

OutcomeCode FillResponse(const AppliedWrite& write, server::CreateVmResponse& response) {
  return FillCreateVm(write, response);
}

OutcomeCode FillResponse(const AppliedWrite& write, v1::UpdateVmResponse& response) {
  return FillPlacementOrNoFit(write, response);
}

OutcomeCode FillResponse(const AppliedWrite& write, v1::PlaceVmsResponse& response) {
  const scheduler::BatchResults results(write.results);
  response.set_sequence(write.request.id.sequence);
  response.set_search_gave_up(write.outcome.batch_stop() == scheduler::BatchStop::kGaveUp);
  response.mutable_results()->Reserve(static_cast<int>(results.size()));
  for (size_t i = 0; i < results.size(); ++i) {
    const scheduler::VmResult vm = results.at(i);
    v1::VmResult& result = *response.add_results();
    result.set_outcome(ToVmOutcome(vm.code));
    result.set_vm_id(static_cast<uint64_t>(vm.vm));
    result.set_node_id(static_cast<uint32_t>(vm.node));
    result.set_reason(static_cast<v1::Reason>(vm.misfit));
    if (vm.code == OutcomeCode::kPluginFailed)
      response.set_plugin_error(ValidText(results.message()));
  }
  const scheduler::NodeReasons reasons = results.reasons();
  if (reasons != scheduler::NodeReasons{}) FillIn(reasons, response.mutable_no_fit());
  return OutcomeCode::kOk;
}

void FillIn(const scheduler::NodeReasons& reasons, v1::NoFit* message) {
  message->set_nodes(reasons.nodes);
  for (size_t i = 1; i < reasons.reasons.size(); ++i) {
    const uint32_t nodes = reasons.reasons[i];
    if (nodes == 0) continue;
    v1::NodesByReason& added = *message->add_reasons();
    added.set_reason(static_cast<v1::Reason>(i));
    added.set_nodes(nodes);
    if (added.reason() == v1::REASON_VCPU) message->set_lack_vcpu(nodes);
    if (added.reason() == v1::REASON_MEMORY) message->set_lack_memory(nodes);
    if (added.reason() == v1::REASON_DISK) message->set_lack_disk(nodes);
  }
  for (const scheduler::FilterCount& filter : reasons.filters) {
    v1::NodesByFilter& added = *message->add_filters();
    added.set_name(filter.name);
    added.set_nodes(filter.nodes);
    added.set_reason(static_cast<v1::Reason>(filter.reason));
  }
  message->set_nearest_node_id(static_cast<uint32_t>(reasons.nearest));
}

v1::VmOutcome ToVmOutcome(OutcomeCode code) {
  switch (code) {
    case OutcomeCode::kOk:
      return v1::VM_OUTCOME_PLACED;
    case OutcomeCode::kAlreadyExists:
      return v1::VM_OUTCOME_ALREADY_EXISTS;
    case OutcomeCode::kNotFound:
      return v1::VM_OUTCOME_NO_SUCH_NODE;
    case OutcomeCode::kNoGroup:
      return v1::VM_OUTCOME_NO_SUCH_GROUP;
    case OutcomeCode::kNoPool:
      return v1::VM_OUTCOME_NO_SUCH_POOL;
    case OutcomeCode::kQuota:
      return v1::VM_OUTCOME_OVER_QUOTA;
    case OutcomeCode::kUnsuitable:
      return v1::VM_OUTCOME_NODE_UNSUITABLE;
    case OutcomeCode::kLimitReached:
      return v1::VM_OUTCOME_LIMIT_REACHED;
    case OutcomeCode::kPluginFailed:
      return v1::VM_OUTCOME_PLUGIN_FAILED;
    case OutcomeCode::kConflict:
      return v1::VM_OUTCOME_ASK_AGAIN;
    default:
      return v1::VM_OUTCOME_NOT_PLACED;
  }
}

}  // namespace blixard::rpc
