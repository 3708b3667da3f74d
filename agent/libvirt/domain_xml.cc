#include "agent/libvirt/domain_xml.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "agent/libvirt/guest_devices.h"
#include "agent/libvirt/guest_topology.h"
#include "agent/libvirt/host_state.h"

namespace blixard::agent {
namespace {

constexpr char kMetadata[] = "metadata/blixard:vm";

uint64_t Vcpus(const Assignment& assignment) {
  return (uint64_t{assignment.vcpu_milli} + 999) / 1000;
}

uint64_t PageMib(const Assignment& assignment) { return std::max(assignment.huge_page_mib, 1U); }

// As much as the scheduler has booked.
uint64_t MemoryMib(const Assignment& assignment) {
  if (assignment.huge_page_mib == 0) return assignment.memory_mib;
  const uint64_t unit = PageMib(assignment) * std::max<size_t>(assignment.cells.size(), 1);
  return (assignment.memory_mib + unit - 1) / unit * unit;
}

void AddHugePages(const XmlNode& domain, const XmlNode& metadata, uint32_t page_mib) {
  metadata.SetAttribute("huge_page_mib", absl::StrCat(page_mib));
  domain.Remove("memoryBacking/hugepages");
  domain.FindOrAppend("memoryBacking")
      .Append("hugepages")
      .Append("page", {{"size", absl::StrCat(page_mib)}, {"unit", "MiB"}});
}

// A custom (version 8) UUID, which is the same on every host and at every start.
std::string DomainUuid(VmId vm, uint32_t mac_prefix) {
  return absl::StrFormat("%08x-%04x-8000-8000-%012x",
                         mac_prefix == 0 ? 0xb11a4d00 : 0xb11b0000 | mac_prefix, Number(vm) >> 48,
                         Number(vm) & 0xffffffffffff);
}

// A guest that sleeps looks dead, and one that hibernates looks powered off. libvirt has these
// settings only for the PC machine types.
void DisableSleep(const XmlNode& domain) {
#ifdef __x86_64__
  const bool is_native = !domain.Has("os/type/@arch");
#else
  const bool is_native = false;
#endif
  if (!domain.Has("features/acpi") ||
      domain.Has("os/type[@machine = 'microvm' or @machine = 'isapc']") ||
      !(is_native || domain.Has("os/type[@arch = 'x86_64' or @arch = 'i686']")))
    return;
  const XmlNode power = domain.FindOrAppend("pm");
  for (const char* const state : {"suspend-to-mem", "suspend-to-disk"}) {
    if (!power.Has(state)) power.Append(state, {{"enabled", "no"}});
  }
}

std::string Hex(uint32_t value) { return absl::StrFormat("0x%x", value); }

absl::Status AddGpus(const XmlNode& domain, const Assignment& assignment, const Host& host) {
  if (assignment.shares_gpu) {
    return absl::UnimplementedError("the agent cannot share a GPU; request whole GPUs");
  }
  for (const uint32_t gpu : assignment.gpus) {
    if (gpu >= host.gpus.size()) {
      return absl::FailedPreconditionError(
          absl::StrCat("GPU ", gpu, " has no PCI address; add it to the agent's gpu setting"));
    }
    for (const PciAddress& address : host.gpus[gpu].functions) {
      domain.FindOrAppend("devices")
          .Append("hostdev", {{"mode", "subsystem"}, {"type", "pci"}, {"managed", "yes"}})
          .Append("source")
          .Append("address", {{"domain", Hex(address.domain)},
                              {"bus", Hex(address.bus)},
                              {"slot", Hex(address.slot)},
                              {"function", Hex(address.function)}});
    }
  }
  return absl::OkStatus();
}

absl::Status AddCells(const XmlNode& domain, const Assignment& assignment, const Host& host) {
  if (assignment.cells.empty()) return absl::OkStatus();
  const absl::StatusOr<std::vector<std::string>> pins = ComputeVcpuPins(assignment, host);
  if (!pins.ok()) return pins.status();
  BindToCells(domain, assignment.cells);
  for (size_t vcpu = 0; vcpu < pins->size(); ++vcpu) {
    domain.FindOrAppend("cputune").Append(
        "vcpupin", {{"vcpu", absl::StrCat(vcpu)}, {"cpuset", (*pins)[vcpu]}});
  }
  return absl::OkStatus();
}

}  // namespace

std::string DomainName(VmId vm) { return absl::StrCat("blixard-", Number(vm)); }

uint32_t MacPrefixOf(const std::string& uuid) {
  uint32_t prefix = 0;
  return uuid.starts_with("b11b") && absl::SimpleHexAtoi(uuid.substr(4, 4), &prefix) ? prefix : 0;
}

std::optional<Ownership> FindOwnership(const XmlNode& metadata, const std::string& domain_name) {
  const std::optional<uint64_t> id = metadata.Integer("@id");
  if (!id || DomainName(VmId{*id}) != domain_name) return std::nullopt;
  return Ownership{.vm = VmId{*id},
                   .generation = metadata.Integer("@generation").value_or(0),
                   .owner_id = metadata.Text("@owner")};
}

absl::Status ApplyAssignment(const XmlNode& domain, const Assignment& assignment,
                             const Host& host) {
  // Without on_poweroff and on_crash the guest ends, and only the control plane restarts it.
  domain.Remove("name | uuid | title | memory | currentMemory | vcpu | on_poweroff | on_crash");
  domain.Append("name").SetText(DomainName(assignment.vm));
  domain.Append("uuid").SetText(DomainUuid(assignment.vm, assignment.mac_prefix));
  domain.Append("title").SetText(absl::StrCat(assignment.tenant, "/", assignment.name));
  domain.Append("memory", {{"unit", "MiB"}}).SetText(absl::StrCat(MemoryMib(assignment)));
  domain.Append("vcpu").SetText(absl::StrCat(Vcpus(assignment)));
  domain.Remove(kMetadata);
  const XmlNode metadata = domain.FindOrAppend("metadata")
                               .Append("vm", {{"id", absl::StrCat(Number(assignment.vm))},
                                              {"generation", absl::StrCat(assignment.generation)},
                                              {"memory_mib", absl::StrCat(assignment.memory_mib)},
                                              {"gpus", absl::StrJoin(assignment.gpus, ",")}});
  metadata.SetBlixardNamespace();
  // For the adoption of a guest whose record was lost.
  metadata.SetAttribute("vcpu_milli", absl::StrCat(assignment.vcpu_milli));
  metadata.SetAttribute("disk_gib", absl::StrCat(assignment.disk_gib));
  metadata.SetAttribute("template", assignment.template_name);
  if (!assignment.owner_id.empty()) metadata.SetAttribute("owner", assignment.owner_id);
  RecordBaseline(domain, metadata);
  domain.Remove("metadata/blixard:*[not(self::blixard:vm)]");
  if (assignment.huge_page_mib != 0) AddHugePages(domain, metadata, assignment.huge_page_mib);
  AddMacAddresses(domain, assignment.mac_address);
  DisableSleep(domain);
  if (absl::Status status =
          FitGuestTopology(domain, Vcpus(assignment), MemoryMib(assignment), PageMib(assignment));
      !status.ok())
    return status;
  if (absl::Status status = AddCells(domain, assignment, host); !status.ok()) return status;
  return AddGpus(domain, assignment, host);
}

void BindToCells(const XmlNode& domain, const std::vector<uint32_t>& cells) {
  const std::string nodeset = absl::StrJoin(cells, ",");
  domain.Remove("numatune | cputune/vcpupin");
  for (const XmlNode& metadata : domain.Select(kMetadata)) metadata.SetAttribute("cells", nodeset);
  if (cells.empty()) return;
  // The scheduler books equal shares of several cells, which interleaving achieves.
  domain.Append("numatune")
      .Append("memory",
              {{"mode", cells.size() == 1 ? "strict" : "interleave"}, {"nodeset", nodeset}});
}

absl::StatusOr<std::vector<std::string>> ComputeVcpuPins(const Assignment& assignment,
                                                         const Host& host) {
  const std::vector<uint32_t>& cells = assignment.cells;
  for (const uint32_t cell : cells) {
    if (cell >= host.cells.size()) {
      return absl::FailedPreconditionError(absl::StrCat("the host has no NUMA cell ", cell));
    }
  }
  std::vector<std::string> pins(cells.empty() ? 0 : Vcpus(assignment));
  for (size_t vcpu = 0; vcpu < pins.size(); ++vcpu) {
    pins[vcpu] = host.cells[cells[vcpu * cells.size() / pins.size()]].cpus;
  }
  return pins;
}

absl::Status CheckUnchanged(const XmlNode& domain, const Assignment& assignment) {
  std::vector<absl::string_view> changed;
  if (domain.Integer("vcpu") != Vcpus(assignment)) changed.push_back("vCPUs");
  for (const XmlNode& metadata : domain.Select(kMetadata)) {
    if (metadata.Integer("@memory_mib") != assignment.memory_mib) changed.push_back("memory");
    if (metadata.Integer("@huge_page_mib").value_or(0) != assignment.huge_page_mib)
      changed.push_back("page size");
    if (metadata.Text("@cells") != absl::StrJoin(assignment.cells, ",")) {
      changed.push_back("NUMA cells");
    }
    if (metadata.Text("@gpus") != absl::StrJoin(assignment.gpus, ",") || assignment.shares_gpu) {
      changed.push_back("GPUs");
    }
  }
  if (changed.empty()) return absl::OkStatus();
  return absl::UnimplementedError(absl::StrCat("cannot change the ",
                                               absl::StrJoin(changed, " and "),
                                               " of a running guest; restart the VM"));
}

}  // namespace blixard::agent
