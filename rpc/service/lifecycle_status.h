// The lifecycle state in reads and watches of VMs and nodes.
#ifndef BLIXARD_RPC_SERVICE_LIFECYCLE_STATUS_H_
#define BLIXARD_RPC_SERVICE_LIFECYCLE_STATUS_H_

#include <algorithm>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/store/change_feed.h"
#include "scheduler/replicated/store/cluster_state.h"

namespace blixard::rpc {

// Between v1::VmOptions and stored::VmOptions, in either direction.
void CopyVmOptions(const auto& from, auto& to) {
  if (from.has_priority()) to.set_priority(from.priority());
  if (from.has_preemptible()) to.set_preemptible(from.preemptible());
  if (from.has_pinned()) to.set_pinned(from.pinned());
  if (from.has_protected_()) to.set_protected_(from.protected_());
  if (from.has_restart_without_fence()) to.set_restart_without_fence(from.restart_without_fence());
  if (from.has_eviction()) to.set_eviction(static_cast<decltype(to.eviction())>(from.eviction()));
  if (!from.template_name().empty()) to.set_template_name(from.template_name());
}

// Between v1::GuestOptions and stored::GuestConfig, in either direction.
void CopyGuestOptions(const auto& from, auto& to) {
  if (from.has_restart_policy())
    to.set_restart_policy(static_cast<decltype(to.restart_policy())>(from.restart_policy()));
  if (from.has_keep_disks()) to.set_keep_disks(from.keep_disks());
}

// Between v1::GuestStatus and stored::GuestStatus, in either direction. `text` converts each
// string.
void CopyGuestStatus(const auto& from, auto& to, const auto& text) {
  to.set_pause(static_cast<decltype(to.pause())>(from.pause()));
  to.set_mac_address(text(from.mac_address()));
  for (const std::string& address : from.ip_addresses()) {
    if (to.ip_addresses_size() < int{scheduler::kMaxIpAddresses})
      to.add_ip_addresses(text(address));
  }
  to.set_changed_disks(text(from.changed_disks()));
  to.set_departure(text(from.departure()));
  to.set_local_state(text(from.local_state()));
  to.set_migration_blocker(text(from.migration_blocker()));
  if (!from.console().empty()) to.set_console(text(from.console()));
  if (!from.boot_log().empty()) to.set_boot_log(text(from.boot_log()));
  if (from.has_migration_percent())
    to.set_migration_percent(std::min(from.migration_percent(), 100U));
}

inline bool IsOfVm(const scheduler::StateChange& change) {
  using Kind = scheduler::StateChange::Kind;
  return change.kind == Kind::kVm || change.kind == Kind::kVmGone || change.kind == Kind::kVmLeft ||
         change.kind == Kind::kVmStatus;
}
// Empty if the change concerns no single node.
inline absl::string_view NodeNameOf(const scheduler::StateChange& change) {
  if (change.kind == scheduler::StateChange::Kind::kOperation) return "";
  return (IsOfVm(change) ? change.node_name : change.name).view();
}

// Sets `node_state` if the state of the VM's node means that `observed` may be outdated.
void AddNodeState(v1::NodeStatus::State state, v1::VmStatus& status);

// Set `status` of the VM or node that the message names.
void AddStatus(const scheduler::ClusterState& state, v1::Vm& vm);
void AddStatus(const scheduler::ClusterState& state, v1::Node& node);
// Add templates and CPU features. Listings leave these out, since they could exceed the size of a
// page.
void AddDetails(const scheduler::ClusterState& state, v1::Vm& vm);
void AddDetails(const scheduler::ClusterState& state, v1::Node& node);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_LIFECYCLE_STATUS_H_
