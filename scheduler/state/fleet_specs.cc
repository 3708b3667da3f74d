// The members of Fleet that convert between a NodeSpec and the stored form of a node.

#include <glog/logging.h>

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/state/cell_locality.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {
namespace {

std::array<int32_t, 3> AllocatableOf(const NodeSpec& node) {
  const Resources usable = node.capacity - node.reserved;
  const uint32_t disk =
      node.disk_unknown ? kMaxAmount : Promised(usable.disk_gib, node.overcommit.disk);
  return {static_cast<int32_t>(Promised(usable.vcpu_milli, node.overcommit.vcpu)),
          static_cast<int32_t>(Promised(usable.memory_mib, node.overcommit.memory)),
          static_cast<int32_t>(disk)};
}

CellSpec AllocatableOf(const NodeParts::Cell& cell, const Overcommit& overcommit) {
  return {.vcpu_milli = Promised(cell.physical().vcpu_milli, overcommit.vcpu),
          .memory_mib = Promised(cell.physical().memory_mib, overcommit.memory)};
}

Profile ProfileOf(const NodeSpec& node) {
  return {.labels = node.labels, .taints = node.taints, .tenants = node.tenants};
}

bool HasParts(const NodeParts& parts) {
  return parts.cell_count + parts.device_count + parts.other_count > 0;
}

uint32_t Used(int64_t allocatable, int32_t free) {
  return static_cast<uint32_t>(allocatable - free);
}

bool KeepsDevice(const NodeParts& before, size_t i, const NodeParts& after) {
  return i < after.device_count && after.devices[i].model == before.devices[i].model;
}

bool KeepsOther(const NodeParts& before, size_t i, const NodeParts& after) {
  return std::any_of(after.others.begin(), after.others.begin() + after.other_count,
                     [&](const auto& other) { return other.kind == before.others[i].kind; });
}

// How a VM's amount is split over its cells depends on which of them have the resource.
bool KeepsCellsOfOther(const NodeParts& before, size_t i, const NodeParts& after) {
  return CellsWithResource(before, before.others[i].kind) ==
         CellsWithResource(after, before.others[i].kind);
}

// Books `usage` on the unused `parts` of `node`.
void CarryOver(const NodeUsage& usage, const NodeSpec& node, NodeParts& parts) {
  const auto take = [](int32_t& free, int64_t used) { free = static_cast<int32_t>(free - used); };
  for (size_t i = 0; i < usage.cells.size(); ++i) {
    take(parts.cells[i].free_vcpu_milli, usage.cells[i].used.vcpu_milli);
    take(parts.cells[i].free_memory_mib, usage.cells[i].used.memory_mib);
  }
  for (size_t i = 0; i < usage.devices.size(); ++i) {
    take(parts.devices[i].free, usage.devices[i].used);
  }
  const std::vector<NamedAmount> others = ListOthers(node);
  for (size_t i = 0; i < others.size(); ++i) {
    const auto old = std::ranges::find(usage.others, others[i].name, &NodeUsage::Other::name);
    if (old == usage.others.end()) continue;
    take(parts.others[i].free, old->used);
    for (size_t cell = 0; i >= node.others.size() && cell < old->used_by_cell.size(); ++cell) {
      take(parts.cell_resources[i - node.others.size()].free[cell], old->used_by_cell[cell]);
    }
  }
}

}  // namespace

absl::Status Fleet::UpdateNode(const NodeSpec& node) {
  return Update(node, UpdateRules::kKeepAllParts);
}

absl::Status Fleet::ReconfigureNode(NodeSpec node) {
  if (const NodeId id = Find(node.name); id != kNoNode && node.cells == spec(id).cells) {
    node.cells = ScaleCells(std::move(node.cells), node.capacity);
  }
  return Update(node, UpdateRules::kKeepUsedParts);
}

absl::Status Fleet::Update(const NodeSpec& node, UpdateRules rules) {
  if (absl::Status status = ValidateNode(node); !status.ok()) return status;
  const NodeId id = Find(node.name);
  if (id == kNoNode) return absl::NotFoundError(absl::StrCat("node \"", node.name, "\" not found"));
  const size_t row = RowOf(id);
  if (absl::Status status = LearnNames(node); !status.ok()) return status;
  NodeParts after = MakeParts(node);
  if (rooms_[row].vms > 0) {
    absl::Status status = rules == UpdateRules::kKeepAllParts ? CheckKeepsAllParts(row, after)
                                                              : CheckKeepsUsedParts(row, after);
    if (!status.ok()) {
      DropUnusedNames();
      return status;
    }
    CarryOver(ComputeUsage(id), node, after);
  }
  profiles_.Release(std::exchange(rooms_[row].profile, profiles_.Hold(ProfileOf(node))));
  SetParts(row, after);
  Describe(row, node);
  return absl::OkStatus();
}

// Replicas replay entries of feature level 1 with this check, so it must not change.
absl::Status Fleet::CheckKeepsAllParts(size_t row, const NodeParts& after) const {
  const NodeParts& before = parts(row);
  bool keeps = before.cell_count == after.cell_count && before.device_count == after.device_count;
  for (size_t i = 0; i < before.device_count; ++i) keeps &= KeepsDevice(before, i, after);
  for (size_t i = 0; i < before.other_count; ++i) {
    keeps &= KeepsOther(before, i, after) && KeepsCellsOfOther(before, i, after);
  }
  if (keeps) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "cannot change the NUMA cell count or GPUs of node \"", name(IdOfRow(row)),
      "\", or remove its extended resources, while it hosts ", rooms_[row].vms, " VMs"));
}

absl::Status Fleet::CheckKeepsUsedParts(size_t row, const NodeParts& after) const {
  const NodeParts& before = parts(row);
  const NodeUsage usage = ComputeUsage(IdOfRow(row));
  const auto refuse = [&](absl::string_view change, absl::string_view reason) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot ", change, " of node \"", name(IdOfRow(row)), "\" while ", reason));
  };
  if (before.cell_count != after.cell_count && numa_vms_[row] > 0) {
    return refuse("change the NUMA cell count", "it hosts VMs that are bound to cells");
  }
  for (size_t i = 0; i < before.device_count; ++i) {
    if (usage.devices[i].used == 0 || KeepsDevice(before, i, after)) continue;
    return refuse(absl::StrCat("remove or replace GPU ", i, " (", usage.devices[i].model, ")"),
                  "a VM uses it; to take a GPU out of service, mark it as failed");
  }
  for (size_t i = 0; i < before.other_count; ++i) {
    const bool stays = KeepsOther(before, i, after);
    if (usage.others[i].used == 0 || (stays && KeepsCellsOfOther(before, i, after))) continue;
    return refuse(absl::StrCat(stays ? "change which NUMA cells have" : "remove",
                               " the resource \"", usage.others[i].name, "\""),
                  "a VM uses it");
  }
  return absl::OkStatus();
}

NodeUsage Fleet::ComputeUsage(NodeId node) const {
  NodeUsage usage = {.used = view(node).used};
  const size_t row = RowOf(node);
  const Origin& origin = origins_[row];
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    usage.allocatable.*kDimensions[i].amount = static_cast<uint32_t>(rooms_[row].promised[i]);
  }
  if (origin.disk_unknown) usage.allocatable.disk_gib = 0;
  const NodeParts& has = parts(row);
  for (size_t i = 0; i < has.cell_count; ++i) {
    const CellSpec all = AllocatableOf(has.cells[i], origin.overcommit);
    usage.cells.push_back({.allocatable = all,
                           .used = {Used(all.vcpu_milli, has.cells[i].free_vcpu_milli),
                                    Used(all.memory_mib, has.cells[i].free_memory_mib)}});
  }
  for (size_t i = 0; i < has.device_count; ++i) {
    const bool failed = (origin.failed_devices >> i & 1) != 0;
    usage.devices.push_back({.model = std::string(models_.name(has.devices[i].model)),
                             .used = Used(failed ? 0 : kWholeDevice, has.devices[i].free),
                             .failed = failed});
    if (has.device_cells[i] != 0) usage.devices.back().cell = std::countr_zero(has.device_cells[i]);
  }
  for (size_t i = 0; i < has.other_count; ++i) {
    const NodeParts::Other& other = has.others[i];
    usage.others.push_back({.name = std::string(others_.name(other.kind)),
                            .allocatable = static_cast<uint32_t>(other.promised),
                            .used = Used(other.promised, other.free)});
    const NodeParts::CellResource* split = FindCellResource(has, other.kind);
    for (size_t cell = 0; split != nullptr && cell < has.cell_count; ++cell) {
      usage.others.back().used_by_cell.push_back(Used(split->promised[cell], split->free[cell]));
    }
  }
  return usage;
}

void Fleet::PutNode(size_t row, const NodeSpec& node, RegistrationId registration) {
  if (row >= rooms_.size()) {
    rooms_.resize(row + 1);
    origins_.resize(row + 1);
    ends_.Resize(row + 1);
    numa_vms_.resize(row + 1);
  }
  by_name_.Insert({.hash = HashName(node.name), .position = static_cast<uint32_t>(row)});
  rooms_[row] = {.registration = registration, .free = {}, .version = rooms_[row].version};
  rooms_[row].profile = profiles_.Hold(ProfileOf(node));
  SetParts(row, MakeParts(node));
  Describe(row, node);
}

NodeSpec Fleet::spec(NodeId node) const {
  CHECK(Contains(node)) << "node " << node;
  const size_t row = RowOf(node);
  const Origin& origin = origins_[row];
  Profile profile = attributes(row).Copy();
  NodeSpec spec = {.name = std::string(origin.name.view()),
                   .capacity = origin.capacity,
                   .overcommit = origin.overcommit,
                   .labels = std::move(profile.labels),
                   .taints = std::move(profile.taints),
                   .cordoned = origin.cordoned,
                   .reserved = origin.reserved,
                   .failed_devices = origin.failed_devices,
                   .disk_unknown = origin.disk_unknown,
                   .tenants = std::move(profile.tenants)};
  const NodeParts& has = parts(row);
  for (size_t i = 0; i < has.other_count; ++i) {
    std::string name(others_.name(has.others[i].kind));
    if (const NodeParts::CellResource* split = FindCellResource(has, has.others[i].kind)) {
      spec.cell_resources.push_back(
          {std::move(name), {split->promised.begin(), split->promised.begin() + has.cell_count}});
    } else {
      spec.others.push_back({std::move(name), static_cast<uint32_t>(has.others[i].promised)});
    }
  }
  for (size_t i = 0; i < has.cell_count; ++i) {
    spec.cells.push_back(has.cells[i].capacity);
  }
  for (size_t i = 0; i < has.device_count; ++i) {
    if (has.device_cells[i] != 0)
      spec.device_cells.push_back(std::countr_zero(has.device_cells[i]));
    const std::string model(models_.name(has.devices[i].model));
    if (!spec.devices.empty() && spec.devices.back().model == model) {
      ++spec.devices.back().count;
    } else {
      spec.devices.push_back({.model = model, .count = 1});
    }
  }
  return spec;
}

NodeParts Fleet::MakeParts(const NodeSpec& node) const {
  NodeParts parts;
  for (const NamedAmount& other : ListOthers(node)) {
    const int32_t amount = static_cast<int32_t>(other.amount);
    parts.others[parts.other_count++] = {
        .kind = others_.Find(other.name), .promised = amount, .free = amount};
  }
  for (const auto& [name, amounts] : node.cell_resources) {
    NodeParts::CellResource& split = parts.cell_resources[parts.cell_resource_count++];
    split.kind = others_.Find(name);
    std::ranges::copy(amounts, split.promised.begin());
    split.free = split.promised;
  }
  for (size_t i = 0; i < node.device_cells.size(); ++i)
    parts.device_cells[i] = 1 << node.device_cells[i];
  for (const CellSpec& reserved : ScaleCells(node.cells, node.reserved)) {
    NodeParts::Cell& cell = parts.cells[parts.cell_count];
    cell.capacity = node.cells[parts.cell_count++];
    cell.reserved = reserved;
    const CellSpec allocatable = AllocatableOf(cell, node.overcommit);
    cell.free_vcpu_milli = static_cast<int32_t>(allocatable.vcpu_milli);
    cell.free_memory_mib = static_cast<int32_t>(allocatable.memory_mib);
  }
  for (const DeviceSpec& device : node.devices) {
    const uint32_t model = models_.Find(device.model);
    for (uint32_t i = 0; i < device.count; ++i) {
      const bool failed = (node.failed_devices >> parts.device_count & 1) != 0;
      parts.devices[parts.device_count++] = {.model = model,
                                             .free = failed ? 0 : int32_t{kWholeDevice}};
    }
  }
  return parts;
}

// Amounts and texts; what VMs have of the node stays theirs.
void Fleet::Describe(size_t row, const NodeSpec& node) {
  NodeRoom& room = rooms_[row];
  Tally(room, -1);
  const std::array<int32_t, 3> promised = AllocatableOf(node);
  for (size_t i = 0; i < promised.size(); ++i) {
    room.free[i] += promised[i] - room.promised[i];
    room.per_unit[i] = promised[i] == 0 ? 0.0F : 1.0F / static_cast<float>(promised[i]);
  }
  room.promised = promised;
  if (node.disk_unknown) room.per_unit[2] = 0;  // keeps the disk out of the scores
  const bool unavailable = origins_[row].unavailable;
  room.cordoned = node.cordoned || unavailable;
  origins_[row] = {.name = InlineName(node.name),
                   .capacity = node.capacity,
                   .overcommit = node.overcommit,
                   .reserved = node.reserved,
                   .failed_devices = node.failed_devices,
                   .disk_unknown = node.disk_unknown,
                   .cordoned = node.cordoned,
                   .unavailable = unavailable,
                   .cpu_features = std::move(origins_[row].cpu_features)};
  Tally(room, 1);
  AssignDefaultPool(row);
  for (size_t i = 0; i < least_limits_.size(); ++i) {
    least_limits_[i] = std::min(least_limits_[i], physical_limit(row, i));
  }
  spec_log_.Add(row);
  NoteChange(row);
}

void Fleet::SetParts(size_t row, const NodeParts& parts) {
  uint32_t& slot = rooms_[row].parts;
  if (!HasParts(parts) && slot == 0) return;
  cell_resource_nodes_ += parts.cell_resource_count > 0;
  cell_resource_nodes_ -= parts_[slot].cell_resource_count > 0;
  CountNames(parts, true);
  CountNames(parts_[slot], false);
  DropUnusedNames();
  if (!HasParts(parts)) {
    part_slots_.Release(std::exchange(slot, 0) - 1);
    return;
  }
  if (slot == 0) slot = part_slots_.TakeLowest() + 1;
  if (slot >= parts_.size()) parts_.resize(slot + 1);
  parts_[slot] = parts;
}

}  // namespace blixard::scheduler
