#include "agent/libvirt/migration_blocker.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <system_error>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace blixard::agent {
namespace {

struct MigrationRefusal {
  const char* xpath;
  const char* reason;
};

// A wrong entry would keep a guest from moving, so cases that depend on the version, the device or
// the guest are left to libvirt: mediated devices, PCI devices with a variant driver or a failover
// partner, and shared directories.
constexpr MigrationRefusal kMigrationRefusals[] = {
    {"metadata/blixard:vm[@gpus != '']", "it has GPUs"},
    {"devices/*[(self::hostdev[@type = 'pci'] or self::interface[@type = 'hostdev']) "
     "and not(teaming or driver/@model)]",
     "it has a PCI device of its host"},
    {"devices/hostdev[@type = 'scsi' or @type = 'scsi_host']", "it has a SCSI device of its host"},
    {"devices/disk[@type = 'nvme' and not(readonly or shareable)]",
     "it has an NVMe disk of its host"},
    {"devices/disk/transient", "it has a transient disk"},
    {"devices/shmem[not(@role = 'master')]", "it shares memory with its host"},
    {"launchSecurity", "its memory is encrypted"},
    {"self::*[cpu/feature[@name = 'invtsc' and @policy = 'require'] and "
     "not(clock/timer[@name = 'tsc']/@frequency)]",
     "its CPU has invtsc without a fixed TSC frequency"},
    {"devices/disk/mirror", "a block job is copying or merging one of its disks"},
};

// The mount points whose type is not known to be local.
std::set<std::string> ListOtherMounts() {
  constexpr absl::string_view kLocalTypes[] = {"btrfs", "ext3", "ext4", "overlay",
                                               "tmpfs", "xfs",  "zfs"};
  std::ifstream table("/proc/self/mounts");
  if (!table) return {"/"};
  std::set<std::string> mounts;
  for (std::string device, path, type, rest; std::getline(table >> device >> path >> type, rest);) {
    if (!std::ranges::contains(kLocalTypes, type) && absl::CUnescape(path, &path))
      mounts.insert(path);
  }
  return mounts;
}

// Nullopt if the file cannot be examined. It follows links itself, so that it never touches a
// network file system, which may hang.
std::optional<bool> IsLocalFile(const std::filesystem::path& file, int links_left = 40) {
  const std::set<std::string> other_mounts = ListOtherMounts();
  std::filesystem::path walked;
  for (auto part = file.begin(); part != file.end(); ++part) {
    walked = (walked / *part).lexically_normal();
    if (other_mounts.contains(walked)) return false;
    std::error_code error;
    const bool is_link = std::filesystem::is_symlink(walked, error);
    if (error) return std::nullopt;
    if (!is_link) continue;
    std::filesystem::path target = walked.parent_path() / read_symlink(walked, error);
    if (error || links_left == 0) return std::nullopt;
    while (++part != file.end()) target /= *part;
    return IsLocalFile(target, links_left - 1);
  }
  return file.is_absolute();
}

// Later versions of libvirt can be configured to treat a local directory as shared.
std::string FindUnsharedDisk(virConnect* connection, const XmlNode& xml) {
  unsigned long version = 0;  // NOLINT(google-runtime-int): libvirt's type
  if (virConnectGetLibVersion(connection, &version) < 0 || version >= 10'007'000) return "";
  const std::string disk = FindLocalDisk(xml).value_or("");
  return disk.empty() ? "" : absl::StrCat("its disk ", disk, " is not on shared storage");
}

}  // namespace

std::optional<std::string> FindLocalDisk(const XmlNode& xml) {
  std::optional<std::string> none = "";
  for (const XmlNode& disk : xml.Select("self::*[@type = 'kvm' or @type = 'qemu']/devices/"
                                        "disk[source/@file and "
                                        "not(readonly or shareable or transient)]")) {
    const std::optional<bool> is_local = IsLocalFile(disk.Text("source/@file"));
    if (is_local.value_or(false)) return disk.Text("target/@dev");
    if (!is_local.has_value()) none.reset();
  }
  return none;
}

std::string FindUnmigratableDevice(const XmlNode& xml) {
  for (const auto& [xpath, reason] : kMigrationRefusals) {
    if (xml.Has(xpath)) return reason;
  }
  return "";
}

std::string FindMigrationBlocker(virDomain* domain, const XmlNode& xml) {
  std::string device = FindUnmigratableDevice(xml);
  if (!device.empty()) return device;
  if (virDomainSnapshotNum(domain, 0) <= 0)
    return FindUnsharedDisk(virDomainGetConnect(domain), xml);
  return absl::StrCat("it has snapshots; for each, run virsh snapshot-delete ",
                      virDomainGetName(domain), " SNAPSHOT --metadata");
}

}  // namespace blixard::agent
