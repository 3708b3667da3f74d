// Converts the requests that create, update and delete VMs.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/scratch.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/specs.h"
#include "rpc/service/write_head.h"
#include "scheduler/core/vm_config.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/resources.h"
#include "scheduler/replicated/format/manifest_owner.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {
namespace {

using scheduler::RequestOp;

// The same error, said of a part of the request.
absl::Status Within(absl::string_view part, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), absl::StrCat(part, status.message())};
}

absl::Status AppendLabels(const std::vector<scheduler::Label>& sorted, std::string& out) {
  const size_t before = out.size();
  absl::Status status = scheduler::ValidateLabels("labels", sorted);
  if (!status.ok()) return status;
  scheduler::EncodeLabels(sorted, out);
  return scheduler::CheckSpecSize("labels", out.size() - before);
}

// Validates and encodes the needs and labels of one VM at a time, in reused memory. A Message is a
// NewVm or a CreateVmRequest.
class VmEncoder {
 public:
  template <class Message>
  absl::Status Encode(const Message& vm, bool is_adopted) {
    AssignNeeds(vm.resources(), vm.needs(), *config_);
    AssignLabels(vm.labels(), *config_);
    // No manifest has created an adopted VM, wherever its labels were copied from.
    if (is_adopted) std::erase_if(config_->labels, scheduler::IsOwnerLabel);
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
            .runs = vm.runs(),
            .cells = static_cast<uint8_t>(ToMask(vm.cells())),
            .devices = ToMask(vm.gpus())};
  }

 private:
  absl::Status EncodeConfig() {
    absl::Status status = scheduler::ValidateNeedsOf(*config_);
    if (!status.ok()) return status;
    needs_->clear();
    labels_->clear();
    scheduler::EncodeNeedsOf(*config_, *needs_);
    status.Update(scheduler::CheckSpecSize("needs", needs_->size()));
    status.Update(AppendLabels(config_->labels, *labels_));
    return status;
  }

  memory::Pooled<scheduler::VmConfig> config_ = scheduler::internal::AcquireScratchVmConfig();
  memory::Scratch<std::string> needs_;
  memory::Scratch<std::string> labels_;
};

// The NUMA cells or GPUs that an adoption states.
absl::Status CheckStated(absl::string_view field, const Indexes& stated, size_t limit,
                         uint32_t needed) {
  if (stated.empty()) return absl::OkStatus();
  if (absl::Status valid = CheckIndexes(field, stated, limit); !valid.ok()) return valid;
  const auto count = static_cast<uint32_t>(std::popcount(ToMask(stated)));
  if (count == needed) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(field, ": the VM needs ", needed, ", but the request names ", count));
}

// For v1::NewVm and v1::CreateVmRequest alike.
template <class Message>
absl::Status CheckPlace(const Message& vm, const v1::VmNeeds& needs) {
  absl::Status status = scheduler::ValidateName({.field = "name", .value = vm.name()});
  if (!vm.runs() && !(vm.cells().empty() && vm.gpus().empty())) {
    status.Update(absl::InvalidArgumentError("cells, gpus: allowed only to adopt a running VM"));
  }
  status.Update(CheckStated("cells", vm.cells(), scheduler::kMaxCells, needs.cells()));
  status.Update(CheckStated("gpus", vm.gpus(), scheduler::kMaxDevices, needs.gpus().count()));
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
         vm.node().empty() && !vm.runs() && vm.cells().empty() && vm.gpus().empty();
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
  status.Update(encoder.Encode(message, message.runs()));
  if (!status.ok()) return status;
  scheduler::VmBatchWriter(1, 0, body).Add(encoder.ToNewVm(message));
  request.body = body;
  return absl::OkStatus();
}

}  // namespace

absl::Status Convert(const v1::CreateVmRequest& message, std::string& body,
                     scheduler::Request& request) {
  return ConvertCreateVm(message, body, request);
}

absl::Status Convert(const server::CreateVmRequest& message, std::string& body,
                     scheduler::Request& request) {
  return ConvertCreateVm(message, body, request);
}

absl::Status Convert(const v1::DeleteVmRequest& message, std::string& /*body*/,
                     scheduler::Request& request) {
  const absl::string_view tenant = scheduler::TenantKey(message.tenant());
  request = HeadOf(tenant.empty() ? RequestOp::kDeleteVm : RequestOp::kRemoveVm, message);
  request.name = message.name();
  request.tenant = tenant;
  return absl::OkStatus();
}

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
    absl::Status valid = like.Encode(message.like(), /*is_adopted=*/false);
    if (!valid.ok()) return Within("like.", valid);
  }
  scheduler::VmBatchWriter writer(vms, message.at_least(), body);
  for (int i = 0; i < message.vms().size(); ++i) {
    const v1::NewVm& vm = message.vms(i);
    const bool is_like = !vm.has_resources() && message.has_like();
    const v1::NewVm& said = is_like ? message.like() : vm;
    absl::Status valid = CheckPlace(vm, said.needs());
    const bool shares_spec = is_like && !vm.runs();
    if (!shares_spec) valid.Update(own.Encode(said, vm.runs()));
    if (!valid.ok()) return Within(absl::StrCat("vms[", i, "]."), valid);
    writer.Add((shares_spec ? like : own).ToNewVm(vm));
  }
  request.body = body;
  return absl::OkStatus();
}

}  // namespace blixard::rpc
