// Guarantee 3: a disk serves only its own VM, on hosts that reach it, until that VM is deleted.
#include <memory>

#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

class DiskCheck final : public Check {
 public:
  using Check::Check;

  void OnArrival(const GuestOnHost& guest, bool /*succeeds*/) override {
    const Disk* disk = FindOwnDisk(guest);
    if (disk == nullptr || disk->location == truth_.DiskLocation(guest.vm, guest.host)) return;

    Report(3, kUnknownCause, guest.vm, " was sent to ", guest.host, ", but its disk is on ",
           disk->location);
  }

  // SimulatedHosts checks that the guest runs nowhere.
  void OnRelease(const GuestOnHost& guest) override {
    const Disk* disk = FindOwnDisk(guest);
    if (disk == nullptr) return;
    ++history_.coverage["disks released"];
    if (!truth_.deleted_vms.contains(guest.vm))
      Report(3, kUnknownCause, "the disk of ", guest.vm,
             " was released, but the VM was not deleted");
    if (truth_.intent.kept_disks.contains(guest.id) && !truth_.released_disks.contains(guest.id))
      Report(3, kUnknownCause, "the kept disk of ", guest.vm, " was released without a request");
    if (disk->location != truth_.DiskLocation(guest.vm, guest.host)) {
      Report(3, kUnknownCause, guest.host, " was told to release the disk of ", guest.vm,
             ", which is on ", disk->location);
    }
  }

  void OnSecond() override {
    for (const auto& [id, disk] : truth_.disks) {
      const stored::Disks& listed = view_.Disks(id);
      if (listed.state() == stored::Disks::RELEASED)
        Report(3, kUnknownCause, "the disk of ", disk.owner, " is listed as released, but exists");
      if (listed.has_report() &&
          (listed.local() ? listed.node_name() : listed.pool()) != disk.location)
        Report(3, kUnknownCause, "the disk of ", disk.owner, " is not listed on ", disk.location);
      if (truth_.intent.kept_disks.contains(id) &&
          (listed.name() != disk.owner || listed.quota_gib() < listed.report().size_gib()))
        Report(3, kUnknownCause, "the kept disk of ", disk.owner, " is not listed and booked");
    }
  }

 private:
  const Disk* FindOwnDisk(const GuestOnHost& guest) {
    const auto disk = truth_.disks.find(guest.id);
    if (disk == truth_.disks.end()) return nullptr;
    if (disk->second.owner == guest.vm) return &disk->second;
    Report(3, kUnknownCause, guest.vm, " has the ID, and so the disk, of ", disk->second.owner);
    return nullptr;
  }
};

}  // namespace

std::unique_ptr<Check> MakeDiskCheck(const Check::Context& context) {
  return std::make_unique<DiskCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
