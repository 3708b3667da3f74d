#include "scheduler/replicated/lifecycle/editor/disks.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::scheduler::lifecycle {
namespace {

std::string DefaultPoolNameOf(const Fleet& fleet, NodeId node) {
  const PoolId pool = node == kNoNode ? kNoPool : fleet.pools().DefaultOf(Fleet::RowOf(node));
  return pool == kNoPool ? "" : fleet.pools().at(pool).spec.name;
}

bool IsOutsidePool(const Fleet& fleet, NodeId node, const std::string& name) {
  const PoolId pool = fleet.pools().Find(name);
  return pool != kNoPool &&
         !fleet.attributes(Fleet::RowOf(node)).MatchesAll(fleet.pools().at(pool).spec.selector);
}

// A template makes disks on its node's default storage, also for a VM that books no size. They stay
// there when the VM gets a size, or the node another default.
std::string LocateDisks(const Fleet& fleet, const VmRef& vm, const stored::Disks& before,
                        const stored::Disks& after, NodeId host) {
  if (after.local()) return "";
  if (after.claims_pool()) return vm.spec->storage_pool;
  if (!before.claims_pool() && fleet.pools().Find(before.pool()) != kNoPool) return before.pool();
  return after.requested_gib() == 0 ? DefaultPoolNameOf(fleet, host) : "";
}

// How much more the node's sum can take without overflowing.
uint32_t DiskHeadroomOf(const Fleet& fleet, NodeId node) {
  return kMaxAmount - fleet.view(node).used.disk_gib;
}

// The agent applies the same rule once the VM is assigned to it. The VM may have been deleted.
bool ClaimsUnmarkedDomain(const LifecycleTable& table, NodeId node, uint64_t vm) {
  const auto deletions = IdsOf(table.index().deletions_by_vm, vm);
  const stored::GuestConfig& config =
      deletions.empty() ? table.vm(vm).config() : table.operation(deletions[0]).deletion().config();
  return !table.node(node).checks_owner() ||
         ClaimsOf(table, {.vm = vm, .node = node, .config = config}).domain;
}

}  // namespace

uint32_t BookedGibOf(const stored::Disks& disks) {
  return std::max(disks.requested_gib(), disks.report().size_gib());
}

bool HasDisks(const LifecycleTable& table, const VmRef& vm) {
  return table.Has(RecordKind::kDisks, vm.id) ||
         (!vm.record->options().template_name().empty() && HasAgent(table.node(vm.node)));
}

stored::Disks DisksOf(const LifecycleTable& table, const Fleet& fleet, const VmRef& vm,
                      uint32_t requested_gib, const stored::DiskReport& report) {
  const stored::Disks& before = table.disks(vm.id);
  stored::Disks disks;
  disks.set_tenant(vm.record->tenant());
  disks.set_name(vm.record->name());
  disks.set_template_name(vm.record->options().template_name());
  disks.set_requested_gib(requested_gib);
  if (before.has_report()) *disks.mutable_report() = before.report();
  if (report.ByteSizeLong() > 0) disks.mutable_report()->MergeFrom(report);

  disks.set_node(static_cast<uint32_t>(vm.node));
  disks.set_node_registration(static_cast<uint64_t>(fleet.registration(vm.node)));
  disks.set_node_name(std::string(fleet.name(vm.node)));
  disks.set_pinned(vm.record->options().pinned());
  disks.set_local(disks.report().local() || (vm.spec != nullptr && vm.spec->local_disks));
  disks.set_on_local_file_system(before.on_local_file_system());
  disks.set_claims_pool(vm.spec != nullptr && !vm.spec->storage_pool.empty());
  // An operator who declares or moves local disks says that they are on the VM's node.
  const bool are_local = disks.local() || AreUndeclaredLocal(fleet, before);
  if (before.has_host() && (!are_local || NodeId{before.host().node()} == vm.node)) {
    *disks.mutable_host() = before.host();
  } else if (!vm.record->config().never_ran()) {
    SetDiskHost(table, disks);
  }
  const NodeId host = FindDiskHost(table, fleet, disks);
  disks.set_pool(LocateDisks(fleet, vm, before, disks, host));
  if (vm.spec != nullptr) {
    for (const NamedAmount& pool : vm.spec->pools) disks.add_other_pools(pool.name);
  }
  if (const std::string likely = DefaultPoolNameOf(fleet, host);
      disks.pool().empty() && !likely.empty())
    disks.add_other_pools(likely);

  const uint32_t size = BookedGibOf(disks);
  const uint32_t surplus = size - requested_gib;
  disks.set_quota_gib(surplus);
  if (!disks.pool().empty()) disks.set_pool_gib(disks.claims_pool() ? surplus : size);
  if (disks.local()) {
    const uint32_t own = FindLastNode(fleet, before) == vm.node ? before.node_gib() : 0;
    disks.set_node_gib(
        std::min(disks.claims_pool() ? size : surplus, own + DiskHeadroomOf(fleet, vm.node)));
  }
  return disks;
}

void BookWithoutVm(const Fleet& fleet, stored::Disks& disks) {
  const uint32_t size = BookedGibOf(disks);
  disks.set_quota_gib(size);
  if (!disks.pool().empty()) disks.set_pool_gib(size);
  if (const NodeId node = FindLastNode(fleet, disks); disks.local() && node != kNoNode)
    disks.set_node_gib(std::min(size, DiskHeadroomOf(fleet, node)));
}

void BookWhilePreempted(stored::Disks& disks) {
  disks.set_quota_gib(BookedGibOf(disks));
  if (!disks.pool().empty()) disks.set_pool_gib(BookedGibOf(disks) - disks.requested_gib());
}

void MarkKept(const stored::Deletion& deletion, stored::Disks& disks) {
  disks.set_state(stored::Disks::KEPT);
  disks.set_quota_gib(BookedGibOf(disks));
  *disks.mutable_deletion() = deletion;
  disks.mutable_deletion()->clear_failed_nodes();
  disks.mutable_deletion()->clear_retry_at();
}

bool MakesDisks(const LifecycleTable& table, const stored::Submission& request) {
  return request.vm() == 0 &&
         table.index().preparing_hosts.contains(request.options().template_name());
}

bool AreUndeclaredLocal(const Fleet& fleet, const stored::Disks& disks) {
  return disks.on_local_file_system() && !disks.local() && !disks.report().has_local() &&
         fleet.pools().Find(disks.pool()) == kNoPool &&
         DefaultPoolNameOf(fleet, FindLastNode(fleet, disks)).empty();
}

bool AreLocal(const Fleet& fleet, const stored::Disks& disks) {
  return disks.local() || AreUndeclaredLocal(fleet, disks);
}

bool HasLocalDisks(const LifecycleTable& table, const Fleet& fleet, const VmRef& vm) {
  return (vm.spec != nullptr && vm.spec->local_disks) || AreLocal(fleet, table.disks(vm.id));
}

std::string ExplainLocalDisks(const Fleet& fleet, const stored::Disks& disks) {
  if (!AreUndeclaredLocal(fleet, disks)) return "it has local disks";
  return "it has local disks (if they are shared, declare that with pool set NAME --nodes SELECTOR "
         "--default-storage)";
}

void SetDiskHost(const LifecycleTable& table, stored::Disks& disks) {
  stored::Disks::Host& host = *disks.mutable_host();
  host.set_node(disks.node());
  host.set_node_name(disks.node_name());
  host.set_registration(disks.node_registration());
  host.set_id(table.node(NodeId{disks.node()}).host_id());
}

NodeId FindDiskHost(const LifecycleTable& table, const Fleet& fleet, const stored::Disks& disks) {
  if (!disks.has_host()) return FindLastNode(fleet, disks);  // which may be making them
  const stored::Disks::Host& host = disks.host();
  const NodeId node{host.node()};
  const bool is_same = fleet.Contains(node) &&
                       fleet.registration(node) == RegistrationId{host.registration()} &&
                       (host.id().empty() || host.id() == table.node(node).host_id());
  return is_same ? node : kNoNode;
}

std::string ExplainUnreachedDisks(const Fleet& fleet, NodeId node, const stored::Disks& disks) {
  if (!IsOutsidePool(fleet, node, disks.pool())) return "";
  return absl::StrCat("node \"", fleet.name(node), "\" does not reach its disks on pool \"",
                      disks.pool(),
                      "\"; migrate the VM to a node that does, or correct the pool's selector");
}

std::string DescribeForeignGuest(const LifecycleTable& table, NodeId node, uint64_t vm) {
  const auto& guests = table.node(node).unknown_guests();
  const auto guest = std::ranges::find(guests, vm, &stored::UnknownGuest::vm);
  if (guest == guests.end()) return "";
  if (guest->owner_id().empty() && !ClaimsUnmarkedDomain(table, node, vm))
    return "has a guest with the same VM ID, which belongs to a cluster without an owner ID";
  if (!IsForeignMark(table, guest->owner_id())) return "";
  return absl::StrCat(
      "has a guest with the same VM ID, which belongs to the cluster with owner ID ",
      guest->owner_id());
}

DiskReach FindDiskReach(const LifecycleTable& table, const Fleet& fleet, NodeId node,
                        const stored::Disks& disks) {
  const auto is_outside = [&](const std::string& pool) { return IsOutsidePool(fleet, node, pool); };
  if (is_outside(disks.pool())) return DiskReach::kNone;
  const NodeId host = FindDiskHost(table, fleet, disks);
  if (node == host) return DiskReach::kKnown;
  if (disks.local() || std::ranges::any_of(disks.other_pools(), is_outside))
    return DiskReach::kNone;
  if (fleet.pools().Find(disks.pool()) != kNoPool) return DiskReach::kKnown;

  const std::string own = DefaultPoolNameOf(fleet, node);
  const bool has_same_default =
      host != kNoNode ? own == DefaultPoolNameOf(fleet, host)
                      : own.empty() || std::ranges::contains(disks.other_pools(), own);
  // Only a VM that could move suggests that its disks are shared.
  const bool may_share = has_same_default && disks.pool().empty() && !disks.pinned();
  if (may_share && (!own.empty() || disks.report().has_local())) return DiskReach::kKnown;
  if (!may_share && node != FindLastNode(fleet, disks)) return DiskReach::kNone;
  // Programs that report nothing expect other hosts to take over, as in 0.3.0.
  return host == kNoNode || !disks.has_report() ? DiskReach::kAssumed : DiskReach::kNone;
}

}  // namespace blixard::scheduler::lifecycle
