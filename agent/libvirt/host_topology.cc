#include "agent/libvirt/host_topology.h"

#include <algorithm>
#include <bit>
#include <map>
#include <optional>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "agent/libvirt/xml.h"

namespace blixard::agent {
namespace {

// The scheduler's limits.
constexpr size_t kMaxCells = 8;
constexpr size_t kMaxGpus = 16;
constexpr size_t kMaxPageSizes = 4;
// Keep the sums over all cells far from overflow.
constexpr uint32_t kMaxCellVcpus = 1 << 16;
constexpr uint32_t kMaxCellMemoryMib = 1 << 26;

using Amount = uint32_t HostCell::*;

std::optional<PciAddress> ParsePciAddress(absl::string_view text) {
  const std::vector<absl::string_view> parts = absl::StrSplit(text, absl::ByAnyChar(":."));
  PciAddress address;
  const bool valid = parts.size() == 4 && absl::SimpleHexAtoi(parts[0], &address.domain) &&
                     absl::SimpleHexAtoi(parts[1], &address.bus) && address.bus <= 0xff &&
                     absl::SimpleHexAtoi(parts[2], &address.slot) && address.slot <= 0x1f &&
                     absl::SimpleHexAtoi(parts[3], &address.function) && address.function <= 7;
  return valid ? std::optional(address) : std::nullopt;
}

std::vector<HostCell> DetectCells(const XmlNode& capabilities) {
  std::vector<HostCell> cells;
  for (const XmlNode& cell : capabilities.Select("host/topology/cells/cell[cpus/cpu]")) {
    const auto memory_mib = static_cast<uint32_t>(cell.Integer("memory").value_or(0) / 1024);
    if (cell.Integer("@id") != cells.size() || memory_mib == 0 || cells.size() == kMaxCells) {
      return {};
    }
    std::vector<std::string> cpus;
    for (const XmlNode& id : cell.Select("cpus/cpu/@id")) cpus.push_back(id.Text());
    cells.push_back({.vcpu_milli = static_cast<uint32_t>(cpus.size() * 1000),
                     .memory_mib = memory_mib,
                     .cpus = absl::StrJoin(cpus, ",")});
  }
  return cells;
}

// Without cells, the pages of all NUMA nodes are added up.
std::vector<HostPages> DetectHugePages(const XmlNode& capabilities, size_t cells) {
  std::map<uint32_t, std::vector<uint32_t>> counts;
  for (const XmlNode& pages : capabilities.Select("host/topology/cells/cell/pages[. > 0]")) {
    const uint64_t page_mib = pages.Integer("@size").value_or(0) / 1024;
    const uint64_t cell = cells == 0 ? 0 : pages.Integer("../@id").value_or(cells);
    if (!std::has_single_bit(page_mib) || cell >= std::max<size_t>(cells, 1)) continue;
    std::vector<uint32_t>& of_size = counts[page_mib];
    of_size.resize(std::max<size_t>(cells, 1));
    of_size[cell] += pages.Integer(".").value_or(0);
  }
  std::vector<HostPages> sizes;
  for (const auto& [page_mib, of_size] : counts) {
    if (sizes.size() < kMaxPageSizes) sizes.push_back({.page_mib = page_mib, .counts = of_size});
  }
  return sizes;
}

// Scales the cells so that they sum to exactly `total`, unless that is 0. Returns their sum.
uint32_t Scale(std::vector<HostCell>& cells, Amount amount, uint32_t total) {
  uint32_t sum = 0;
  for (const HostCell& cell : cells) sum += cell.*amount;
  if (total == 0 || sum == 0) return std::max(sum, total);
  uint32_t remainder = total;
  for (HostCell& cell : cells) {
    cell.*amount = static_cast<uint32_t>(uint64_t{cell.*amount} * total / sum);
    remainder -= cell.*amount;
  }
  cells.front().*amount += remainder;
  return total;
}

}  // namespace

absl::StatusOr<std::vector<HostCell>> ParseCells(const std::vector<std::string>& values) {
  std::vector<HostCell> cells;
  for (const std::string& value : values) {
    const std::vector<absl::string_view> parts = absl::StrSplit(value, ':');
    uint32_t vcpus = 0;
    uint32_t memory_mib = 0;
    if (parts.size() != 2 || !absl::SimpleAtoi(parts[0], &vcpus) ||
        !absl::SimpleAtoi(parts[1], &memory_mib) || vcpus == 0 || vcpus > kMaxCellVcpus ||
        memory_mib == 0 || memory_mib > kMaxCellMemoryMib) {
      return absl::InvalidArgumentError(
          absl::StrCat("invalid NUMA cell \"", value, "\"; use VCPUS:MEMORY_MIB, e.g. 24:196608"));
    }
    cells.push_back({.vcpu_milli = vcpus * 1000, .memory_mib = memory_mib});
  }
  return cells;
}

absl::StatusOr<std::vector<HostGpu>> ParseGpus(const std::vector<std::string>& values) {
  if (values.size() > kMaxGpus) {
    return absl::InvalidArgumentError(
        absl::StrCat("GPUs: want at most ", kMaxGpus, ", got ", values.size()));
  }
  std::vector<HostGpu> gpus;
  std::set<PciAddress> addresses;
  std::set<std::string> models;
  for (const std::string& value : values) {
    const auto invalid = [&value](absl::string_view advice) {
      return absl::InvalidArgumentError(absl::StrCat("invalid GPU \"", value, "\"; ", advice));
    };
    const std::pair<std::string, std::string> parts =
        absl::StrSplit(value, absl::MaxSplits('=', 1));
    HostGpu gpu{.model = parts.first};
    for (const absl::string_view text : absl::StrSplit(parts.second, '+')) {
      const std::optional<PciAddress> address = ParsePciAddress(text);
      if (gpu.model.empty() || !address) return invalid("use MODEL=ADDRESS, e.g. T4=0000:3b:00.0");
      if (!addresses.insert(*address).second) return invalid("list each PCI address once");
      gpu.functions.push_back(*address);
    }
    if (!models.insert(gpu.model).second && gpus.back().model != gpu.model) {
      return invalid("list the GPUs of one model next to each other");
    }
    gpus.push_back(std::move(gpu));
  }
  return gpus;
}

absl::StatusOr<Host> ComputeHost(const Host& totals, const std::string& capabilities,
                                 const HostOverrides& overrides) {
  const absl::StatusOr<XmlDocument> document = XmlDocument::Parse(capabilities);
  if (!document.ok()) return document.status();
  Host host{.gpus = overrides.gpus};
  if (overrides.numa) host.cells = DetectCells(document->root());
  if (overrides.cells.size() > host.cells.size()) {
    return absl::InvalidArgumentError(absl::StrCat(overrides.cells.size(),
                                                   " NUMA cells are configured, but the host has ",
                                                   host.cells.size()));
  }
  if (!overrides.cells.empty()) host.cells.resize(overrides.cells.size());
  for (size_t i = 0; i < overrides.cells.size(); ++i) {
    host.cells[i].vcpu_milli = overrides.cells[i].vcpu_milli;
    host.cells[i].memory_mib = overrides.cells[i].memory_mib;
  }
  host.vcpu_milli = Scale(host.cells, &HostCell::vcpu_milli, overrides.vcpu_milli);
  host.memory_mib = Scale(host.cells, &HostCell::memory_mib, overrides.memory_mib);
  if (host.vcpu_milli == 0) host.vcpu_milli = totals.vcpu_milli;
  if (host.memory_mib == 0) host.memory_mib = totals.memory_mib;
  // For the host's own processes, and for what QEMU needs beyond the guests' memory.
  const bool is_detected = overrides.memory_mib == 0 && overrides.cells.empty();
  if (is_detected)
    host.reserved_memory_mib = std::min(512 + host.memory_mib / 64, host.memory_mib / 4);
  if (overrides.huge_pages.value_or(is_detected))
    host.huge_pages = DetectHugePages(document->root(), host.cells.size());
  return host;
}

}  // namespace blixard::agent
