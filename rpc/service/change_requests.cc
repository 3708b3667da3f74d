#include "rpc/service/change_requests.h"

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/scratch.h"
#include "rpc/service/specs.h"
#include "scheduler/core/names.h"
#include "scheduler/core/node_spec.h"
#include "scheduler/core/policies.h"
#include "scheduler/core/resources.h"
#include "scheduler/core/tenants.h"
#include "scheduler/core/vm_config.h"
#include "scheduler/replicated/format/batch_results.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::rpc {
namespace {

using scheduler::Outcome;
using scheduler::OutcomeCode;
using scheduler::RequestOp;

// What every change has.
template <class Message>
scheduler::Request HeadOf(RequestOp op, const Message& message) {
  const v1::RequestId& id = message.request_id();
  return {.op = op,
          .id = {.client_id = id.client_id(), .sequence = id.sequence()},
          .terms = {.answered_through = {id.answered_through()},
                    .repeat_seconds = id.repeat_seconds()}};
}

// The same error, said of a part of the request.
absl::Status Within(absl::string_view part, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), absl::StrCat(part, status.message())};
}

absl::Status CheckSize(absl::string_view field, size_t bytes) {
  if (bytes <= scheduler::kMaxSpecBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(field, ": want at most ", scheduler::kMaxSpecBytes,
                                                 " bytes once encoded, got ", bytes));
}

absl::Status AppendTraits(const scheduler::NodeSpec& node, std::string& out) {
  const size_t before = out.size();
  absl::Status status = scheduler::ValidateNode(node);
  if (!status.ok()) return status;
  scheduler::EncodeTraits(node, out);
  return CheckSize("traits", out.size() - before);
}

absl::Status AppendLabels(const std::vector<scheduler::Label>& sorted, std::string& out) {
  const size_t before = out.size();
  absl::Status status = scheduler::ValidateLabels("labels", sorted);
  if (!status.ok()) return status;
  scheduler::EncodeLabels(sorted, out);
  return CheckSize("labels", out.size() - before);
}

// Validates and encodes the needs and labels of one VM at a time, in reused memory. A Message is a
// NewVm or a CreateVmRequest.
class VmEncoder {
 public:
  template <class Message>
  absl::Status Encode(const Message& vm) {
    AssignNeeds(vm.resources(), vm.needs(), *config_);
    AssignLabels(vm.labels(), *config_);
    absl::Status status = EncodeConfig();
    // Only validation bounds the size, so the pool must not keep the memory of an invalid VM.
    if (!status.ok()) (void)std::exchange(*config_, scheduler::VmConfig());
    return status;
  }

  // Combines the name and node of `vm` with the spec that was encoded last.
  template <class Message>
  scheduler::NewVm ToNewVm(const Message& vm) const {
    return {.name = vm.name(),
            .resources = config_->resources,
            .needs = *needs_,
            .labels = *labels_,
            .node = vm.node(),
            .runs = vm.runs()};
  }

 private:
  absl::Status EncodeConfig() {
    absl::Status status = scheduler::ValidateNeedsOf(*config_);
    if (!status.ok()) return status;
    needs_->clear();
    labels_->clear();
    scheduler::EncodeNeedsOf(*config_, *needs_);
    status.Update(CheckSize("needs", needs_->size()));
    status.Update(AppendLabels(config_->labels, *labels_));
    return status;
  }

  memory::Pooled<scheduler::VmConfig> config_ = scheduler::internal::AcquireScratchVmConfig();
  memory::Scratch<std::string> needs_;
  memory::Scratch<std::string> labels_;
};

// For v1::NewVm and v1::CreateVmRequest alike.
template <class Message>
absl::Status CheckPlace(const Message& vm, const v1::VmNeeds& needs) {
  absl::Status status = scheduler::ValidateName({.field = "name", .value = vm.name()});
  if (!vm.node().empty()) {
    status.Update(scheduler::ValidateName({.field = "node", .value = vm.node()}));
  } else if (vm.runs()) {
    status.Update(absl::InvalidArgumentError("node: required to adopt a running VM"));
  } else if (needs.policy() == scheduler::kManualPolicy) {
    status.Update(absl::InvalidArgumentError("node: required by the policy \"manual\""));
  }
  return status;
}

template <class Message>
bool IsPlain(const Message& vm) {
  return scheduler::TenantKey(vm.tenant()).empty() && !vm.has_needs() && vm.labels().empty() &&
         vm.node().empty() && !vm.runs();
}

template <class Message>
absl::Status ConvertCreateVm(const Message& message, std::string& body,
                             scheduler::Request& request) {
  if (IsPlain(message)) {
    request = HeadOf(RequestOp::kCreateVm, message);
    request.name = message.name();
    request.resources = ToResources(message.resources());
    return absl::OkStatus();
  }
  request = HeadOf(RequestOp::kPlaceVms, message);
  request.tenant = scheduler::TenantKey(message.tenant());
  absl::Status status = CheckPlace(message, message.needs());
  VmEncoder encoder;
  status.Update(encoder.Encode(message));
  if (!status.ok()) return status;
  scheduler::VmBatchWriter(1, 0, body).Add(encoder.ToNewVm(message));
  request.body = body;
  return absl::OkStatus();
}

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
OutcomeCode FillPlacementOrNoFit(const Outcome& outcome, Response& response) {
  if (outcome.code == OutcomeCode::kNoFit) {
    FillIn(outcome.no_fit, response.mutable_no_fit());
  } else {
    FillIn(outcome, response.mutable_placement());
  }
  return OutcomeCode::kOk;
}

template <class Response>
OutcomeCode FillCreateVm(const AppliedWrite& write, Response& response) {
  if (write.request.op != RequestOp::kPlaceVms)
    return FillPlacementOrNoFit(write.outcome, response);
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
      return {"update node", "node"};
    case Op::kCreateVm:
      return {"create VM", "VM"};
    case Op::kPlaceVms:
      return {"place VMs", "VM"};
    case Op::kDeleteVm:
    case Op::kRemoveVm:
      return {"delete VM", "VM"};
    case Op::kChangeVm:
      return {"update VM", "VM"};
    case Op::kSetGroup:
      return {"set group", "group"};
    case Op::kSetQuota:
      return {"set quota", "tenant"};
    default:
      return {"an earlier request", "object"};
  }
}

absl::Status Convert(const v1::RegisterNodeRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(message.has_traits() ? RequestOp::kAddNode : RequestOp::kRegisterNode, message);
  request.name = message.name();
  request.resources = ToResources(message.capacity());
  if (!message.has_traits()) return absl::OkStatus();
  scheduler::NodeSpec node = {.name = message.name(), .capacity = request.resources};
  TakeTraits(message.traits(), node);
  absl::Status status = AppendTraits(node, body);
  request.body = body;
  return status;
}

OutcomeCode FillResponse(const AppliedWrite& write, v1::RegisterNodeResponse& response) {
  response.set_node_id(static_cast<uint32_t>(write.outcome.node_id));
  return OutcomeCode::kOk;
}

absl::Status Convert(const v1::RemoveNodeRequest& message, std::string& /*body*/,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kRemoveNode, message);
  request.name = message.name();
  return absl::OkStatus();
}

OutcomeCode FillResponse(const AppliedWrite&, v1::RemoveNodeResponse&) { return OutcomeCode::kOk; }

absl::Status Convert(const v1::UpdateNodeRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kUpdateNode, message);
  request.name = message.name();
  scheduler::NodeUpdate update;
  std::string traits;
  if (message.has_capacity()) {
    update.capacity = ToResources(message.capacity());
    absl::Status valid = scheduler::ValidateResources("capacity", *update.capacity);
    if (!valid.ok()) return valid;
  }
  if (message.has_traits()) {
    // Of a node whose capacity is not said, the cells tell it.
    scheduler::NodeSpec node = {.name = message.name(),
                                .capacity = update.capacity.value_or(
                                    scheduler::Resources{.vcpu_milli = 1, .memory_mib = 1})};
    TakeTraits(message.traits(), node);
    if (!update.capacity && !node.cells.empty()) {
      node.capacity = {};
      for (const scheduler::CellSpec& cell : node.cells) {
        node.capacity.vcpu_milli += cell.vcpu_milli;
        node.capacity.memory_mib += cell.memory_mib;
      }
    }
    if (absl::Status valid = AppendTraits(node, traits); !valid.ok()) return valid;
    update.traits = traits;
  }
  if (message.has_cordoned()) update.cordoned = message.cordoned();
  scheduler::EncodeNodeUpdate(update, body);
  request.body = body;
  return absl::OkStatus();
}

OutcomeCode FillResponse(const AppliedWrite&, v1::UpdateNodeResponse&) { return OutcomeCode::kOk; }

absl::Status Convert(const v1::CreateVmRequest& message, std::string& body,
                     scheduler::Request& request) {
  return ConvertCreateVm(message, body, request);
}

absl::Status Convert(const server::CreateVmRequest& message, std::string& body,
                     scheduler::Request& request) {
  return ConvertCreateVm(message, body, request);
}

OutcomeCode FillResponse(const AppliedWrite& write, v1::CreateVmResponse& response) {
  return FillCreateVm(write, response);
}

OutcomeCode FillResponse(const AppliedWrite& write, server::CreateVmResponse& response) {
  return FillCreateVm(write, response);
}

absl::Status Convert(const v1::DeleteVmRequest& message, std::string& /*body*/,
                     scheduler::Request& request) {
  const absl::string_view tenant = scheduler::TenantKey(message.tenant());
  request = HeadOf(tenant.empty() ? RequestOp::kDeleteVm : RequestOp::kRemoveVm, message);
  request.name = message.name();
  request.tenant = tenant;
  return absl::OkStatus();
}

OutcomeCode FillResponse(const AppliedWrite&, v1::DeleteVmResponse&) { return OutcomeCode::kOk; }

absl::Status Convert(const v1::UpdateVmRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kChangeVm, message);
  request.name = message.name();
  request.tenant = scheduler::TenantKey(message.tenant());
  scheduler::VmUpdate update;
  std::string labels;
  if (message.has_resources()) {
    update.resources = ToResources(message.resources());
    absl::Status valid = scheduler::ValidateResources("resources", *update.resources);
    if (!valid.ok()) return valid;
  }
  if (message.has_labels()) {
    absl::Status valid = AppendLabels(ToLabels(message.labels().labels()), labels);
    if (!valid.ok()) return valid;
    update.labels = labels;
  }
  scheduler::EncodeVmUpdate(update, body);
  request.body = body;
  return absl::OkStatus();
}

OutcomeCode FillResponse(const AppliedWrite& write, v1::UpdateVmResponse& response) {
  return FillPlacementOrNoFit(write.outcome, response);
}

absl::Status Convert(const v1::PlaceVmsRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kPlaceVms, message);
  request.tenant = scheduler::TenantKey(message.tenant());
  const size_t vms = static_cast<size_t>(message.vms().size());
  if (vms == 0 || vms > scheduler::kMaxBatchVms) {
    return absl::InvalidArgumentError(
        absl::StrCat("vms: want 1 to ", scheduler::kMaxBatchVms, ", got ", vms));
  }
  if (message.at_least() > vms) {
    return absl::InvalidArgumentError(absl::StrCat(
        "at_least: want at most ", vms, " (the number of VMs), got ", message.at_least()));
  }
  VmEncoder like;
  VmEncoder own;
  if (message.has_like()) {
    absl::Status valid = like.Encode(message.like());
    if (!valid.ok()) return Within("like.", valid);
  }
  scheduler::VmBatchWriter writer(vms, message.at_least(), body);
  for (int i = 0; i < message.vms().size(); ++i) {
    const v1::NewVm& vm = message.vms(i);
    const bool is_like = !vm.has_resources() && message.has_like();
    const v1::NewVm& said = is_like ? message.like() : vm;
    absl::Status valid = CheckPlace(vm, said.needs());
    if (!is_like) valid.Update(own.Encode(vm));
    if (!valid.ok()) return Within(absl::StrCat("vms[", i, "]."), valid);
    writer.Add((is_like ? like : own).ToNewVm(vm));
  }
  request.body = body;
  return absl::OkStatus();
}

OutcomeCode FillResponse(const AppliedWrite& write, v1::PlaceVmsResponse& response) {
  const scheduler::BatchResults results(write.results);
  response.set_sequence(write.request.id.sequence);
  response.mutable_results()->Reserve(static_cast<int>(results.size()));
  for (size_t i = 0; i < results.size(); ++i) {
    const scheduler::VmResult vm = results.at(i);
    v1::VmResult& result = *response.add_results();
    result.set_outcome(ToVmOutcome(vm.code));
    result.set_vm_id(static_cast<uint64_t>(vm.vm));
    result.set_node_id(static_cast<uint32_t>(vm.node));
    result.set_reason(static_cast<v1::Reason>(vm.misfit));
  }
  const scheduler::NodeReasons reasons = results.reasons();
  if (reasons != scheduler::NodeReasons{}) FillIn(reasons, response.mutable_no_fit());
  return OutcomeCode::kOk;
}

absl::Status Convert(const v1::SetGroupRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kSetGroup, message);
  request.name = message.name();
  if (message.rules().empty()) return absl::OkStatus();
  const std::vector<scheduler::GroupRule> rules = ToRules(message.rules());
  absl::Status status = scheduler::ValidateRules("rules", rules);
  if (!status.ok()) return status;
  scheduler::EncodeRules(rules, body);
  request.body = body;
  return absl::OkStatus();
}

OutcomeCode FillResponse(const AppliedWrite&, v1::SetGroupResponse&) { return OutcomeCode::kOk; }

absl::Status Convert(const v1::SetQuotaRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(RequestOp::kSetQuota, message);
  request.name = message.tenant();
  absl::Status status = scheduler::ValidateName({.field = "tenant", .value = message.tenant()});
  const scheduler::TenantQuota quota = ToQuota(message.quota());
  status.Update(scheduler::ValidateQuota("quota", quota));
  if (!status.ok()) return status;
  scheduler::EncodeQuota(quota, body);
  request.body = body;
  return absl::OkStatus();
}

OutcomeCode FillResponse(const AppliedWrite&, v1::SetQuotaResponse&) { return OutcomeCode::kOk; }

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
    case OutcomeCode::kQuota:
      return v1::VM_OUTCOME_OVER_QUOTA;
    case OutcomeCode::kUnsuitable:
      return v1::VM_OUTCOME_NODE_UNSUITABLE;
    case OutcomeCode::kLimitReached:
      return v1::VM_OUTCOME_LIMIT_REACHED;
    case OutcomeCode::kConflict:
      return v1::VM_OUTCOME_ASK_AGAIN;
    default:
      return v1::VM_OUTCOME_NOT_PLACED;
  }
}

}  // namespace blixard::rpc
