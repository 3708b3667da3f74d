#include "rpc/service/rejection_details.h"

#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "scheduler/core/fleet.h"
#include "scheduler/core/node_spec.h"
#include "scheduler/core/resources.h"
#include "scheduler/core/tenants.h"
#include "scheduler/core/vm_spec.h"
#include "scheduler/replicated/commands/apply_patch.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::rpc {
namespace {

using scheduler::NodeSpec;
using scheduler::OutcomeCode;
using scheduler::PlacementStateMachine;
using scheduler::Request;
using scheduler::VmSpec;
using Tenant = scheduler::TenantTable::Tenant;

// Returns a tenant without a quota if there is no such tenant.
Tenant CopyTenant(const PlacementStateMachine& state, absl::string_view name) {
  return state.Read([&](const auto& cluster, auto /*applied*/) {
    const Tenant* const tenant = cluster.ledger().tenants().Find(name);
    return tenant == nullptr ? Tenant() : *tenant;
  });
}

std::optional<NodeSpec> CopyNode(const PlacementStateMachine& state, absl::string_view name) {
  return state.Read([&](const auto& cluster, auto /*applied*/) -> std::optional<NodeSpec> {
    const scheduler::Fleet& fleet = cluster.ledger().fleet();
    const scheduler::NodeId id = fleet.Find(name);
    if (id == scheduler::kNoNode) return std::nullopt;
    return fleet.spec(id);
  });
}

// Returns "" if `cause` is empty.
std::string Cannot(const char* action, absl::string_view name, const std::string& cause) {
  return cause.empty() ? "" : absl::StrCat("cannot ", action, " \"", name, "\": ", cause);
}

std::string QuotaCause(const Tenant& tenant, const VmSpec& vm, const VmSpec* before = nullptr) {
  const auto excess = scheduler::TenantTable::FindExcess(tenant, vm, before);
  if (!excess) return "";
  return absl::StrCat(scheduler::ExcessStatus(tenant.name, *excess).message(),
                      "; delete VMs or raise the limit with blixardctl tenant set");
}

VmSpec SpecAfter(const Request& request, scheduler::VmNeeds needs) {
  if (request.op == scheduler::RequestOp::kChangeVm) {
    const auto update = scheduler::DecodeVmUpdate(request.body);
    if (update && update->resources) needs.vm.resources = *update->resources;
  } else if (const auto patch = scheduler::DecodePatch<scheduler::VmPatch>(request.body)) {
    std::vector<scheduler::Label> labels;
    scheduler::ApplyPatch(*patch, needs, labels);
  }
  return needs.vm;
}

// Reports the increase as the requested amount, because the usage includes the VM's current size.
std::string ResizeCause(const Request& request, const PlacementStateMachine& state) {
  const auto vm = state.FindVm({request.tenant, request.name}).vm;
  if (!vm) return "";
  const scheduler::VmNeeds before = scheduler::StoredNeeds(vm->resources, vm->needs);
  VmSpec increase = SpecAfter(request, before);
  for (const auto& dimension : scheduler::kDimensions) {
    auto& amount = increase.resources.*dimension.amount;
    amount -= std::min(amount, vm->resources.*dimension.amount);
  }
  for (scheduler::NamedAmount& other : increase.others) {
    const auto held =
        std::ranges::find(before.vm.others, other.name, &scheduler::NamedAmount::name);
    if (held != before.vm.others.end()) other.amount -= std::min(other.amount, held->amount);
  }
  const uint32_t gpu_milli = increase.devices.count * increase.devices.share;
  increase.devices = {
      .count = 1,
      .share = gpu_milli - std::min(gpu_milli, before.vm.devices.count * before.vm.devices.share)};
  const VmSpec nothing;
  return QuotaCause(CopyTenant(state, request.tenant), increase, &nothing);
}

bool HasResource(const NodeSpec& node, const std::string& name) {
  return std::ranges::count(node.others, name, &scheduler::NamedAmount::name) > 0;
}

std::string AdoptionCause(const VmSpec& vm, const NodeSpec& node) {
  const auto lacks = [&](const std::string& needed, size_t present) {
    return absl::StrCat("it needs ", needed, " and node \"", node.name, "\" has ",
                        present == 0 ? "none" : absl::StrCat(present));
  };
  const size_t cells = std::max<size_t>(node.cells.size(), 1);
  if (vm.cells > cells) return lacks(absl::StrCat(vm.cells, " NUMA cells"), cells);
  for (const scheduler::NamedAmount& resource : vm.others) {
    if (!HasResource(node, resource.name))
      return lacks(absl::StrCat("the resource \"", resource.name, "\""), 0);
  }
  const auto& models = vm.devices.models;
  size_t gpus = 0;
  for (const scheduler::DeviceSpec& device : node.devices) {
    if (models.empty() || std::ranges::count(models, device.model) > 0) gpus += device.count;
  }
  if (vm.devices.count <= gpus) return "";
  return lacks(absl::StrCat(vm.devices.count, vm.devices.count == 1 ? " GPU" : " GPUs",
                            models.empty() ? "" : " of model ", absl::StrJoin(models, " or ")),
               gpus);
}

std::string NodeUpdateCause(const Request& request, const PlacementStateMachine& state) {
  const auto update = scheduler::DecodeNodeUpdate(request.body);
  const std::optional<NodeSpec> before = CopyNode(state, request.name);
  if (!update || !before) return "";
  NodeSpec after = update->traits ? NodeSpec{.name = before->name} : *before;
  after.capacity = update->capacity.value_or(before->capacity);
  absl::Status valid;
  if (update->traits) valid = scheduler::DecodeTraits(*update->traits, after);
  valid.Update(scheduler::ValidateNode(after));
  if (!valid.ok()) return std::string(valid.message());
  if (state.level() >= 3) return "";  // a retry; the rules below no longer apply
  constexpr char kAdvice[] =
      " while it hosts VMs; an update replaces all attributes, so repeat the current value";
  if (after.cells.size() != before->cells.size()) {
    return absl::StrCat("its NUMA cell count cannot change from ", before->cells.size(), " to ",
                        after.cells.size(), kAdvice);
  }
  for (const scheduler::NamedAmount& resource : before->others) {
    if (!HasResource(after, resource.name))
      return absl::StrCat("its resource \"", resource.name, "\" cannot be removed", kAdvice);
  }
  return after.devices == before->devices ? "" : absl::StrCat("its GPUs cannot change", kAdvice);
}

std::string DescribeBatchOfOne(OutcomeCode code, const Request& request,
                               const PlacementStateMachine& state) {
  scheduler::VmBatchReader batch;
  if (!batch.Open(request.body)) return "";
  const scheduler::NewVm vm = batch.Next().value_or(scheduler::NewVm());
  const absl::StatusOr<scheduler::VmNeeds> needs =
      vm.needs.empty() ? scheduler::VmNeeds{.vm = {.resources = vm.resources}}
                       : scheduler::DecodeNeeds(vm.needs);
  if (!needs.ok()) return "";
  if (code == OutcomeCode::kQuota) {
    return Cannot("create VM", vm.name, QuotaCause(CopyTenant(state, request.tenant), needs->vm));
  }
  const std::optional<NodeSpec> node = CopyNode(state, vm.node);
  if (!node) return "";
  std::string cause = AdoptionCause(needs->vm, *node);
  if (cause.empty() && (vm.cells != 0 || vm.devices != 0)) {
    cause = absl::StrCat("a stated NUMA cell or GPU does not exist on node \"", vm.node,
                         "\", or is of another model");
  }
  return Cannot("adopt VM", vm.name, cause);
}

}  // namespace

std::string DescribeRejection(OutcomeCode code, const Request& request,
                              const PlacementStateMachine& state) {
  if (code != OutcomeCode::kQuota && code != OutcomeCode::kUnsuitable) return "";
  switch (request.op) {
    case scheduler::RequestOp::kCreateVm:
      return Cannot(
          "create VM", request.name,
          QuotaCause(CopyTenant(state, request.tenant), {.resources = request.resources}));
    case scheduler::RequestOp::kPlaceVms:
      return DescribeBatchOfOne(code, request, state);
    case scheduler::RequestOp::kChangeVm:
    case scheduler::RequestOp::kPatchVm:
      return Cannot("grow VM", request.name, ResizeCause(request, state));
    case scheduler::RequestOp::kUpdateNode:
      return Cannot("update node", request.name, NodeUpdateCause(request, state));
    default:
      return "";
  }
}

}  // namespace blixard::rpc
