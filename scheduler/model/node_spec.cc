#include "scheduler/model/node_spec.h"

#include "absl/strings/str_cat.h"
#include "scheduler/model/names.h"

namespace blixard::scheduler {
namespace {

absl::Status CheckOvercommit(absl::string_view field, uint32_t amount, uint32_t ratio) {
  if (ratio < kMinOvercommit || ratio > kMaxOvercommit) {
    return absl::InvalidArgumentError(absl::StrCat("overcommit.", field, ": want ", kMinOvercommit,
                                                   " to ", kMaxOvercommit, " thousandths, got ",
                                                   ratio));
  }
  const uint64_t promised = uint64_t{amount} * ratio / 1000;
  if (promised <= kMaxAmount && (promised > 0 || amount == 0)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("overcommit.", field, ": want an allocatable amount of 1 to ", kMaxAmount,
                   ", got ", promised, " from a capacity of ", amount));
}

absl::Status CheckCells(const NodeSpec& node) {
  if (node.cells.empty()) return absl::OkStatus();
  if (node.cells.size() > kMaxCells) {
    return absl::InvalidArgumentError(
        absl::StrCat("cells: want at most ", kMaxCells, ", got ", node.cells.size()));
  }
  uint64_t vcpu_milli = 0;
  uint64_t memory_mib = 0;
  for (const CellSpec& cell : node.cells) {
    vcpu_milli += cell.vcpu_milli;
    memory_mib += cell.memory_mib;
  }
  if (vcpu_milli == node.capacity.vcpu_milli && memory_mib == node.capacity.memory_mib) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(absl::StrCat("cells: the NUMA cells must add up to the node's ",
                                                 node.capacity.vcpu_milli, " vcpu_milli and ",
                                                 node.capacity.memory_mib, " memory_mib, got ",
                                                 vcpu_milli, " and ", memory_mib));
}

absl::Status CheckDevices(const NodeSpec& node) {
  uint64_t count = 0;
  for (size_t i = 0; i < node.devices.size(); ++i) {
    if (!IsValidName(node.devices[i].model)) {
      return ValidateName(
          {.field = absl::StrCat("devices[", i, "].model"), .value = node.devices[i].model});
    }
    if (node.devices[i].count == 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("devices[", i, "].count: want 1 or more, got 0"));
    }
    count += node.devices[i].count;
  }
  if (count <= kMaxDevices) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("devices: want at most ", kMaxDevices, ", got ", count));
}

}  // namespace

absl::Status ValidateOthers(absl::string_view field, const std::vector<NamedAmount>& others) {
  if (others.size() > kMaxOthers) {
    return absl::InvalidArgumentError(
        absl::StrCat(field, ": want at most ", kMaxOthers, ", got ", others.size()));
  }
  for (size_t i = 0; i < others.size(); ++i) {
    if (!IsValidName(others[i].name)) {
      return ValidateName(
          {.field = absl::StrCat(field, "[", i, "].name"), .value = others[i].name});
    }
    if (others[i].amount == 0 || others[i].amount > kMaxAmount) {
      return absl::InvalidArgumentError(absl::StrCat(field, "[", i, "].amount: want 1 to ",
                                                     kMaxAmount, ", got ", others[i].amount));
    }
    for (size_t before = 0; before < i; ++before) {
      if (others[before].name != others[i].name) continue;
      return absl::InvalidArgumentError(
          absl::StrCat(field, "[", i, "].name: duplicate resource \"", others[i].name, "\""));
    }
  }
  return absl::OkStatus();
}

absl::Status ValidateNode(const NodeSpec& node) {
  absl::Status status = ValidateName({.field = "name", .value = node.name});
  status.Update(ValidateResources("capacity", node.capacity));
  status.Update(CheckOvercommit("vcpu", node.capacity.vcpu_milli, node.overcommit.vcpu));
  status.Update(CheckOvercommit("memory", node.capacity.memory_mib, node.overcommit.memory));
  status.Update(CheckOvercommit("disk", node.capacity.disk_gib, node.overcommit.disk));
  status.Update(ValidateOthers("others", node.others));
  status.Update(CheckCells(node));
  status.Update(CheckDevices(node));
  status.Update(ValidateLabels("labels", node.labels));
  status.Update(ValidateTaints("taints", node.taints));
  return status;
}

}  // namespace blixard::scheduler
