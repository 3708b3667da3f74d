// Converts PatchNode and PatchVm. The items that they set are converted like those of a new object.

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "rpc/client/field_levels.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/specs.h"
#include "rpc/service/write_head.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc {
namespace {

template <class Item>
scheduler::ListPatch<Item> ToListPatch(
    const std::vector<Item>& set, const google::protobuf::RepeatedPtrField<std::string>& remove) {
  return {.set = set, .remove = std::vector<std::string>(remove.begin(), remove.end())};
}

template <class T>
std::optional<T> If(bool is_present, const T& value) {
  return is_present ? std::optional(value) : std::nullopt;
}

scheduler::ResourcesPatch ToPatch(const v1::ResourcesPatch& amounts) {
  return {If(amounts.has_vcpu_milli(), amounts.vcpu_milli()),
          If(amounts.has_memory_mib(), amounts.memory_mib()),
          If(amounts.has_disk_gib(), amounts.disk_gib())};
}

scheduler::ResourcesPatch ToPatch(const v1::Overcommit& ratios) {
  return {If(ratios.vcpu() > 0, ratios.vcpu()), If(ratios.memory() > 0, ratios.memory()),
          If(ratios.disk() > 0, ratios.disk())};
}

scheduler::NodeSpec ToSpec(const v1::NodeTraits& traits) {
  scheduler::NodeSpec node;
  TakeTraits(traits, node);
  return node;
}

scheduler::NodePatch ToPatch(const v1::PatchNodeRequest& message) {
  v1::NodeTraits traits;
  *traits.mutable_taints() = message.taints();
  *traits.mutable_others() = message.others();
  *traits.mutable_cells() = message.cells();
  *traits.mutable_gpus() = message.gpus();
  *traits.mutable_tenants() = message.tenants();
  *traits.mutable_cell_resources() = message.cell_resources();
  *traits.mutable_gpu_cells() = message.gpu_cells();
  const scheduler::NodeSpec set = ToSpec(traits);
  return {
      .if_version = message.if_version(),
      .capacity = ToPatch(message.capacity()),
      .reserved = ToPatch(message.reserved()),
      .overcommit = ToPatch(message.overcommit()),
      .disk_unknown = If(message.has_disk_unknown(), message.disk_unknown()),
      .cordoned = If(message.has_cordoned(), message.cordoned()),
      .labels = ToListPatch(ToLabels(message.labels()), message.remove_labels()),
      .taints = ToListPatch(set.taints, message.remove_taints()),
      .others = ToListPatch(set.others, message.remove_others()),
      .cells = set.cells,
      .even_cells = If(message.has_even_cells(), message.even_cells()),
      .devices = ToListPatch(set.devices, message.remove_gpus()),
      .fail_devices = ToMask(message.failed_gpus()),
      .repair_devices = ToMask(message.remove_failed_gpus()),
      .tenants = ToListPatch(set.tenants, message.remove_tenants()),
      .replace_traits = If(message.has_replace_traits(), ToSpec(message.replace_traits())),
      .cell_resources = set.cell_resources,
      .device_cells = If(message.remove_gpu_cells() || !set.device_cells.empty(), set.device_cells),
      .manifest = If(message.has_manifest(), message.manifest())};
}

scheduler::VmPatch ToPatch(const v1::PatchVmRequest& message) {
  v1::VmNeeds needs;
  *needs.mutable_groups() = message.groups();
  *needs.mutable_others() = message.others();
  *needs.mutable_gpus() = message.gpus();
  *needs.mutable_required() = message.required();
  *needs.mutable_preferred() = message.preferred();
  *needs.mutable_tolerations() = message.tolerations();
  *needs.mutable_alternatives() = message.alternatives();
  *needs.mutable_pools() = message.pools();
  needs.set_gpu_locality(message.gpu_locality());
  const scheduler::VmNeeds set = ToNeeds({}, needs);
  scheduler::VmPatch patch = {
      .if_version = message.if_version(),
      .resources = ToPatch(message.resources()),
      .labels = ToListPatch(ToLabels(message.labels()), message.remove_labels()),
      .groups = ToListPatch(set.groups, message.remove_groups()),
      .others = ToListPatch(set.vm.others, message.remove_others()),
      .cells = If(message.has_cells(), message.cells()),
      .devices = If(message.has_gpus(), set.vm.devices),
      .required = ToListPatch(set.vm.required, message.remove_required()),
      .preferred = ToListPatch(set.vm.preferred, message.remove_preferred()),
      .tolerations = ToListPatch(set.vm.tolerations, message.remove_tolerations()),
      .alternatives =
          If(message.remove_alternatives() || !message.alternatives().empty(), set.vm.alternatives),
      .policy = If(message.has_policy(), message.policy()),
      .lifetime_s = If(message.has_lifetime_s(), message.lifetime_s()),
      .pools = ToListPatch(set.vm.pools, message.remove_pools()),
      .storage_pool = If(message.has_storage_pool(), message.storage_pool()),
      .local_disks = If(message.has_local_disks(), message.local_disks()),
      .device_locality = If(message.has_gpu_locality(), set.vm.device_locality),
      .huge_page_mib = If(message.has_huge_page_mib(), message.huge_page_mib()),
      .manifest = If(message.has_manifest(), message.manifest())};
  patch.labels.remove_all = message.remove_all_labels();
  return patch;
}

}  // namespace

absl::Status Convert(const v1::PatchNodeRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(scheduler::RequestOp::kPatchNode, message);
  request.name = message.name();
  if (message.has_replace_traits())
    request.kept_traits = ComputeKeptFields(*v1::PatchNodeRequest::descriptor());
  absl::Status status = CheckTraits(message.replace_traits());
  status.Update(CheckIndexes("failed_gpus", message.failed_gpus(), scheduler::kMaxDevices));
  status.Update(
      CheckIndexes("remove_failed_gpus", message.remove_failed_gpus(), scheduler::kMaxDevices));
  status.Update(scheduler::EncodePatch(ToPatch(message), body));
  request.body = body;
  return status;
}

absl::Status Convert(const v1::PatchVmRequest& message, std::string& body,
                     scheduler::Request& request) {
  request = HeadOf(scheduler::RequestOp::kPatchVm, message);
  request.name = message.name();
  request.tenant = scheduler::TenantKey(message.tenant());
  absl::Status status = scheduler::EncodePatch(ToPatch(message), body);
  request.body = body;
  return status;
}

}  // namespace blixard::rpc
