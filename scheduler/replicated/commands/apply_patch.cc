#include "scheduler/replicated/commands/apply_patch.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/group_name.h"

namespace blixard::scheduler {
namespace {

// Adds `set` in place of the items that have the same keys.
template <class Item>
void Upsert(const std::vector<Item>& set, const auto& key, std::vector<Item>& items) {
  const auto is_replaced = [&](const Item& item) {
    return std::ranges::contains(set, std::invoke(key, item), key);
  };
  const auto position = std::ranges::find_if(items, is_replaced) - items.begin();
  std::erase_if(items, is_replaced);
  items.insert(items.begin() + position, set.begin(), set.end());
}

template <class Item>
void Remove(const ListPatch<Item>& patch, const auto& key, std::vector<Item>& items) {
  std::erase_if(items, [&](const Item& item) {
    return patch.remove_all || std::ranges::contains(patch.remove, std::invoke(key, item));
  });
}

template <class Item>
void Patch(const ListPatch<Item>& patch, const auto& key, std::vector<Item>& items) {
  Remove(patch, key, items);
  Upsert(patch.set, key, items);
}

// For Resources and Overcommit.
void Patch(const ResourcesPatch& patch, auto& amounts) {
  auto& [vcpu, memory, disk] = amounts;
  vcpu = patch[0].value_or(vcpu);
  memory = patch[1].value_or(memory);
  disk = patch[2].value_or(disk);
}

void AppendDevices(const DeviceSpec& added, std::vector<DeviceSpec>& devices) {
  if (added.count == 0) return;
  if (devices.empty() || devices.back().model != added.model) return devices.push_back(added);
  devices.back().count += added.count;
}

// Keeps the first GPUs of each model and appends new ones, so that as few indexes as possible
// change. A failure mark and a NUMA cell move with their GPU.
absl::Status PatchDevices(const ListPatch<DeviceSpec>& patch, uint16_t used, NodeSpec& node) {
  std::map<std::string, uint32_t> wanted;
  for (const std::string& model : patch.remove) wanted[model] = 0;
  for (const DeviceSpec& devices : patch.set) wanted[devices.model] += devices.count;
  const uint16_t failed = std::exchange(node.failed_devices, 0);
  const std::vector<uint32_t> cells = std::exchange(node.device_cells, {});
  uint32_t index = 0;
  uint32_t kept = 0;
  for (const DeviceSpec& devices : std::exchange(node.devices, {})) {
    const auto left = wanted.find(devices.model);
    for (uint32_t i = 0; i < devices.count; ++i, ++index) {
      const bool stays = left == wanted.end() || left->second > 0;
      if ((used >> index & 1) != 0 && (!stays || kept != index)) {
        return absl::FailedPreconditionError(absl::StrCat(
            "GPU ", index, " is in use and would be ", stays ? "renumbered" : "removed",
            "; mark a GPU as failed to take it out of service"));
      }
      if (!stays) continue;
      if (left != wanted.end()) --left->second;
      node.failed_devices |= (failed >> index & 1) << kept++;
      if (index < cells.size()) node.device_cells.push_back(cells[index]);
      AppendDevices({.model = devices.model}, node.devices);
    }
  }
  for (const DeviceSpec& devices : patch.set) {
    AppendDevices({devices.model, std::exchange(wanted[devices.model], 0)}, node.devices);
  }
  return absl::OkStatus();
}

absl::Status CheckCount(absl::string_view field, uint64_t count, size_t limit) {
  if (count <= limit) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(field, ": want at most ", limit, ", got ", count));
}

absl::Status CheckDeviceCount(const std::vector<DeviceSpec>& devices) {
  uint64_t count = 0;
  for (const DeviceSpec& each : devices) count += each.count;
  return CheckCount("gpus", count, kMaxDevices);
}

void PatchResources(const NodePatch& patch, NodeSpec& node) {
  std::erase_if(node.cell_resources, [&](const CellResource& each) {
    return std::ranges::count(patch.others.remove, each.name) +
           std::ranges::contains(patch.others.set, each.name, &NamedAmount::name);
  });
  std::erase_if(node.others, [&](const NamedAmount& each) {
    return std::ranges::contains(patch.cell_resources, each.name, &CellResource::name);
  });
  Patch(patch.others, &NamedAmount::name, node.others);
  Upsert(patch.cell_resources, &CellResource::name, node.cell_resources);
}

absl::Status PatchHardware(const NodePatch& patch, uint16_t used_devices, NodeSpec& node) {
  if (patch.disk_unknown.value_or(false)) node.capacity.disk_gib = node.reserved.disk_gib = 0;
  node.disk_unknown = patch.disk_unknown.value_or(node.disk_unknown && !patch.capacity[2]);
  Patch(patch.capacity, node.capacity);
  Patch(patch.reserved, node.reserved);
  Patch(patch.overcommit, node.overcommit);
  PatchResources(patch, node);

  absl::Status status = ValidateResources("capacity", node.capacity);
  status.Update(CheckCount("even_cells", patch.even_cells.value_or(0), kMaxCells));
  status.Update(CheckDeviceCount(node.devices));
  status.Update(CheckDeviceCount(patch.devices.set));
  if (!status.ok()) return status;
  if (patch.even_cells) {
    node.cells = ScaleCells(std::vector(*patch.even_cells, CellSpec{1, 1}), node.capacity);
  }
  if (!patch.cells.empty()) node.cells = patch.cells;
  if (!patch.devices.set.empty() || !patch.devices.remove.empty()) {
    status = PatchDevices(patch.devices, used_devices, node);
  }
  node.device_cells = patch.device_cells.value_or(node.device_cells);
  node.failed_devices = (node.failed_devices & ~patch.repair_devices) | patch.fail_devices;
  return status;
}

// The model of each GPU, by index. Stops beyond the limit, since `node` is not validated yet.
std::vector<absl::string_view> ListDeviceModels(const NodeSpec& node) {
  std::vector<absl::string_view> models;
  for (const DeviceSpec& each : node.devices) {
    for (uint32_t i = 0; i < each.count && models.size() <= kMaxDevices; ++i)
      models.emplace_back(each.model);
  }
  return models;
}

// Matches the GPUs of each model in order. Empty if one is new, because its cell is unknown.
std::vector<uint32_t> MatchDeviceCells(const NodeSpec& before, const NodeSpec& node) {
  const std::vector<absl::string_view> models = ListDeviceModels(before);
  std::multimap<absl::string_view, uint32_t> known;
  for (size_t i = 0; i < before.device_cells.size(); ++i)
    known.emplace(models[i], before.device_cells[i]);
  std::vector<uint32_t> cells;
  for (const absl::string_view model : ListDeviceModels(node)) {
    if (!known.contains(model)) return {};
    cells.push_back(known.extract(known.lower_bound(model)).mapped());
  }
  return cells;
}

// The field numbers of the API's NodeTraits.
enum class TraitField : uint8_t {
  kReserved = 8,
  kFailedGpus = 9,
  kDiskUnknown = 10,
  kTenants = 11,
  kCellResources = 12,
  kGpuCells = 13,
};

}  // namespace

void KeepNewerAttributes(const NodeSpec& before, const Replacement& write, NodeSpec& node) {
  const auto keeps = [&]<class Value>(TraitField field, const Value& stated) {
    return (write.kept_traits & (1U << static_cast<int>(field))) != 0 && stated == Value{};
  };
  if (keeps(TraitField::kReserved, node.reserved)) node.reserved = before.reserved;
  if (keeps(TraitField::kTenants, node.tenants)) node.tenants = before.tenants;
  if (keeps(TraitField::kDiskUnknown, node.disk_unknown)) node.disk_unknown = before.disk_unknown;
  if (keeps(TraitField::kFailedGpus, node.failed_devices))
    node.failed_devices = before.failed_devices & ((1U << ListDeviceModels(node).size()) - 1);
  if (write.cells != before.cells.size()) return;
  if (keeps(TraitField::kGpuCells, node.device_cells))
    node.device_cells = MatchDeviceCells(before, node);
  if (!keeps(TraitField::kCellResources, node.cell_resources)) return;
  for (const CellResource& each : before.cell_resources) {
    if (!std::ranges::contains(node.others, each.name, &NamedAmount::name))
      node.cell_resources.push_back(each);
  }
}

absl::Status ApplyPatch(const NodePatch& patch, uint32_t kept_traits, uint16_t used_devices,
                        NodeSpec& node) {
  if (patch.replace_traits) {
    const NodeSpec before = std::exchange(node, *patch.replace_traits);
    node.name = before.name;
    node.capacity = before.capacity;
    node.cordoned = node.cordoned || before.cordoned;
    const size_t cells =
        patch.cells.empty() ? patch.even_cells.value_or(node.cells.size()) : patch.cells.size();
    KeepNewerAttributes(before, {.kept_traits = kept_traits, .cells = cells}, node);
  }
  node.cordoned = patch.cordoned.value_or(node.cordoned);
  Patch(patch.labels, &Label::key, node.labels);
  Remove(patch.taints, &Taint::key, node.taints);
  Upsert(
      patch.taints.set, [](const Taint& taint) { return std::tie(taint.key, taint.effect); },
      node.taints);
  Patch(patch.tenants, std::identity(), node.tenants);
  return PatchHardware(patch, used_devices, node);
}

void ApplyPatch(const VmPatch& patch, VmNeeds& needs, std::vector<Label>& labels) {
  Patch(patch.labels, &Label::key, labels);
  std::sort(labels.begin(), labels.end());
  const auto short_name = [](const std::string& group) {
    return std::string(SplitGroupName(group).name);
  };
  Remove(patch.groups, std::identity(), needs.groups);
  Patch(patch.groups, short_name, needs.groups);
  needs.lifetime_s = patch.lifetime_s.value_or(needs.lifetime_s);

  VmSpec& vm = needs.vm;
  Patch(patch.resources, vm.resources);
  Patch(patch.others, &NamedAmount::name, vm.others);
  Patch(patch.required, &LabelExpression::key, vm.required);
  Patch(patch.preferred, [](const Preference& each) { return each.expression.key; }, vm.preferred);
  Patch(patch.tolerations, &Toleration::key, vm.tolerations);
  vm.cells = patch.cells.value_or(vm.cells);
  vm.devices = patch.devices.value_or(vm.devices);
  vm.alternatives = patch.alternatives.value_or(vm.alternatives);
  vm.policy = patch.policy.value_or(vm.policy);
  if (vm.cells == 0 || vm.devices.count == 0) vm.device_locality = DeviceLocality::kAny;
  vm.device_locality = patch.device_locality.value_or(vm.device_locality);
  vm.huge_page_mib = patch.huge_page_mib.value_or(vm.huge_page_mib);
  Patch(patch.pools, &NamedAmount::name, vm.pools);
  // The disks are in one place or the other.
  if (patch.local_disks.value_or(false)) vm.storage_pool.clear();
  vm.storage_pool = patch.storage_pool.value_or(vm.storage_pool);
  vm.local_disks = patch.local_disks.value_or(vm.local_disks && vm.storage_pool.empty());
}

void ApplyPatch(const TenantPatch& patch, TenantQuota& quota) {
  for (size_t i = 0; i < kTenantAmounts.size(); ++i) {
    uint64_t& limit = quota.amounts.*kTenantAmounts[i].value;
    limit = patch.amounts[i].value_or(limit);
  }
  Patch(patch.others, &NamedTotal::name, quota.others);
  std::ranges::sort(quota.others, {}, &NamedTotal::name);
}

void ApplyPatch(const GroupPatch& patch, std::vector<GroupRule>& rules) {
  const auto key = [](const GroupRule& rule) { return std::tie(rule.kind, rule.key); };
  std::erase_if(rules, [&](const GroupRule& rule) {
    return patch.rules.remove_all || std::ranges::contains(patch.rules.remove, key(rule), key);
  });
  Upsert(patch.rules.set, key, rules);
}

}  // namespace blixard::scheduler
