#include "agent/libvirt/guest_topology.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"

namespace blixard::agent {
namespace {

// Keeps the shape of a socket if the vCPUs fill whole ones, and otherwise that of a core.
void FitSockets(const XmlNode& topology, uint64_t vcpus) {
  const auto count = [&](const char* level) {
    return std::clamp<uint64_t>(topology.Integer(level).value_or(1), 1, 4096);
  };
  const uint64_t per_socket =
      count("@dies") * count("@clusters") * count("@cores") * count("@threads");
  if (vcpus % per_socket == 0)
    return topology.SetAttribute("sockets", absl::StrCat(vcpus / per_socket));
  const uint64_t threads = vcpus % count("@threads") == 0 ? count("@threads") : 1;
  topology.Remove("@dies | @clusters");
  topology.SetAttribute("sockets", "1");
  topology.SetAttribute("cores", absl::StrCat(vcpus / threads));
  topology.SetAttribute("threads", absl::StrCat(threads));
}

// Rounds up. libvirt's units are K, KiB and so on for powers of 1024, and KB for those of 1000.
uint64_t ToMib(std::optional<uint64_t> amount, const std::string& unit) {
  const std::string name = unit.empty() ? "k" : absl::AsciiStrToLower(unit);
  const size_t power = std::string("kmgt").find(name[0]) + 1;  // 0 for bytes
  const double base = name.size() == 2 ? 1000 : 1024;
  const double mib = static_cast<double>(amount.value_or(0)) * std::pow(base, power) / (1 << 20);
  return static_cast<uint64_t>(std::ceil(std::min(mib, 1e12)));
}

uint64_t CountCpus(const std::vector<XmlNode>& cells) {
  uint64_t count = 0;
  for (const XmlNode& cell : cells) {
    const std::string cpus = cell.Text("@cpus");
    for (const absl::string_view text : absl::StrSplit(cpus, absl::ByAnyChar(",-^"))) {
      if (uint64_t cpu = 0; absl::SimpleAtoi(text, &cpu)) count = std::max(count, cpu + 1);
    }
  }
  return count;
}

void SplitCpus(const std::vector<XmlNode>& cells, uint64_t vcpus) {
  const uint64_t used = std::min<uint64_t>(cells.size(), vcpus);
  for (uint64_t i = 0; i < cells.size(); ++i) {
    cells[i].Remove("@cpus");
    if (i < used)
      cells[i].SetAttribute("cpus",
                            absl::StrCat(i * vcpus / used, "-", (i + 1) * vcpus / used - 1));
  }
}

void SplitMemory(const std::vector<XmlNode>& cells, uint64_t memory_mib, uint64_t page_mib) {
  const uint64_t share = memory_mib / page_mib / cells.size() * page_mib;
  for (const XmlNode& cell : cells) {
    const bool is_first = &cell == &cells.front();
    cell.SetAttribute("memory",
                      absl::StrCat(share + (is_first ? memory_mib - share * cells.size() : 0)));
    cell.SetAttribute("unit", "MiB");
  }
}

}  // namespace

absl::Status FitGuestTopology(const XmlNode& domain, uint64_t vcpus, uint64_t memory_mib,
                              uint64_t page_mib) {
  for (const XmlNode& topology : domain.Select("cpu/topology")) FitSockets(topology, vcpus);
  const std::vector<XmlNode> cells = domain.Select("cpu/numa/cell");
  if (cells.empty()) return absl::OkStatus();
  uint64_t in_devices = 0;
  for (const XmlNode& size : domain.Select("devices/memory/target/size"))
    in_devices += ToMib(size.Integer("."), size.Text("@unit"));
  if (memory_mib < in_devices + cells.size() * page_mib) {
    return absl::InvalidArgumentError(
        absl::StrCat("the template's NUMA cells and memory devices need at least ",
                     in_devices + cells.size() * page_mib, " MiB"));
  }
  uint64_t in_cells = 0;
  for (const XmlNode& cell : cells) in_cells += ToMib(cell.Integer("@memory"), cell.Text("@unit"));
  if (in_cells + in_devices != memory_mib || page_mib > 1)
    SplitMemory(cells, memory_mib - in_devices, page_mib);
  if (CountCpus(cells) != vcpus) SplitCpus(cells, vcpus);
  return absl::OkStatus();
}

}  // namespace blixard::agent
