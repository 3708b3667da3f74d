#include "scheduler/state/fleet.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::scheduler {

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

void Fleet::SetCordoned(NodeId node, bool cordoned) {
  CHECK(Contains(node)) << "node " << node;
  Tally(rooms_[RowOf(node)], -1);
  origins_[RowOf(node)].cordoned = cordoned;
  rooms_[RowOf(node)].cordoned = cordoned || is_unavailable(node);
  Tally(rooms_[RowOf(node)], 1);
  NoteChange(RowOf(node));
}

void Fleet::SetUnavailable(NodeId node, bool unavailable) {
  CHECK(Contains(node)) << "node " << node;
  origins_[RowOf(node)].unavailable = unavailable;
  SetCordoned(node, is_cordoned(node));
}

void Fleet::SetCpuFeatures(NodeId node, absl::string_view features) {
  CHECK(Contains(node)) << "node " << node;
  origins_[RowOf(node)].cpu_features = features.empty() ? PooledName() : PooledName(features);
  has_had_cpu_features_ |= !features.empty();
  spec_log_.Add(RowOf(node));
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
  Tally(room, -1);
  room = NodeRoom{.version = room.version};
  origins_[row] = {};
  AssignDefaultPool(row);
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

Demand Fleet::Count(const VmSpec& vm) const {
  Demand demand = {.resources = vm.resources,
                   .cells = static_cast<uint8_t>(vm.cells),
                   .devices = static_cast<uint8_t>(vm.devices.count),
                   .device_share = static_cast<uint16_t>(vm.devices.share),
                   .has_selector = !vm.required.empty() || !vm.alternatives.empty(),
                   .device_locality = vm.device_locality};
  if (!vm.pools.empty() || !vm.storage_pool.empty()) CountPools(vm, demand);
  const auto add_other = [&](absl::string_view name, uint32_t amount) {
    const uint32_t kind = others_.Find(name);
    demand.others[demand.other_count++] = {
        .kind = kind == NameNumbers::kNone ? Demand::kUnknownKind : static_cast<uint16_t>(kind),
        .amount = amount};
  };
  for (const auto& [name, amount] : vm.others) add_other(name, amount);
  if (vm.huge_page_mib > 0) {
    add_other(HugePagesName(vm.huge_page_mib), CountHugePages(vm));
    demand.huge_memory_mib = std::exchange(demand.resources.memory_mib, 1);
  }
  if (vm.devices.models.empty()) demand.device_models = kAnyModel;
  for (const std::string& model : vm.devices.models) {
    const uint32_t number = models_.Find(model);
    if (number != NameNumbers::kNone) demand.device_models |= uint64_t{1} << number;
  }
  return demand;
}

bool Fleet::HasRoom(NodeId node, const Demand& demand) const {
  const Misfit misfit = Check(node, demand);
  if (misfit != Misfit::kDisk || demand.resources.disk_gib > 0) return misfit == Misfit::kNone;
  return CheckParts(parts(RowOf(node)), demand) == Misfit::kNone;
}

uint32_t Fleet::physical(size_t row, size_t dimension) const {
  const auto amount = kDimensions[dimension].amount;
  return origins_[row].capacity.*amount - origins_[row].reserved.*amount;
}

uint32_t Fleet::physical_limit(size_t row, size_t dimension) const {
  const uint32_t amount = physical(row, dimension);
  const bool is_overcommitted = amount > 0 && int64_t{amount} < rooms_[row].promised[dimension];
  return is_overcommitted ? amount : kMaxAmount;
}

Holding Fleet::Reserve(NodeId node, const Demand& demand) {
  CHECK(Contains(node) && HasRoom(node, demand))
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
  if (demand.cells > 0 || holding.cells != 0) ++numa_vms_[row];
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
  if (demand.cells > 0 || holding.cells != 0) --numa_vms_[row];
  if (--room.vms == 0) ends_.Clear(row);
  if (room.parts != 0 && demand.needs_parts()) ReturnParts(parts_[room.parts], demand, holding);
  NoteChange(row);
}

void Fleet::CountDisk(NodeId node, uint32_t gib, int32_t sign) {
  Add(rooms_[RowOf(node)], {.disk_gib = gib}, -sign);
  NoteChange(RowOf(node));
}

absl::Status Fleet::LearnNames(const NodeSpec& node) {
  absl::Status status;
  for (const DeviceSpec& device : node.devices) {
    status.Update(models_.Learn("GPU models", device.model));
  }
  for (const NamedAmount& other : ListOthers(node)) {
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

void Fleet::Add(NodeRoom& room, const Resources& resources, int32_t sign) {
  const auto add = [&](size_t i, uint32_t amount) {
    const int64_t after = int64_t{room.free[i]} + sign * int64_t{amount};
    CHECK(after > NodeRoom::kNobody && after <= room.promised[i])
        << kDimensions[i].name << " left would be " << after;
    room.free[i] = static_cast<int32_t>(after);
  };
  Tally(room, -1);
  add(0, resources.vcpu_milli);
  add(1, resources.memory_mib);
  add(2, resources.disk_gib);
  Tally(room, 1);
}

void Fleet::Tally(const NodeRoom& room, int64_t sign) {
  if (room.cordoned && origins_[static_cast<size_t>(&room - rooms_.data())].cordoned) return;
  for (size_t i = 0; i < free_.size(); ++i) {
    allocatable_[i] += sign * room.promised[i];
    if (!room.cordoned) free_[i] += sign * std::max(room.free[i], 0);
  }
}

void Fleet::SetFailoverReserve(uint32_t percent) {
  CHECK_LE(percent, kMaxFailoverReservePercent);
  reserve_percent_ = percent;
}

void Fleet::NoteChange(size_t row) {
  ++rooms_[row].version;
  log_.Add(row);
}

}  // namespace blixard::scheduler
