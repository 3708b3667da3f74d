#include "scheduler/state/fleet.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::scheduler {
namespace {

std::array<int32_t, 3> PromisedBy(const NodeSpec& node) {
  const Resources& capacity = node.capacity;
  return {static_cast<int32_t>(Promised(capacity.vcpu_milli, node.overcommit.vcpu)),
          static_cast<int32_t>(Promised(capacity.memory_mib, node.overcommit.memory)),
          static_cast<int32_t>(Promised(capacity.disk_gib, node.overcommit.disk))};
}

bool HasParts(const NodeParts& parts) {
  return parts.cell_count + parts.device_count + parts.other_count > 0;
}

CellSpec PromisedBy(const CellSpec& cell, const Overcommit& overcommit) {
  return {.vcpu_milli = Promised(cell.vcpu_milli, overcommit.vcpu),
          .memory_mib = Promised(cell.memory_mib, overcommit.memory)};
}

// Makes `after`, of which nothing is used, be used as `before` is. False: VMs could lose what they
// have.
bool CarryOver(const NodeParts& before, const Overcommit& was, NodeParts& after) {
  if (before.cell_count != after.cell_count || before.device_count != after.device_count) {
    return false;
  }
  for (size_t i = 0; i < before.cell_count; ++i) {
    const CellSpec promised = PromisedBy(before.cells[i].capacity, was);
    after.cells[i].free_vcpu_milli +=
        before.cells[i].free_vcpu_milli - static_cast<int32_t>(promised.vcpu_milli);
    after.cells[i].free_memory_mib +=
        before.cells[i].free_memory_mib - static_cast<int32_t>(promised.memory_mib);
  }
  for (size_t i = 0; i < before.device_count; ++i) {
    if (before.devices[i].model != after.devices[i].model) return false;
    after.devices[i].free = before.devices[i].free;
  }
  for (size_t i = 0; i < before.other_count; ++i) {
    const NodeParts::Other& old = before.others[i];
    const auto end = after.others.begin() + after.other_count;
    const auto same = std::find_if(after.others.begin(), end,
                                   [&](const auto& other) { return other.kind == old.kind; });
    if (same == end) return false;
    same->free += old.free - old.promised;
  }
  return true;
}

}  // namespace

absl::StatusOr<NodeId> Fleet::AddNode(const NodeSpec& node) {
  if (absl::Status status = ValidateNode(node); !status.ok()) return status;
  if (Find(node.name) != kNoNode) {
    return absl::AlreadyExistsError(absl::StrCat("node \"", node.name, "\" already exists"));
  }
  if (size() >= kMaxNodes) {
    return absl::ResourceExhaustedError(
        absl::StrCat("cannot add a node: the limit of ", kMaxNodes, " nodes is reached"));
  }
  if (absl::Status status = LearnNames(node); !status.ok()) return status;
  last_registration_ = RegistrationId{static_cast<uint64_t>(last_registration_) + 1};
  const size_t row = rows_.TakeLowest();
  PutNode(row, node, last_registration_);
  return IdOfRow(row);
}

absl::Status Fleet::RestoreNode(const NodeSpec& node, const Place& place) {
  if (absl::Status status = ValidateNode(node); !status.ok()) return status;
  if (absl::Status status = LearnNames(node); !status.ok()) return status;
  CHECK(place.id != kNoNode && Find(node.name) == kNoNode) << "node " << node.name;
  rows_.Take(static_cast<uint32_t>(RowOf(place.id)));
  PutNode(RowOf(place.id), node, place.registration);
  return absl::OkStatus();
}

void Fleet::RestoreLastRegistration(RegistrationId last) {
  for (const NodeRoom& room : rooms_) CHECK(!room.is_node() || room.registration <= last);
  last_registration_ = last;
}

void Fleet::PutNode(size_t row, const NodeSpec& node, RegistrationId registration) {
  if (row >= rooms_.size()) {
    rooms_.resize(row + 1);
    origins_.resize(row + 1);
    busy_until_.resize(row + 1);
  }
  by_name_.Insert({.hash = HashName(node.name), .position = static_cast<uint32_t>(row)});
  rooms_[row] = {.registration = registration, .free = {}, .version = rooms_[row].version};
  rooms_[row].profile = profiles_.Hold({.labels = node.labels, .taints = node.taints});
  SetParts(row, MakeParts(node));
  Describe(row, node);
}

absl::Status Fleet::UpdateNode(const NodeSpec& node) {
  if (absl::Status status = ValidateNode(node); !status.ok()) return status;
  const NodeId id = Find(node.name);
  if (id == kNoNode) return absl::NotFoundError(absl::StrCat("node \"", node.name, "\" not found"));
  const size_t row = RowOf(id);
  if (absl::Status status = LearnNames(node); !status.ok()) return status;
  NodeParts after = MakeParts(node);
  if (rooms_[row].vms > 0 && !CarryOver(parts(row), origins_[row].overcommit, after)) {
    DropUnusedNames();
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot change the NUMA cell count or GPUs of node \"", node.name,
        "\", or remove its extended resources, while it hosts ", rooms_[row].vms, " VMs"));
  }
  const uint32_t profile = profiles_.Hold({.labels = node.labels, .taints = node.taints});
  profiles_.Release(std::exchange(rooms_[row].profile, profile));
  SetParts(row, after);
  Describe(row, node);
  return absl::OkStatus();
}

void Fleet::SetCordoned(NodeId node, bool cordoned) {
  CHECK(Contains(node)) << "node " << node;
  rooms_[RowOf(node)].cordoned = cordoned;
  NoteChange(RowOf(node));
}

absl::Status Fleet::RemoveNode(NodeId node) {
  if (!Contains(node)) {
    return absl::NotFoundError(absl::StrCat("node ID ", static_cast<uint32_t>(node), " not found"));
  }
  const size_t row = RowOf(node);
  NodeRoom& room = rooms_[row];
  if (room.vms > 0) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot remove node \"", name(node), "\" while it hosts ", room.vms, " VMs"));
  }
  by_name_.Erase({.hash = HashName(name(node)), .position = static_cast<uint32_t>(row)});
  profiles_.Release(room.profile);
  SetParts(row, NodeParts{});
  room = NodeRoom{.version = room.version};
  rows_.Release(static_cast<uint32_t>(row));
  spec_log_.Add(row);
  NoteChange(row);
  return absl::OkStatus();
}

NodeId Fleet::Find(absl::string_view name) const {
  const uint32_t row = by_name_.Find(
      HashName(name), [&](uint32_t candidate) { return origins_[candidate].name.view() == name; });
  return row == PositionIndex::kNotFound ? kNoNode : IdOfRow(row);
}

const Profile& Fleet::profile(size_t row) const {
  static const Profile& none = *new Profile;
  return rooms_[row].is_node() ? profiles_.at(rooms_[row].profile) : none;
}

NodeView Fleet::view(NodeId node) const {
  CHECK(Contains(node)) << "node " << node;
  const size_t row = RowOf(node);
  const NodeRoom& room = rooms_[row];
  NodeView view = {.id = node,
                   .registration = room.registration,
                   .name = origins_[row].name.view(),
                   .capacity = origins_[row].capacity,
                   .vm_count = room.vms};
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    view.used.*kDimensions[i].amount =
        static_cast<uint32_t>(int64_t{room.promised[i]} - room.free[i]);
  }
  return view;
}

NodeId Fleet::FirstNodeAtOrAfter(NodeId node) const {
  const uint32_t row = rows_.NextTaken(node == kNoNode ? 0 : static_cast<uint32_t>(RowOf(node)));
  return row == SlotSet::kMaxSlots ? kNoNode : IdOfRow(row);
}

NodeSpec Fleet::spec(NodeId node) const {
  CHECK(Contains(node)) << "node " << node;
  const size_t row = RowOf(node);
  const Origin& origin = origins_[row];
  const Profile& profile = profiles_.at(rooms_[row].profile);
  NodeSpec spec = {.name = std::string(origin.name.view()),
                   .capacity = origin.capacity,
                   .overcommit = origin.overcommit,
                   .labels = profile.labels,
                   .taints = profile.taints,
                   .cordoned = rooms_[row].cordoned};
  const NodeParts& has = parts(row);
  for (size_t i = 0; i < has.other_count; ++i) {
    spec.others.push_back({.name = std::string(others_.name(has.others[i].kind)),
                           .amount = static_cast<uint32_t>(has.others[i].promised)});
  }
  for (size_t i = 0; i < has.cell_count; ++i) {
    spec.cells.push_back(has.cells[i].capacity);
  }
  for (size_t i = 0; i < has.device_count; ++i) {
    const std::string model(models_.name(has.devices[i].model));
    if (!spec.devices.empty() && spec.devices.back().model == model) {
      ++spec.devices.back().count;
    } else {
      spec.devices.push_back({.model = model, .count = 1});
    }
  }
  return spec;
}

Demand Fleet::Count(const VmSpec& vm) const {
  Demand demand = {.resources = vm.resources,
                   .other_count = static_cast<uint8_t>(vm.others.size()),
                   .cells = static_cast<uint8_t>(vm.cells),
                   .devices = static_cast<uint8_t>(vm.devices.count),
                   .device_share = static_cast<uint16_t>(vm.devices.share)};
  for (size_t i = 0; i < vm.others.size(); ++i) {
    const uint32_t kind = others_.Find(vm.others[i].name);
    demand.others[i] = {
        .kind = kind == NameNumbers::kNone ? Demand::kUnknownKind : static_cast<uint16_t>(kind),
        .amount = vm.others[i].amount};
  }
  if (vm.devices.models.empty()) demand.device_models = kAnyModel;
  for (const std::string& model : vm.devices.models) {
    const uint32_t number = models_.Find(model);
    if (number != NameNumbers::kNone) demand.device_models |= uint64_t{1} << number;
  }
  return demand;
}

Holding Fleet::Reserve(NodeId node, const Demand& demand) {
  CHECK(Contains(node) && Check(node, demand) == Misfit::kNone)
      << "node " << node << " has no room for " << demand.resources;
  return Take(node, demand);
}

bool Fleet::CanAdopt(NodeId node, const Demand& demand) const {
  const NodeRoom& room = rooms_[RowOf(node)];
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const int64_t used = int64_t{room.promised[i]} - room.free[i];
    if (used + demand.resources.*kDimensions[i].amount > kMaxAmount) return false;
  }
  return CanHold(parts(RowOf(node)), demand);
}

Holding Fleet::Adopt(NodeId node, const Demand& demand) {
  CHECK(Contains(node)) << "node " << node;
  return Take(node, demand);
}

void Fleet::Restore(const Demand& demand, const Holding& holding) {
  CHECK(Contains(holding.node)) << "node " << holding.node;
  TakeJust(demand, holding);
}

inline Holding Fleet::Take(NodeId node, const Demand& demand) {
  Holding holding;
  if (demand.needs_parts()) holding = PickParts(parts(RowOf(node)), demand);
  holding.node = node;
  TakeJust(demand, holding);
  return holding;
}

inline void Fleet::TakeJust(const Demand& demand, const Holding& holding) {
  const size_t row = RowOf(holding.node);
  NodeRoom& room = rooms_[row];
  Add(room, demand.resources, -1);
  ++room.vms;
  if (room.parts != 0 && demand.needs_parts()) TakeParts(parts_[room.parts], demand, holding);
  NoteChange(row);
}

bool Fleet::CanRestore(const Demand& demand, const Holding& holding) const {
  return Contains(holding.node) && CanAdopt(holding.node, demand) &&
         CanHave(parts(RowOf(holding.node)), demand, holding);
}

void Fleet::Release(const Demand& demand, const Holding& holding) {
  CHECK(Contains(holding.node)) << "node " << holding.node;
  const size_t row = RowOf(holding.node);
  NodeRoom& room = rooms_[row];
  CHECK_GT(room.vms, 0u) << "node " << holding.node << " has no VM";
  Add(room, demand.resources, 1);
  if (--room.vms == 0) busy_until_[row] = 0;
  if (room.parts != 0 && demand.needs_parts()) ReturnParts(parts_[room.parts], demand, holding);
  NoteChange(row);
}

absl::Status Fleet::LearnNames(const NodeSpec& node) {
  absl::Status status;
  for (const DeviceSpec& device : node.devices) {
    status.Update(models_.Learn("GPU models", device.model));
  }
  for (const NamedAmount& other : node.others) {
    status.Update(others_.Learn("extended resources", other.name));
  }
  if (!status.ok()) DropUnusedNames();
  return status;
}

void Fleet::DropUnusedNames() {
  models_.DropUnused();
  others_.DropUnused();
}

void Fleet::CountNames(const NodeParts& parts, bool in_use) {
  const auto count = [in_use](NameNumbers& names, uint32_t number) {
    in_use ? names.Use(number) : names.Release(number);
  };
  for (size_t i = 0; i < parts.device_count; ++i) count(models_, parts.devices[i].model);
  for (size_t i = 0; i < parts.other_count; ++i) count(others_, parts.others[i].kind);
}

NodeParts Fleet::MakeParts(const NodeSpec& node) const {
  NodeParts parts;
  for (const NamedAmount& other : node.others) {
    const int32_t amount = static_cast<int32_t>(other.amount);
    parts.others[parts.other_count++] = {
        .kind = others_.Find(other.name), .promised = amount, .free = amount};
  }
  for (const CellSpec& cell : node.cells) {
    const CellSpec promised = PromisedBy(cell, node.overcommit);
    parts.cells[parts.cell_count++] = {
        .capacity = cell,
        .free_vcpu_milli = static_cast<int32_t>(promised.vcpu_milli),
        .free_memory_mib = static_cast<int32_t>(promised.memory_mib)};
  }
  for (const DeviceSpec& device : node.devices) {
    const uint32_t model = models_.Find(device.model);
    for (uint32_t i = 0; i < device.count; ++i) {
      parts.devices[parts.device_count++] = {.model = model, .free = kWholeDevice};
    }
  }
  return parts;
}

// Amounts and texts; what VMs have of the node stays theirs.
void Fleet::Describe(size_t row, const NodeSpec& node) {
  NodeRoom& room = rooms_[row];
  const std::array<int32_t, 3> promised = PromisedBy(node);
  for (size_t i = 0; i < promised.size(); ++i) {
    room.free[i] += promised[i] - room.promised[i];
    room.per_unit[i] = promised[i] == 0 ? 0.0F : 1.0F / static_cast<float>(promised[i]);
  }
  room.promised = promised;
  room.cordoned = node.cordoned;
  origins_[row] = {
      .name = InlineName(node.name), .capacity = node.capacity, .overcommit = node.overcommit};
  spec_log_.Add(row);
  NoteChange(row);
}

void Fleet::SetParts(size_t row, const NodeParts& parts) {
  uint32_t& slot = rooms_[row].parts;
  if (!HasParts(parts) && slot == 0) return;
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

void Fleet::Add(NodeRoom& room, const Resources& resources, int32_t sign) {
  const auto add = [&](size_t i, uint32_t amount) {
    const int64_t after = int64_t{room.free[i]} + sign * int64_t{amount};
    CHECK(after > NodeRoom::kNobody && after <= room.promised[i])
        << kDimensions[i].name << " left would be " << after;
    room.free[i] = static_cast<int32_t>(after);
  };
  add(0, resources.vcpu_milli);
  add(1, resources.memory_mib);
  add(2, resources.disk_gib);
}

void Fleet::NoteChange(size_t row) {
  ++rooms_[row].version;
  log_.Add(row);
}

}  // namespace blixard::scheduler
