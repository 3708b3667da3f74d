#include "scheduler/replicated/store/ownership.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "scheduler/model/names.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kOwnerIdDigits = 16;
constexpr size_t kMaxHardwareIds = 16;
constexpr uint64_t kRefusedHostSeconds = 60;  // a refused agent retries every 8 s

absl::string_view MachineOf(absl::string_view host_id) {
  return host_id.substr(0, host_id.find('/'));
}

// With its slash.
absl::string_view InstanceOf(absl::string_view host_id) {
  return host_id.substr(std::min(host_id.find('/'), host_id.size()));
}

bool MayHaveGuests(const Fleet& fleet, const LifecycleTable& table, NodeId node) {
  const stored::NodeRecord& record = table.node(node);
  const auto is_for_guest = [&](uint64_t id) {
    return IsBooked(table.hold(id)) && table.hold(id).vm() != 0;
  };
  return fleet.room(Fleet::RowOf(node)).vms > table.CountBookedHolds(node) ||
         std::ranges::any_of(IdsOf(table.index().holds_by_node, node), is_for_guest) ||
         !record.unknown_vms().empty() || OwesReport(record);
}

}  // namespace

std::string FormatOwnerId(uint64_t random) {
  return absl::StrCat(absl::Hex(random, absl::kZeroPad16));
}

bool IsValidOwnerId(absl::string_view id) {
  return id.size() == kOwnerIdDigits &&
         id.find_first_not_of("0123456789abcdef") == absl::string_view::npos;
}

bool IsForeignMark(const LifecycleTable& table, absl::string_view mark) {
  const stored::Owner& owner = table.cluster().owner();
  const auto& inherited = owner.inherited_ids();
  return !mark.empty() && mark != owner.id() &&
         std::find(inherited.begin(), inherited.end(), mark) == inherited.end();
}

bool IsRehearsal(const LifecycleTable& table) {
  const stored::Owner& owner = table.cluster().owner();
  return owner.first_rehearsal_vm() != 0 && owner.inherited_ids().empty();
}

bool BelongsToOriginal(const LifecycleTable& table, uint64_t vm) {
  return IsRehearsal(table) && vm < table.cluster().owner().first_rehearsal_vm();
}

UnmarkedClaims ClaimsOf(const LifecycleTable& table, const Claimant& claimant) {
  const stored::Owner& owner = table.cluster().owner();
  if (BelongsToOriginal(table, claimant.vm)) return {};
  if (owner.id().empty() || claimant.config.claims_unmarked() ||
      claimant.vm < std::max(owner.first_vm(), table.node(claimant.node).first_marked_vm()))
    return {.domain = true, .disks = true};
  // A host has one domain of a name, so the one that it has reported is the VM's. The programs of
  // 0.3.0 neither mark nor report the disks that they make.
  const stored::Record* const disks = table.records().Find(RecordKind::kDisks, claimant.vm);
  const bool is_reported = disks != nullptr && disks->disks().has_report();
  return {.domain = claimant.expects_guest, .disks = !claimant.config.never_ran() && !is_reported};
}

bool IsUnaccounted(const LifecycleTable& table, const stored::UnknownGuest& guest) {
  return !guest.stopped() || IsForeignMark(table, guest.owner_id()) ||
         !table.Has(RecordKind::kVm, guest.vm());
}

bool IsSameHost(const HostIdentity& one, const HostIdentity& other) {
  return one.id == other.id && one.is_clone == other.is_clone &&
         (one.hardware.empty() || other.hardware.empty() ||
          std::ranges::find_first_of(one.hardware, other.hardware) != one.hardware.end());
}

bool IsKnownClone(const stored::NodeRecord& node, uint64_t boot_id) {
  return std::ranges::contains(node.clone_boot_ids(), boot_id);
}

bool HasRefusedClone(const stored::NodeRecord& node) {
  return !node.clone_boot_ids().empty() &&
         IsSameHost({node.refused_host_id(), node.refused_hardware_ids()}, HostIdentityOf(node));
}

absl::Status ValidateHost(const HostIdentity& host) {
  if (host.hardware.size() > kMaxHardwareIds) {
    return absl::InvalidArgumentError(absl::StrCat("hardware_ids: want at most ", kMaxHardwareIds,
                                                   ", got ", host.hardware.size()));
  }
  const absl::string_view id = host.id;
  if (id.empty()) return absl::OkStatus();
  absl::Status valid = ValidateName({.field = "host_id", .value = MachineOf(id)});
  if (const absl::string_view instance = InstanceOf(id); !instance.empty())
    valid.Update(ValidateName({.field = "host_id", .value = instance.substr(1)}));
  return valid;
}

bool AdmitsHost(const Fleet& fleet, const LifecycleTable& table, NodeId node,
                const HostIdentity& host) {
  const stored::NodeRecord& record = table.node(node);
  return host.id.empty() || record.host_id().empty() || IsSameHost(host, HostIdentityOf(record)) ||
         IsOff(record) || !MayHaveGuests(fleet, table, node);
}

bool IsSignOfLife(const stored::NodeRecord& node, absl::string_view host_id, uint64_t boot_id) {
  if (node.awaits_report()) return true;
  // The agent was restarted with another machine ID, or another address of its hypervisor.
  return boot_id != 0 && boot_id == node.boot_id() &&
         (InstanceOf(host_id) == InstanceOf(node.host_id()) ||
          MachineOf(host_id) == MachineOf(node.host_id()));
}

absl::string_view FindRefusedHost(const stored::NodeRecord& node, uint64_t now) {
  return now < node.refused_at() + kRefusedHostSeconds ? node.refused_host_id()
                                                       : absl::string_view();
}

}  // namespace blixard::scheduler
