#include "rpc/cli/manifest/object_changes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/manifest/manifest_writer.h"
#include "rpc/cli/manifest/objects.h"
#include "rpc/client/omitted_traits.h"
#include "rpc/service/specs.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/names.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc::manifest {
namespace {

using Keys = std::set<std::string>;

void KeepHugePages(const auto& live, auto& wanted) {
  const auto is_pages = [](const auto& each) {
    return absl::StartsWith(each.name(), scheduler::kHugePagesPrefix);
  };
  wanted.erase(std::remove_if(wanted.begin(), wanted.end(), is_pages), wanted.end());
  for (const auto& each : live) {
    if (is_pages(each)) *wanted.Add() = each;
  }
}

// Removals apply first, so removing all and setting all replaces a list.
void Replace(const auto& live, const auto& wanted, const auto& key_of, auto* removed, auto* set) {
  for (const auto& each : live) removed->Add(std::string(key_of(each)));
  *set = wanted;
}

void PatchSelectors(const v1::VmNeeds& live, const v1::VmNeeds& wanted, const Keys& keys,
                    v1::PatchVmRequest& patch) {
  const auto key = [](const auto& each) { return each.key(); };
  if (keys.contains("require")) {
    Replace(live.required(), wanted.required(), key, patch.mutable_remove_required(),
            patch.mutable_required());
    *patch.mutable_alternatives() = wanted.alternatives();
    patch.set_remove_alternatives(wanted.alternatives().empty());
  }
  if (keys.contains("prefer"))
    Replace(
        live.preferred(), wanted.preferred(),
        [](const auto& each) { return each.expression().key(); }, patch.mutable_remove_preferred(),
        patch.mutable_preferred());
  if (keys.contains("tolerate"))
    Replace(live.tolerations(), wanted.tolerations(), key, patch.mutable_remove_tolerations(),
            patch.mutable_tolerations());
  if (keys.contains("policy")) patch.set_policy(wanted.policy());
  // Leaving and joining again could swap a shared group for the tenant's own of that name.
  for (const std::string& group : live.groups()) {
    if (!std::ranges::contains(wanted.groups(), group)) patch.add_remove_groups(group);
  }
  for (const std::string& group : wanted.groups()) {
    if (!std::ranges::contains(live.groups(), group)) patch.add_groups(group);
  }
}

void PatchResources(const v1::VmNeeds& live, const v1::VmNeeds& wanted, const Keys& keys,
                    v1::PatchVmRequest& patch) {
  const auto name = [](const v1::NamedAmount& each) { return each.name(); };
  if (keys.contains("resources"))
    Replace(live.others(), wanted.others(), name, patch.mutable_remove_others(),
            patch.mutable_others());
  if (keys.contains("pools"))
    Replace(live.pools(), wanted.pools(), name, patch.mutable_remove_pools(),
            patch.mutable_pools());
  if (keys.contains("gpus") || keys.contains("gpu_models")) *patch.mutable_gpus() = wanted.gpus();
  if (keys.contains("gpu_locality")) patch.set_gpu_locality(wanted.gpu_locality());
  if (keys.contains("numa_cells")) patch.set_cells(wanted.cells());
  if (keys.contains("huge_pages")) patch.set_huge_page_mib(wanted.huge_page_mib());
  if (keys.contains("storage_pool")) patch.set_storage_pool(wanted.storage_pool());
  if (keys.contains("local_disks")) patch.set_local_disks(wanted.local_disks());
}

v1::SetVmOptionsRequest PatchOptions(const v1::VmOptions& wanted, const Keys& keys) {
  v1::SetVmOptionsRequest request;
  if (keys.contains("priority")) request.mutable_options()->set_priority(wanted.priority());
  if (keys.contains("preemptible"))
    request.mutable_options()->set_preemptible(wanted.preemptible());
  if (keys.contains("protected")) request.mutable_options()->set_protected_(wanted.protected_());
  if (keys.contains("pinned")) request.mutable_options()->set_pinned(wanted.pinned());
  if (keys.contains("restart_without_fence"))
    request.mutable_options()->set_restart_without_fence(wanted.restart_without_fence());
  if (keys.contains("eviction")) request.mutable_options()->set_eviction(wanted.eviction());
  return request;
}

}  // namespace

bool KeepReportedState(const v1::Node& live, const Node& stated, v1::Node& wanted) {
  v1::NodeTraits& traits = *wanted.mutable_traits();
  bool contradicts = false;
  if (live.status().incarnation() != 0) {
    const Attributes before = ListAttributes(FromApi(wanted));
    // An agent that does not know the disk's size leaves it to the operator.
    const bool takes_disk = live.traits().disk_unknown() && stated.has_disk();
    const uint32_t disk_gib = wanted.capacity().disk_gib();
    *wanted.mutable_capacity() = live.capacity();
    takes_disk ? wanted.mutable_capacity()->set_disk_gib(disk_gib)
               : traits.set_disk_unknown(live.traits().disk_unknown());
    if (!stated.has_reserved()) *traits.mutable_reserved() = live.traits().reserved();
    *traits.mutable_cells() = live.traits().cells();
    *traits.mutable_gpus() = live.traits().gpus();
    *traits.mutable_gpu_cells() = live.traits().gpu_cells();
    KeepHugePages(live.traits().others(), *traits.mutable_others());
    KeepHugePages(live.traits().cell_resources(), *traits.mutable_cell_resources());
    Attributes after = ListAttributes(FromApi(wanted));
    contradicts = std::ranges::any_of(before, [&](const auto& each) {
      return !each.first.ends_with("resources") && after[each.first] != each.second;
    });
  }
  uint64_t gpus = 0;
  for (const v1::Gpus& model : traits.gpus()) gpus += model.count();
  for (const uint32_t failed : live.traits().failed_gpus()) {
    if (failed < gpus) traits.add_failed_gpus(failed);
  }
  return contradicts;
}

absl::Status Validate(const v1::Node& node) {
  if (node.capacity().vcpu_milli() == 0 || node.capacity().memory_mib() == 0)
    return absl::InvalidArgumentError(
        "a node needs vcpu and memory, unless its agent has registered it");
  if (absl::Status valid = CheckTraits(node.traits()); !valid.ok()) return valid;
  scheduler::NodeSpec spec = {.name = node.name(), .capacity = ToResources(node.capacity())};
  TakeTraits(node.traits(), spec);
  if (absl::Status valid = scheduler::ValidateNode(spec); !valid.ok()) return valid;
  std::string encoded;
  scheduler::EncodeTraits(spec, encoded);
  return scheduler::CheckSpecSize("labels and taints", encoded.size());
}

absl::Status Validate(const v1::Vm& vm) {
  const scheduler::VmNeeds needs = ToNeeds(vm.resources(), vm.needs());
  const std::vector<scheduler::Label> labels = ToLabels(vm.labels());
  absl::Status valid = scheduler::ValidateLabels("labels", labels);
  valid.Update(scheduler::ValidateNeeds(needs));
  const std::string& template_name = vm.status().options().template_name();
  if (!template_name.empty())
    valid.Update(scheduler::ValidateName({.field = "template", .value = template_name}));
  if (!valid.ok()) return valid;
  std::string encoded;
  scheduler::EncodeNeeds(needs, encoded);
  scheduler::EncodeLabels(labels, encoded);
  return scheduler::CheckSpecSize("labels and selectors", encoded.size());
}

inventory::Request CreateNode(const v1::Node& wanted) {
  v1::RegisterNodeRequest request;
  request.set_name(wanted.name());
  *request.mutable_capacity() = wanted.capacity();
  *request.mutable_traits() = wanted.traits();
  return request;
}

inventory::Request UpdateNode(const v1::Node& live, const v1::Node& wanted) {
  v1::PatchNodeRequest patch;
  patch.set_name(live.name());
  if (wanted.has_manifest()) patch.set_manifest(wanted.manifest());
  *patch.mutable_replace_traits() = wanted.traits();  // never lifts a cordon
  RemoveOmittedTraits(live.traits(), patch);
  // Cells within replace_traits would be scaled to the new capacity.
  patch.mutable_cells()->Swap(patch.mutable_replace_traits()->mutable_cells());
  patch.set_disk_unknown(wanted.traits().disk_unknown());
  if (const auto size = inventory::Difference(live.capacity(), wanted.capacity()))
    *patch.mutable_capacity() = *size;
  if (patch.disk_unknown()) patch.mutable_capacity()->clear_disk_gib();
  return patch;
}

inventory::Request CreateVm(const v1::Vm& wanted, const Vm& stated, bool is_stopped) {
  const auto set_spec = [&](auto& vm) {
    vm.set_name(wanted.name());
    if (stated.has_node()) vm.set_node(stated.node());
    *vm.mutable_resources() = wanted.resources();
    if (wanted.needs().ByteSizeLong() > 0) *vm.mutable_needs() = wanted.needs();
    *vm.mutable_labels() = wanted.labels();
  };
  const auto submit = [&](auto request) -> inventory::Request {
    request.set_tenant(wanted.tenant());
    set_spec(*request.add_vms());
    *request.mutable_options() = wanted.status().options();
    request.set_stopped(is_stopped);
    request.set_wait(stated.wait());
    return request;
  };
  if (wanted.status().has_guest_options() || stated.has_user_data()) {
    v1::SubmitGuestsRequest request;
    *request.mutable_guest_options() = wanted.status().guest_options();
    request.set_user_data(stated.user_data());
    return submit(request);
  }
  if (wanted.status().options().ByteSizeLong() > 0 || is_stopped || stated.wait())
    return submit(v1::SubmitVmsRequest());
  v1::PlaceVmsRequest request;
  request.set_tenant(wanted.tenant());
  set_spec(*request.add_vms());
  return request;
}

std::vector<inventory::Request> UpdateVm(const v1::Vm& live, const v1::Vm& wanted,
                                         const Keys& keys) {
  std::vector<inventory::Request> requests;
  const auto send_unless_empty = [&](auto request) {
    if (request.ByteSizeLong() == 0) return;
    request.set_name(live.name());
    request.set_tenant(live.tenant());
    requests.emplace_back(std::move(request));
  };
  v1::PatchVmRequest patch;
  if (const auto size = inventory::Difference(live.resources(), wanted.resources()))
    *patch.mutable_resources() = *size;
  patch.set_remove_all_labels(keys.contains("labels"));
  if (patch.remove_all_labels()) *patch.mutable_labels() = wanted.labels();
  if (wanted.has_manifest()) patch.set_manifest(wanted.manifest());
  PatchSelectors(live.needs(), wanted.needs(), keys, patch);
  PatchResources(live.needs(), wanted.needs(), keys, patch);
  // For a pending VM the patch comes last: it can get the VM placed, and cannot be sent twice.
  const bool is_pending = live.node_name().empty();
  if (!is_pending) send_unless_empty(patch);
  v1::SetGuestOptionsRequest guest;
  const v1::GuestOptions& options = wanted.status().guest_options();
  if (keys.contains("restart_policy"))
    guest.mutable_guest_options()->set_restart_policy(options.restart_policy());
  if (keys.contains("keep_disks"))
    guest.mutable_guest_options()->set_keep_disks(options.keep_disks());
  // Any write can fail, so a safeguard is added before another is removed.
  const bool stops_keeping_disks = keys.contains("keep_disks") && !options.keep_disks();
  if (!stops_keeping_disks) send_unless_empty(guest);
  send_unless_empty(PatchOptions(wanted.status().options(), keys));
  v1::SetVmTemplateRequest set_template;
  if (keys.contains("template"))
    set_template.set_template_name(wanted.status().options().template_name());
  send_unless_empty(set_template);
  if (stops_keeping_disks) send_unless_empty(guest);
  if (is_pending) send_unless_empty(patch);
  return requests;
}

std::string ExplainDiskResize(const v1::Vm& live, uint32_t disk_gib) {
  const uint32_t reported = live.status().disks().size_gib();
  if (disk_gib >= reported) return "";
  return absl::StrCat("disks do not shrink, so ", reported, " GiB stay booked");
}

}  // namespace blixard::rpc::manifest
