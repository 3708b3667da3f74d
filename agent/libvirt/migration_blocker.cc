#include "agent/libvirt/migration_blocker.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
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

// False if unsure. It never touches a network file system, which may hang, or follows a link.
bool IsLocalFile(const std::filesystem::path& file) {
  const std::set<std::string> other_mounts = ListOtherMounts();
  std::filesystem::path walked;
  for (const std::filesystem::path& part : file) {
    walked /= part;
    if (part == "." || part == ".." || other_mounts.contains(walked)) return false;
    std::error_code error;
    if (std::filesystem::is_symlink(walked, error) || error) return false;
  }
  return file.is_absolute();
}

// Later versions of libvirt can be configured to treat a local directory as shared.
std::string FindUnsharedDisk(virConnect* connection, const XmlNode& xml) {
  unsigned long version = 0;  // NOLINT(google-runtime-int): libvirt's type
  if (!xml.Has("self::*[@type = 'kvm' or @type = 'qemu']") ||
      virConnectGetLibVersion(connection, &version) < 0 || version >= 10'007'000)
    return "";
  for (const XmlNode& disk :
       xml.Select("devices/disk[source/@file and not(readonly or shareable)]")) {
    if (IsLocalFile(disk.Text("source/@file")))
      return absl::StrCat("its disk ", disk.Text("target/@dev"), " is not on shared storage");
  }
  return "";
}

}  // namespace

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
