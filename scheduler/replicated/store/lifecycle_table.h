// The replicated state of cluster operations: its records, and indexes derived from them.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_TABLE_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_TABLE_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/policies.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/store/lifecycle_records.h"
#include "scheduler/replicated/store/vm_key.h"

namespace blixard::scheduler {

// Record IDs in the order of a key.
template <class Key>
using IdIndex = std::set<std::pair<Key, uint64_t>>;

// Returns a copy, so that the caller may change the table meanwhile.
template <class Key, class Lookup>
std::vector<uint64_t> IdsOf(const IdIndex<Key>& index, const Lookup& lookup) {
  const std::pair<Key, uint64_t> first(Key(lookup), 0);
  std::vector<uint64_t> ids;
  for (auto at = index.lower_bound(first); at != index.end() && at->first == first.first; ++at)
    ids.push_back(at->second);
  return ids;
}

struct LifecycleIndexes {
  using Counts = absl::flat_hash_map<std::string, int64_t>;

  // Nodes.
  int64_t agents = 0;
  std::set<uint64_t> silent{};   // and not fenced
  std::set<uint64_t> unheard{};  // and not fenced
  std::set<uint64_t> fenced{};
  std::set<uint64_t> awaiting_report{};
  std::set<uint64_t> awaiting_second_report{};
  std::set<uint64_t> unhealthy{};
  std::set<uint64_t> overloaded{};
  IdIndex<uint64_t> nodes_by_unknown_vm{};
  IdIndex<uint64_t> nodes_by_stopped_guest{};  // without an assignment
  int64_t hosts = 0;
  Counts offering_hosts{};                 // by template
  Counts preparing_hosts{};                // likewise
  Counts restricting_hosts{};              // likewise: those that list its tenants
  IdIndex<std::string> releasing_hosts{};  // likewise
  // The number of hosts on which a template (first) has a literal MAC address (second).
  std::map<std::pair<std::string, std::string>, int64_t> literal_macs{};
  // VMs.
  Counts vms_by_template{};  // placed or preempted
  IdIndex<uint64_t> migrations_by_operation{};
  IdIndex<NodeId> transfers_by_node{};   // started migrations, at both ends
  std::set<uint64_t> tied_migrations{};  // of VMs that affinity makes move together
  std::set<uint64_t> failed_vms{};
  std::set<uint64_t> booting_vms{};
  IdIndex<uint64_t> victims_by_operation{};
  IdIndex<NodeId> parked_by_node{};
  IdIndex<NodeId> unconfirmed_by_node{};
  absl::flat_hash_map<std::string, uint64_t> cpus_by_features{};
  absl::flat_hash_map<uint64_t, int64_t> cpu_references{};
  int64_t paused_vms = 0;
  int64_t blocked_vms = 0;  // that cannot start again
  int64_t warned_vms = 0;
  // Disks.
  Counts kept_disks_by_tenant{};
  int64_t kept_disks = 0;
  int64_t kept_disk_gib = 0;
  // User data.
  std::set<uint64_t> user_data{};
  absl::flat_hash_map<uint64_t, int64_t> user_data_references{};
  int64_t user_data_bytes = 0;
  Counts user_data_bytes_by_tenant{};
  // Holds.
  IdIndex<NodeId> holds_by_node{};
  IdIndex<uint64_t> holds_by_operation{};  // reservations and nominations
  IdIndex<uint64_t> shrinks_by_vm{};
  IdIndex<uint64_t> terminations_by_vm{};
  // Unfinished operations, except for the history.
  std::set<uint64_t> active{};        // all but pending requests
  std::set<uint64_t> maintenances{};  // one at most
  IdIndex<NodeId> operations_by_node{};
  IdIndex<std::string> reservations_by_tenant{};
  Counts reservation_counts{};  // the same, for lookups that must not allocate
  IdIndex<uint64_t> deletions_by_vm{};
  IdIndex<uint64_t> deadlines{};
  IdIndex<uint64_t> history{};  // finished operations, oldest first
  // Events. An owner is a tenant, or all nodes together.
  IdIndex<uint64_t> events_by_subject{};
  IdIndex<std::string> events_by_owner{};
  Counts event_counts{};                                     // by owner
  std::set<std::pair<int64_t, std::string>> event_owners{};  // by their counts
  // The pending queue.
  absl::flat_hash_map<std::string, uint64_t> pending_names{};  // "tenant/name" of each VM
  Counts pending_by_tenant{};
  Counts preempted_by_group{};
  int64_t pending_bytes = 0;
  Counts pending_bytes_by_tenant{};

  IdIndex<std::pair<stored::Policy::Kind, std::string>> policies{};
  Counts negative_caps{};  // the tenants that may not use the default priority
};

// Pointers and references to a record are valid until it is replaced. Copyable. Not thread-safe.
class LifecycleTable {
 public:
  LifecycleTable();

  // Returns the previous record, if any. A null `record` erases it.
  SharedRecord Replace(RecordKind kind, uint64_t id, SharedRecord record);

  const LifecycleRecords& records() const { return records_; }
  const LifecycleIndexes& index() const { return index_; }
  bool Has(RecordKind kind, uint64_t id) const { return records_.Find(kind, id) != nullptr; }

  // Each returns an empty message if there is no such record.
  const stored::ClusterRecord& cluster() const { return At(RecordKind::kCluster, 0).cluster(); }
  const stored::NodeRecord& node(NodeId id) const {
    return At(RecordKind::kNode, static_cast<uint32_t>(id)).node();
  }
  const stored::HostRecord& host(NodeId id) const {
    return At(RecordKind::kHost, static_cast<uint32_t>(id)).host();
  }
  const stored::UserData& user_data(uint64_t id) const {
    return At(RecordKind::kUserData, id).user_data();
  }
  // Those of the VM's running guest; empty if they are unknown.
  const std::string& cpu_features(const stored::VmRecord& vm) const {
    return At(RecordKind::kCpuFeatures, vm.cpu()).cpu_features();
  }
  const stored::VmRecord& vm(uint64_t id) const { return At(RecordKind::kVm, id).vm(); }
  const stored::Disks& disks(uint64_t vm) const { return At(RecordKind::kDisks, vm).disks(); }
  const stored::Hold& hold(uint64_t id) const { return At(RecordKind::kHold, id).hold(); }
  const stored::Operation& operation(uint64_t id) const {
    return At(RecordKind::kOperation, id).operation();
  }
  const stored::Event& event(uint64_t id) const { return At(RecordKind::kEvent, id).event(); }
  uint64_t last_event() const { return records_.FindLastId(RecordKind::kEvent); }
  const stored::PlannedMove& move(uint64_t id) const { return At(RecordKind::kMove, id).move(); }
  const stored::Submission& submission(uint64_t id) const {
    return At(RecordKind::kSubmission, id).submission();
  }
  const stored::MaintenanceOrder& maintenance_order(uint64_t id) const {
    return At(RecordKind::kMaintenanceOrder, id).maintenance_order();
  }
  // The ID of the unfinished rolling maintenance, or 0.
  uint64_t FindMaintenance() const {
    return index_.maintenances.empty() ? 0 : *index_.maintenances.begin();
  }
  const stored::Record& FindPolicy(stored::Policy::Kind kind, absl::string_view name) const;

  // Both fill in the defaults.
  const Policy& default_policy() const;  // of VMs that name none
  const stored::Settings& settings() const { return settings_; }
  stored::Policy TenantPolicy(absl::string_view tenant) const;
  stored::Policy DefaultTenantPolicy(absl::string_view tenant) const;  // without its record

  // Returns the operation of a pending VM, or 0. Does not allocate.
  uint64_t FindPending(const VmKey& key) const;
  // The holds that the ledger counts among the node's VMs.
  uint32_t CountBookedHolds(NodeId node) const;

  // No VM starts after a restore until every node with an agent has reported or been fenced.
  bool is_restoring() const { return !unreported_nodes().empty(); }
  // Those whose first report is missing, and then those whose second is.
  const std::set<uint64_t>& unreported_nodes() const {
    return index_.awaiting_report.empty() ? index_.awaiting_second_report : index_.awaiting_report;
  }

 private:
  const stored::Record& At(RecordKind kind, uint64_t id) const;

  LifecycleRecords records_;
  LifecycleIndexes index_;
  stored::Settings settings_;
};

// The VMs point into `batch`. Returns none if it is malformed.
std::vector<NewVm> ReadBatch(absl::string_view batch);
// A VM with constraints carries its size inside them.
Resources SizeOf(const NewVm& vm);

inline bool IsFinished(const stored::Operation& operation) {
  return operation.state() >= stored::Operation::SUCCEEDED;
}
inline bool HasTenant(const stored::Operation& operation) {
  return operation.kind() == stored::Operation::MIGRATE ||
         operation.kind() == stored::Operation::PLACE ||
         operation.kind() == stored::Operation::RESERVE ||
         operation.kind() == stored::Operation::DELETE;
}
inline bool IsBooked(const stored::Hold& hold) {
  return hold.vcpu_milli() > 0 || hold.kind() == stored::Hold::SHRINK;
}
// Whether it is the guest of a deleted VM, and still counts toward its tenant's quota.
inline bool IsChargedDeletion(const stored::Hold& hold) {
  return hold.kind() == stored::Hold::TERMINATING && hold.charges_size() && IsBooked(hold);
}
inline uint64_t GenerationOf(const LifecycleTable& table, const stored::VmRecord& vm) {
  return table.cluster().generation_base() + vm.generation() + 1;
}
// Of the order to remove a guest. A forced quorum raises the base above the stored one.
inline uint64_t GenerationOf(const LifecycleTable& table, const stored::Hold& termination) {
  return std::max(termination.generation(), table.cluster().generation_base());
}
// After a hold (lifecycle/editor/unconfirmed.h).
inline bool IsUnconfirmed(const stored::VmRecord& vm) {
  return vm.unconfirmed() != stored::VmRecord::CONFIRMED;
}
inline bool IsAtRest(const stored::VmRecord& vm) {
  return vm.observed() == stored::VM_STOPPED || vm.observed() == stored::VM_FAILED;
}
// Whether the guest needs no memory. One that will start again by itself does.
inline bool StaysStopped(const stored::VmRecord& vm) { return vm.stopped() && IsAtRest(vm); }
inline bool IsMigrating(const stored::VmRecord& vm) {
  return vm.migration().phase() != stored::Migration::QUEUED;
}
inline bool IsPaused(const stored::VmRecord& vm) {
  return vm.status().pause() != 0 && vm.observed() == stored::VM_RUNNING;
}
// Whether any start or move would lose data, or could make the VM run twice.
inline bool IsBlocked(const stored::VmRecord& vm) {
  return !vm.unblocked() &&
         !(vm.status().changed_disks().empty() && vm.status().departure().empty());
}
// Whether a start on another node would.
inline bool IsTiedToNode(const stored::VmRecord& vm) {
  return IsBlocked(vm) || (!vm.unblocked() && !vm.status().local_state().empty());
}
inline bool HasAgent(const stored::NodeRecord& node) { return node.incarnation() != 0; }
// Whether the node has an agent that reports the status of its host and guests.
inline bool HasHostStatus(const LifecycleTable& table, NodeId node) {
  return HasAgent(table.node(node)) && table.Has(RecordKind::kHost, static_cast<uint32_t>(node));
}
// A VM without a record should run, and counts as running unless an agent has yet to report it.
inline stored::VmState ImplicitState(const LifecycleTable& table, NodeId node) {
  return HasAgent(table.node(node)) ? stored::VM_STARTING : stored::VM_RUNNING;
}
inline stored::VmState ObservedState(const stored::VmRecord& vm) {
  return IsMigrating(vm) ? stored::VM_MIGRATING : vm.observed();
}

// Why the node's host cannot run guests; empty if it can.
inline absl::string_view ProblemOf(const stored::NodeRecord& node) {
  if (!node.problem().empty() || !node.storage_lost()) return node.problem();
  return "all of its guests have paused with I/O errors, so it may have filled or lost its "
         "storage; they resume by themselves once you free space or repair the storage";
}
// The values are those of NodeStatus.State in the API.
enum class NodeState : uint8_t { kReady, kSilent, kFenced, kAwaitingReport, kUnhealthy, kUnheard };
inline NodeState StateOf(const stored::NodeRecord& node) {
  if (node.fenced()) return NodeState::kFenced;
  if (node.silent()) return NodeState::kSilent;
  if (node.unheard()) return NodeState::kUnheard;
  if (!ProblemOf(node).empty()) return NodeState::kUnhealthy;
  return node.awaits_report() ? NodeState::kAwaitingReport : NodeState::kReady;
}
// No heartbeat has arrived for a lease. Only `silent` permits a fence or a restart elsewhere.
inline bool IsOverdue(const stored::NodeRecord& node) { return node.silent() || node.unheard(); }
inline bool IsUnavailable(const stored::NodeRecord& node) {
  return IsOverdue(node) || node.fenced();
}
// A fenced node that has joined again may have guests again.
inline bool IsOff(const stored::NodeRecord& node) {
  return node.fenced() && node.incarnation() == node.fenced_incarnation();
}
// Whether a restored cluster waits for the node's first or second report.
inline bool OwesReport(const stored::NodeRecord& node) {
  return node.awaits_report() || node.second_report() != stored::NodeRecord::NOT_DUE;
}
// Whether its agent, if any, can carry out orders now.
inline bool IsHealthy(const stored::NodeRecord& node) {
  return !IsUnavailable(node) && node.problem().empty();
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_TABLE_H_
