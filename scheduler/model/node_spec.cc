#include "scheduler/model/node_spec.h"

#include <algorithm>
#include <bit>
#include <numeric>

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
  if (count > kMaxDevices) {
    return absl::InvalidArgumentError(
        absl::StrCat("devices: want at most ", kMaxDevices, ", got ", count));
  }
  if (node.failed_devices >> count == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("cannot mark GPU ", std::bit_width(uint32_t{node.failed_devices}) - 1,
                   " as failed: the node has ", count, " GPUs, numbered from 0"));
}

absl::Status CheckDeviceCells(const NodeSpec& node) {
  if (node.device_cells.empty()) return absl::OkStatus();
  uint64_t devices = 0;
  for (const DeviceSpec& each : node.devices) devices += each.count;
  if (node.device_cells.size() != devices) {
    return absl::InvalidArgumentError(absl::StrCat("gpu_cells: want one cell for each of the ",
                                                   devices, " GPUs, got ",
                                                   node.device_cells.size()));
  }
  const uint32_t highest = std::ranges::max(node.device_cells);
  if (highest < node.cells.size()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat("gpu_cells: there is no cell ", highest,
                                                 "; the node has ", node.cells.size(),
                                                 " NUMA cells, numbered from 0"));
}

absl::Status CheckCellResources(const NodeSpec& node) {
  if (node.cell_resources.empty()) return absl::OkStatus();
  if (node.cell_resources.size() > kMaxCellResources) {
    return absl::InvalidArgumentError(absl::StrCat(
        "cell_resources: want at most ", kMaxCellResources, ", got ", node.cell_resources.size()));
  }
  for (const auto& [name, amounts] : node.cell_resources) {
    if (!IsValidResourceName(name)) return ValidateResourceName("cell_resources.name", name);
    if (amounts.size() != node.cells.size()) {
      return absl::InvalidArgumentError(
          absl::StrCat("cell resource \"", name, "\": want one amount for each of the ",
                       node.cells.size(), " NUMA cells, got ", amounts.size()));
    }
    const uint64_t total = std::accumulate(amounts.begin(), amounts.end(), uint64_t{0});
    if (total > 0 && total <= kMaxAmount) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "cell resource \"", name, "\": want a total of 1 to ", kMaxAmount, ", got ", total));
  }
  return ValidateOthers("node-wide and cell resources", ListOthers(node));
}

absl::Status CheckAllocatable(const NodeSpec& node) {
  if (node.disk_unknown && node.capacity.disk_gib > 0) {
    return absl::InvalidArgumentError(absl::StrCat(
        "capacity.disk_gib: want 0 if the disk size is unknown, got ", node.capacity.disk_gib));
  }
  for (const Dimension& dimension : kDimensions) {
    const uint32_t capacity = node.capacity.*dimension.amount;
    const uint32_t reserved = node.reserved.*dimension.amount;
    if (reserved == 0 || reserved < capacity) continue;
    return absl::InvalidArgumentError(absl::StrCat("reserved.", dimension.name,
                                                   ": want less than the capacity of ", capacity,
                                                   ", got ", reserved));
  }
  const Resources usable = node.capacity - node.reserved;
  absl::Status status = CheckOvercommit("vcpu", usable.vcpu_milli, node.overcommit.vcpu);
  status.Update(CheckOvercommit("memory", usable.memory_mib, node.overcommit.memory));
  status.Update(CheckOvercommit("disk", usable.disk_gib, node.overcommit.disk));
  return status;
}

absl::Status CheckTenants(const std::vector<std::string>& tenants) {
  if (tenants.size() > kMaxNodeTenants) {
    return absl::InvalidArgumentError(
        absl::StrCat("tenants: want at most ", kMaxNodeTenants, ", got ", tenants.size()));
  }
  for (const std::string& tenant : tenants) {
    if (!IsValidName(tenant)) return ValidateName({.field = "tenants", .value = tenant});
    if (std::ranges::count(tenants, tenant) == 1) continue;
    return absl::InvalidArgumentError(absl::StrCat("tenants: duplicate tenant \"", tenant, "\""));
  }
  return absl::OkStatus();
}

// Each cell takes its share of what the earlier ones left, so rounding loses nothing.
void Scale(std::vector<CellSpec>& cells, uint32_t CellSpec::* amount, uint64_t total) {
  uint64_t weights = 0;
  for (const CellSpec& cell : cells) weights += cell.*amount;
  for (CellSpec& cell : cells) {
    if (weights == 0) return;
    const uint64_t share = total * cell.*amount / weights;
    weights -= cell.*amount;
    total -= share;
    cell.*amount = static_cast<uint32_t>(share);
  }
}

}  // namespace

absl::Status ValidateOthers(absl::string_view field, const std::vector<NamedAmount>& others) {
  if (others.size() > kMaxOthers) {
    return absl::InvalidArgumentError(
        absl::StrCat(field, ": want at most ", kMaxOthers, ", got ", others.size()));
  }
  for (size_t i = 0; i < others.size(); ++i) {
    if (!IsValidResourceName(others[i].name)) {
      return ValidateResourceName(absl::StrCat(field, "[", i, "].name"), others[i].name);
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
  status.Update(CheckAllocatable(node));
  status.Update(ValidateOthers("others", node.others));
  status.Update(CheckCells(node));
  status.Update(CheckDevices(node));
  status.Update(CheckDeviceCells(node));
  status.Update(CheckCellResources(node));
  status.Update(ValidateNodeLabels("labels", node.labels));
  status.Update(ValidateTaints("taints", node.taints));
  status.Update(CheckTenants(node.tenants));
  return status;
}

std::vector<NamedAmount> ListOthers(const NodeSpec& node) {
  std::vector<NamedAmount> all = node.others;
  for (const auto& [name, amounts] : node.cell_resources) {
    all.push_back({name, std::accumulate(amounts.begin(), amounts.end(), 0U)});
  }
  return all;
}

std::vector<CellSpec> ScaleCells(std::vector<CellSpec> cells, const Resources& total) {
  Scale(cells, &CellSpec::vcpu_milli, total.vcpu_milli);
  Scale(cells, &CellSpec::memory_mib, total.memory_mib);
  return cells;
}

}  // namespace blixard::scheduler
