#include "agent/libvirt/host_state.h"

#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace blixard::agent {
namespace {

// libvirt replaces the source of a transient disk by an overlay of its own.
constexpr char kWritableDisks[] =
    "devices/disk[source and not(readonly or transient or @device = 'cdrom' or @device = "
    "'floppy')]";

// Without what libvirt adds to a definition, such as ports and security labels.
std::string SourceOf(const XmlNode& disk) {
  std::vector<std::string> parts;
  for (const char* const part : {"source/@file", "source/@dev", "source/@dir", "source/@protocol",
                                 "source/@pool", "source/@volume", "source/@name"}) {
    if (disk.Has(part)) parts.push_back(disk.Text(part));
  }
  return absl::StrJoin(parts, ":");
}

bool IsPortable(const XmlNode& domain) { return domain.Has("metadata/blixard:vm/@portable"); }

}  // namespace

void RecordBaseline(const XmlNode& domain, const XmlNode& metadata) {
  metadata.SetAttribute("disks", "recorded");
  if (domain.Has("metadata/blixard:template/blixard:portable"))
    metadata.SetAttribute("portable", "yes");
  for (const XmlNode& disk : domain.Select(kWritableDisks))
    metadata.Append("disk", {{"source", SourceOf(disk)}});
}

std::string FindChangedDisk(const XmlNode& domain, const XmlNode* instance) {
  std::set<std::string> known;
  for (const XmlNode& source : domain.Select("metadata/blixard:vm/*/@source"))
    known.insert(source.Text());
  if (instance != nullptr) {
    for (const XmlNode& disk : instance->Select(kWritableDisks)) known.insert(SourceOf(disk));
  }
  const bool has_baseline = instance != nullptr || domain.Has("metadata/blixard:vm/@disks");
  for (const XmlNode& disk : domain.Select(kWritableDisks)) {
    if (!known.contains(SourceOf(disk)) && (has_baseline || disk.Has("backingStore/source")))
      return absl::StrCat(disk.Text("target/@dev"), ": ", SourceOf(disk));
  }
  return "";
}

// libvirt fills in the default path when the domain is defined, or for some firmware at its start.
bool HasLocalFirmware(const XmlNode& domain) {
  if (IsPortable(domain) || domain.Has("os/loader[@stateless = 'yes'] | os/nvram/source"))
    return false;
  const std::string path = domain.Text("os/nvram");
  if (!path.empty()) return absl::StrContains(path, "/qemu/nvram/" + domain.Text("name") + "_VARS");
  return domain.Has(
      "os[@firmware = 'efi' or nvram or loader[@type = 'pflash' and @readonly = 'yes']]");
}

bool HasLocalTpm(const XmlNode& domain) {
  return !IsPortable(domain) &&
         domain.Has("devices/tpm/backend[@type = 'emulator' and not(source)]");
}

// Mediated devices, and PCI devices with a variant driver or a failover partner, may migrate.
std::string FindUnmigratableDevice(const XmlNode& domain) {
  if (domain.Has("metadata/blixard:vm[@gpus != '']")) return "it has GPUs";
  if (domain.Has("devices/*[(self::hostdev[@type = 'pci'] or self::interface[@type = 'hostdev']) "
                 "and not(teaming or driver/@model)]"))
    return "it has a PCI device of its host";
  return domain.Has("devices/hostdev[@type = 'scsi' or @type = 'scsi_host']")
             ? "it has a SCSI device of its host"
             : "";
}

std::string DescribeLocalState(const XmlNode& domain) {
  const bool has_firmware = HasLocalFirmware(domain);
  if (!HasLocalTpm(domain)) return has_firmware ? "firmware variables" : "";
  return has_firmware ? "firmware variables and TPM keys" : "TPM keys";
}

}  // namespace blixard::agent
