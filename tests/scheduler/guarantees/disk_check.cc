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
    if (disk->location != truth_.DiskLocation(guest.vm, guest.host)) {
      Report(3, "release-ignores-disk-location", guest.host, " was told to release the disk of ",
             guest.vm, ", which is on ", disk->location);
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
