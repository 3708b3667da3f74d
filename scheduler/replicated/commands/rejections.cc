#include "scheduler/replicated/commands/rejections.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/holds.h"

namespace blixard::scheduler::commands {
namespace {

// Returns "" if `cause` is empty.
std::string Cannot(const char* action, absl::string_view name, const std::string& cause) {
  return cause.empty() ? "" : absl::StrCat("cannot ", action, " \"", name, "\": ", cause);
}

std::string QuotaCause(const lifecycle::Editor& editor, absl::string_view name, const VmSpec& vm,
                       const VmSpec* before) {
  const TenantTable::Tenant* const tenant = editor.state().ledger().tenants().Find(name);
  if (tenant == nullptr) return "";
  const auto excess = TenantTable::FindExcess(*tenant, vm, before);
  if (!excess) return "";
  return absl::StrCat(ExcessStatus(tenant->name, *excess).message(),
                      lifecycle::NoteChargedDeletions(editor, name),
                      "; delete VMs or raise the limit with blixardctl tenant set");
}

VmSpec IncreaseOf(const VmSpec& before, VmSpec after) {
  for (const Dimension& dimension : kDimensions) {
    uint32_t& amount = after.resources.*dimension.amount;
    amount -= std::min(amount, before.resources.*dimension.amount);
  }
  for (NamedAmount& other : after.others) {
    const auto held = std::ranges::find(before.others, other.name, &NamedAmount::name);
    if (held != before.others.end()) other.amount -= std::min(other.amount, held->amount);
  }
  const uint32_t gpu_milli = after.devices.count * after.devices.share;
  after.devices = {
      .count = 1,
      .share = gpu_milli - std::min(gpu_milli, before.devices.count * before.devices.share)};
  return after;
}

std::string AdoptionCause(const VmSpec& vm, const NodeSpec& node) {
  const auto lacks = [&](const std::string& needed, size_t present) {
    return absl::StrCat("it needs ", needed, " and node \"", node.name, "\" has ",
                        present == 0 ? "none" : absl::StrCat(present));
  };
  const size_t cells = std::max<size_t>(node.cells.size(), 1);
  if (vm.cells > cells) return lacks(absl::StrCat(vm.cells, " NUMA cells"), cells);
  for (const NamedAmount& resource : vm.others) {
    if (!std::ranges::contains(node.others, resource.name, &NamedAmount::name))
      return lacks(absl::StrCat("the resource \"", resource.name, "\""), 0);
  }
  const auto& models = vm.devices.models;
  size_t gpus = 0;
  for (const DeviceSpec& device : node.devices) {
    if (models.empty() || std::ranges::contains(models, device.model)) gpus += device.count;
  }
  if (vm.devices.count <= gpus) return "";
  return lacks(absl::StrCat(vm.devices.count, vm.devices.count == 1 ? " GPU" : " GPUs",
                            models.empty() ? "" : " of model ", absl::StrJoin(models, " or ")),
               gpus);
}

}  // namespace

std::string ExplainQuota(const lifecycle::Editor& editor, const VmKey& key, const VmSpec& vm) {
  return Cannot("create VM", key.name, QuotaCause(editor, key.tenant, vm, nullptr));
}

std::string ExplainGrowth(const lifecycle::Editor& editor, const VmKey& key, const VmSpec& before,
                          const VmSpec& after) {
  const VmSpec nothing;
  return Cannot("grow VM", key.name,
                QuotaCause(editor, key.tenant, IncreaseOf(before, after), &nothing));
}

std::string ExplainAdoption(const Ledger& ledger, const NewVm& vm, const VmSpec& spec) {
  const NodeId node = ledger.fleet().Find(vm.node);
  if (node == kNoNode) return "";
  std::string cause = AdoptionCause(spec, ledger.fleet().spec(node));
  if (cause.empty() && (vm.cells != 0 || vm.devices != 0)) {
    cause = absl::StrCat("a stated NUMA cell or GPU does not exist on node \"", vm.node,
                         "\", or is of another model");
  }
  return Cannot("adopt VM", vm.name, cause);
}

}  // namespace blixard::scheduler::commands
