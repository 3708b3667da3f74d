#include "agent/libvirt/host_state.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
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

// libvirt fills in these ports.
std::string DefaultPortOf(const std::string& protocol) {
  constexpr std::pair<const char*, const char*> kPorts[] = {
      {"nbd", "10809"}, {"iscsi", "3260"}, {"gluster", "24007"}, {"sheepdog", "7000"},
      {"vxhs", "9999"}, {"ssh", "22"},     {"http", "80"},       {"https", "443"},
      {"ftp", "21"},    {"ftps", "990"},   {"tftp", "69"}};
  for (const auto& [name, port] : kPorts) {
    if (protocol == name) return port;
  }
  return "";
}

// The rest of a disk's location: its servers in any order, its device, and its part of the source.
// It is recorded apart from SourceOf, which older agents compare after a migration.
std::string AddressOf(const XmlNode& disk) {
  std::set<std::string> parts;
  for (const XmlNode& host : disk.Select("source/host")) {
    const std::string port = host.Text("@port");
    const bool is_default = port.empty() || port == DefaultPortOf(disk.Text("source/@protocol"));
    parts.insert(host.Has("@socket") ? host.Text("@socket")
                                     : host.Text("@name") + (is_default ? "" : ":" + port));
  }
  for (const XmlNode& path : disk.Select("source/@path | source/@query | source/config/@file"))
    parts.insert(path.Text());
  const auto number = [&](const std::string& path) {
    return std::strtoull(disk.Text(("source/" + path).c_str()).c_str(), nullptr, 0);
  };
  if (disk.Has("source/address")) {
    parts.insert(absl::StrFormat("%04x:%02x:%02x.%x/%d", number("address/@domain"),
                                 number("address/@bus"), number("address/@slot"),
                                 number("address/@function"), number("@namespace")));
  }
  if (disk.Has("source/slices"))
    parts.insert(absl::StrCat("offset ", number("slices/slice/@offset")));
  return absl::StrJoin(parts, ",");
}

// libvirt appends LUN 0 to an iSCSI target that has none.
bool IsSameSource(const std::string& given, const XmlNode& disk) {
  const std::string defined = SourceOf(disk);
  return defined == given || (given.starts_with("iscsi:") && defined == given + "/0");
}

bool IsKnownDisk(const XmlNode& disk, const XmlNode& domain, const XmlNode* instance) {
  const std::string address = AddressOf(disk);
  const auto is_recorded = [&](const XmlNode& record) {
    return IsSameSource(record.Text("@source"), disk) &&
           (record.Text("@address") == address || (!record.Has("@address") && instance == nullptr));
  };
  const auto is_in_template = [&](const XmlNode& given) {
    return IsSameSource(SourceOf(given), disk) && AddressOf(given) == address;
  };
  return std::ranges::any_of(domain.Select("metadata/blixard:vm/*[@source]"), is_recorded) ||
         (instance != nullptr &&
          std::ranges::any_of(instance->Select(kWritableDisks), is_in_template));
}

bool IsPortable(const XmlNode& domain) { return domain.Has("metadata/blixard:vm/@portable"); }

}  // namespace

void RecordBaseline(const XmlNode& domain, const XmlNode& metadata) {
  metadata.SetAttribute("disks", "recorded");
  if (domain.Has("metadata/blixard:template/blixard:portable"))
    metadata.SetAttribute("portable", "yes");
  for (const XmlNode& disk : domain.Select(kWritableDisks))
    metadata.Append("disk", {{"source", SourceOf(disk)}, {"address", AddressOf(disk)}});
}

std::string FindChangedDisk(const XmlNode& domain, const XmlNode* instance) {
  const bool has_baseline = instance != nullptr || domain.Has("metadata/blixard:vm/@disks");
  for (const XmlNode& disk : domain.Select(kWritableDisks)) {
    if (IsKnownDisk(disk, domain, instance) || !(has_baseline || disk.Has("backingStore/source")))
      continue;
    const std::string address = AddressOf(disk);
    return absl::StrCat(disk.Text("target/@dev"), ": ", SourceOf(disk),
                        address.empty() ? "" : " at ", address);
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

std::string DescribeLocalState(const XmlNode& domain) {
  const bool has_firmware = HasLocalFirmware(domain);
  if (!HasLocalTpm(domain)) return has_firmware ? "firmware variables" : "";
  return has_firmware ? "firmware variables and TPM keys" : "TPM keys";
}

}  // namespace blixard::agent
