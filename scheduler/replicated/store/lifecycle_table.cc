#include "scheduler/replicated/store/lifecycle_table.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>

#include "absl/strings/str_cat.h"
#include "scheduler/model/load.h"
#include "scheduler/replicated/format/resources_codec.h"

namespace blixard::scheduler {
namespace {

constexpr uint32_t kDefaultPendingPerTenant = 10'000;

stored::Settings WithDefaults(const stored::Settings& given) {
  stored::Settings settings;
  settings.set_lease_seconds(40);
  settings.set_migrations_per_node(2);
  settings.set_migrations_per_cluster(32);
  settings.set_migration_timeout_seconds(1800);
  settings.set_recoveries_per_minute(120);
  settings.set_recovery_hold_seconds(600);
  settings.set_mass_failure_percent(40);
  settings.set_restart_backoff_seconds(10);
  settings.set_max_pending(200'000);
  settings.set_host_settle_seconds(30);
  settings.set_guest_boot_seconds(30);
  settings.set_default_policy(stored::Settings::BALANCED);
  settings.set_failover_reserve_percent(0);
  settings.set_balancer_mode(stored::Settings::OFF);
  settings.set_load_interval_seconds(300);
  settings.set_load_threshold_percent(LoadOptions{}.threshold_percent);
  settings.set_balancer_min_gain(LoadOptions{}.min_gain);
  settings.set_balancer_rest_seconds(3600);
  settings.set_load_aware_placement(given.balancer_mode() == stored::Settings::APPLY);
  settings.MergeFrom(given);
  return settings;
}

// Adds one record to the indexes, or with a sign of -1 removes it.
struct Indexer {
  LifecycleIndexes& index;
  const uint64_t id;
  const int64_t sign;

  void List(std::set<uint64_t>& ids) const {
    if (sign > 0) {
      ids.insert(id);
    } else {
      ids.erase(id);
    }
  }
  template <class Key>
  void List(IdIndex<Key>& ids, const Key& key) const {
    if (sign > 0) {
      ids.emplace(key, id);
    } else {
      ids.erase({key, id});
    }
  }
  void Count(LifecycleIndexes::Counts& counts, const std::string& key, int64_t amount = 1) const {
    if ((counts[key] += sign * amount) == 0) counts.erase(key);
  }

  void Visit(const stored::GuestConfig& config) const {
    const uint64_t data = config.user_data();
    if (data != 0 && (index.user_data_references[data] += sign) == 0)
      index.user_data_references.erase(data);
  }
  void Visit(const stored::VmOptions& options) const {
    if (!options.template_name().empty()) Count(index.vms_by_template, options.template_name());
  }
  void Visit(const stored::UserData& secret) const {
    const auto bytes = static_cast<int64_t>(secret.data().size());
    List(index.user_data);
    index.user_data_bytes += sign * bytes;
    Count(index.user_data_bytes_by_tenant, secret.tenant(), bytes);
  }
  void Visit(const stored::Event& event) const {
    const std::string owner = event.vm_id() == 0 ? "" : event.tenant() + "/";
    const int64_t before = index.event_counts[owner];
    List(index.events_by_subject, event.subject());
    List(index.events_by_owner, owner);
    Count(index.event_counts, owner);
    index.event_owners.erase({before, owner});
    if (before + sign > 0) index.event_owners.emplace(before + sign, owner);
  }
  void Visit(const stored::HostRecord& host) const {
    index.hosts += sign;
    for (const stored::HostRecord::Template& each : host.templates()) {
      Count(index.offering_hosts, each.name());
      if (each.prepares()) Count(index.preparing_hosts, each.name());
      if (!each.tenants().empty()) Count(index.restricting_hosts, each.name());
      if (each.releases()) List(index.releasing_hosts, each.name());
      for (const std::string& mac : each.literal_macs()) {
        const std::pair key(each.name(), mac);
        if ((index.literal_macs[key] += sign) == 0) index.literal_macs.erase(key);
      }
    }
  }
  void Visit(const stored::NodeRecord& node) const {
    if (StateOf(node) == NodeState::kUnhealthy) List(index.unhealthy);
    if (HasAgent(node) && !node.fenced()) index.agents += sign;
    if (node.silent() && !node.fenced()) List(index.silent);
    if (node.unheard() && !node.fenced()) List(index.unheard);
    if (node.fenced()) List(index.fenced);
    if (!node.overload().empty()) List(index.overloaded);
    if (node.awaits_report()) List(index.awaiting_report);
    if (node.second_report() != stored::NodeRecord::NOT_DUE) List(index.awaiting_second_report);
    for (const uint64_t vm : node.unknown_vms()) List(index.nodes_by_unknown_vm, vm);
    for (const stored::UnknownGuest& guest : node.unknown_guests()) {
      if (guest.stopped()) List(index.nodes_by_stopped_guest, guest.vm());
    }
  }

  void Visit(const stored::VmRecord& vm) const {
    Visit(vm.config());
    Visit(vm.options());
    if (vm.cpu() != 0 && (index.cpu_references[vm.cpu()] += sign) == 0)
      index.cpu_references.erase(vm.cpu());
    if (vm.parked()) List(index.parked_by_node, NodeId{vm.node()});
    if (IsUnconfirmed(vm)) List(index.unconfirmed_by_node, NodeId{vm.node()});
    if (IsPaused(vm)) index.paused_vms += sign;
    if (IsBlocked(vm)) index.blocked_vms += sign;
    if (!vm.warning().empty()) index.warned_vms += sign;
    if (vm.has_migration()) List(index.migrations_by_operation, vm.migration().operation());
    if (IsMigrating(vm)) {
      List(index.transfers_by_node, NodeId{vm.node()});
      List(index.transfers_by_node, NodeId{vm.migration().target()});
    }
    if (vm.observed() == stored::VM_FAILED) List(index.failed_vms);
    if (vm.booting()) List(index.booting_vms);
    if (vm.migration().follows_unit()) List(index.tied_migrations);
    if (vm.preempted_by() != 0) List(index.victims_by_operation, vm.preempted_by());
  }

  void Visit(const stored::Disks& disks) const {
    if (disks.state() != stored::Disks::KEPT) return;
    Count(index.kept_disks_by_tenant, disks.tenant());
    index.kept_disks += sign;
    index.kept_disk_gib += sign * disks.quota_gib();
  }

  void Visit(const stored::Hold& hold) const {
    List(index.holds_by_node, NodeId{hold.node()});
    if (hold.operation() != 0) List(index.holds_by_operation, hold.operation());
    if (hold.kind() == stored::Hold::SHRINK) List(index.shrinks_by_vm, hold.vm());
    if (hold.kind() == stored::Hold::TERMINATING) List(index.terminations_by_vm, hold.vm());
  }

  void Visit(const stored::Operation& operation) const {
    if (IsFinished(operation)) return List(index.history, operation.ended());
    if (operation.kind() != stored::Operation::PLACE) List(index.active);
    if (operation.node() != 0) List(index.operations_by_node, NodeId{operation.node()});
    if (operation.kind() == stored::Operation::MAINTAIN) List(index.maintenances);
    if (operation.has_deletion()) List(index.deletions_by_vm, operation.deletion().vm());
    if (operation.deadline() != 0) List(index.deadlines, operation.deadline());
    if (operation.kind() != stored::Operation::RESERVE) return;
    List(index.reservations_by_tenant, operation.tenant());
    Count(index.reservation_counts, operation.tenant());
  }

  // A reservation keeps the constraints of its slots in a submission that does not wait.
  void Visit(const stored::Submission& submission) const {
    Visit(submission.config());
    if (submission.vm() != 0) Visit(submission.options());
    if (!submission.wait() && !submission.preempt()) return;
    const auto bytes = static_cast<int64_t>(submission.batch().size());
    index.pending_bytes += sign * bytes;
    Count(index.pending_bytes_by_tenant, submission.tenant(), bytes);
    for (const std::string& group : submission.groups()) Count(index.preempted_by_group, group);
    for (const NewVm& vm : ReadBatch(submission.batch())) {
      Count(index.pending_by_tenant, submission.tenant());
      const std::string name = absl::StrCat(submission.tenant(), "/", vm.name);
      if (sign > 0) {
        index.pending_names[name] = id;
      } else {
        index.pending_names.erase(name);
      }
    }
  }

  void Visit(const stored::Policy& policy) const {
    List(index.policies, std::pair(policy.kind(), policy.name()));
    if (policy.max_priority() < 0) Count(index.negative_caps, policy.name());
  }

  void Visit(const stored::Record& record) const {
    if (record.has_node()) Visit(record.node());
    if (record.has_vm()) Visit(record.vm());
    if (record.has_disks()) Visit(record.disks());
    if (record.has_hold()) Visit(record.hold());
    if (record.has_operation()) Visit(record.operation());
    if (record.has_submission()) Visit(record.submission());
    if (record.has_policy()) Visit(record.policy());
    if (record.has_event()) Visit(record.event());
    if (record.has_host()) Visit(record.host());
    if (record.has_user_data()) Visit(record.user_data());
    if (record.has_cpu_features() && sign > 0) index.cpus_by_features[record.cpu_features()] = id;
    if (record.has_cpu_features() && sign < 0) index.cpus_by_features.erase(record.cpu_features());
  }
};

}  // namespace

LifecycleTable::LifecycleTable() : settings_(WithDefaults({})) {}

SharedRecord LifecycleTable::Replace(RecordKind kind, uint64_t id, SharedRecord record) {
  SharedRecord previous = records_.Replace(kind, id, record);
  if (previous) Indexer{index_, id, -1}.Visit(previous->value);
  if (record) Indexer{index_, id, 1}.Visit(record->value);
  if (kind == RecordKind::kCluster) settings_ = WithDefaults(cluster().settings());
  return previous;
}

const stored::Record& LifecycleTable::At(RecordKind kind, uint64_t id) const {
  const stored::Record* record = records_.Find(kind, id);
  return record ? *record : stored::Record::default_instance();
}

const stored::Record& LifecycleTable::FindPolicy(stored::Policy::Kind kind,
                                                 absl::string_view name) const {
  const std::vector<uint64_t> ids = IdsOf(index_.policies, std::pair(kind, std::string(name)));
  return ids.empty() ? stored::Record::default_instance() : At(RecordKind::kPolicy, ids[0]);
}

// The default tenant is the operators' own, so only named tenants start with limits.
stored::Policy LifecycleTable::DefaultTenantPolicy(absl::string_view tenant) const {
  stored::Policy policy;
  policy.set_max_priority(tenant.empty() ? INT32_MAX : 0);
  policy.set_max_pending(tenant.empty() ? settings_.max_pending() : kDefaultPendingPerTenant);
  return policy;
}

stored::Policy LifecycleTable::TenantPolicy(absl::string_view tenant) const {
  stored::Policy policy = DefaultTenantPolicy(tenant);
  policy.MergeFrom(FindPolicy(stored::Policy::TENANT, tenant).policy());
  return policy;
}

uint64_t LifecycleTable::FindPending(const VmKey& key) const {
  if (index_.pending_names.empty() || std::max(key.tenant.size(), key.name.size()) > kMaxNameBytes)
    return 0;
  std::array<char, 2 * kMaxNameBytes + 1> name;
  size_t size = key.tenant.copy(name.data(), kMaxNameBytes);
  name[size++] = '/';
  size += key.name.copy(name.data() + size, kMaxNameBytes);
  const auto found = index_.pending_names.find(absl::string_view(name.data(), size));
  return found == index_.pending_names.end() ? 0 : found->second;
}

uint32_t LifecycleTable::CountBookedHolds(NodeId node) const {
  uint32_t count = 0;
  for (const uint64_t id : IdsOf(index_.holds_by_node, node)) count += IsBooked(hold(id));
  return count;
}

std::vector<NewVm> ReadBatch(absl::string_view batch) {
  VmBatchReader reader;
  if (!reader.Open(batch)) return {};
  std::vector<NewVm> vms;
  while (vms.size() < reader.size()) {
    const std::optional<NewVm> vm = reader.Next();
    if (!vm) return {};
    vms.push_back(*vm);
  }
  return vms;
}

Resources SizeOf(const NewVm& vm) {
  memory::ByteReader in(vm.needs);
  return vm.needs.empty() ? vm.resources : GetResources(in);
}

const Policy& LifecycleTable::default_policy() const {
  const bool spreads = settings().default_policy() == stored::Settings::MOST_AVAILABLE;
  return spreads ? *scheduler::FindPolicy("most_available") : kPolicies.front();
}

}  // namespace blixard::scheduler
