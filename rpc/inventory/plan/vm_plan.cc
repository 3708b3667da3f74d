#include "rpc/inventory/plan/vm_plan.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/plan/matching.h"
#include "rpc/inventory/plan/names.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/inventory/plan/vm_changes.h"
#include "rpc/inventory/readers/record.h"
#include "scheduler/core/names.h"

namespace blixard::rpc::inventory {
namespace {

// An item, and what it corresponds to in the cluster.
struct Entry {
  Item* item = nullptr;
  std::string tenant{};
  const v1::Node* node = nullptr;
  const v1::Vm* vm = nullptr;
  Match match{};

  Identity identity() const { return IdentityOf(*item, node != nullptr ? node->name() : ""); }

  bool grows() const {
    const v1::Resources& old = vm->resources();
    return item->vcpu_milli > old.vcpu_milli() || item->memory_mib > old.memory_mib() ||
           item->disk_gib > old.disk_gib();
  }
};

const char* SkipReason(const Entry& entry) {
  if (entry.vm != nullptr && entry.vm->status().desired() != v1::VM_STATE_STOPPED) {
    return "no longer running, but still recorded; see --keep-stopped and blixardctl vm delete";
  }
  switch (entry.item->state) {
    case ItemState::kPending:
      return "skipped pending VMs";
    case ItemState::kTemplate:
      return "skipped templates and placeholders";
    case ItemState::kDeleted:
      return "skipped deleted VMs";
    default:
      return "skipped stopped VMs (--keep-stopped imports them)";
  }
}

class VmPlanner {
 public:
  VmPlanner(const ClusterView& cluster, const VmImportOptions& options, Plan& plan)
      : cluster_(cluster),
        options_(options),
        plan_(plan),
        context_{.options = options,
                 .nodes = NodeFinder(cluster.nodes),
                 .usage = Usage(cluster),
                 .groups = GroupPlanner(cluster, plan)} {}

  void Run(std::vector<Item>& items) {
    std::vector<Entry> entries;
    for (Item& item : items) {
      const bool has_own_tenant = options_.namespace_as_tenant && !item.scope.empty();
      entries.push_back(
          {.item = &item,
           .tenant = has_own_tenant ? DeriveName(item.scope) : TenantOrDefault(options_.tenant),
           .node = item.node.empty() ? nullptr : context_.nodes.Find(item)});
    }
    MatchAll(entries);
    for (const Entry& entry : entries)
      context_.groups.AddRules(*entry.item, entry.tenant, entry.vm);
    context_.groups.AssignGroups();
    // Free capacity before using it. Adoptions come last, because they need none.
    const auto new_vms = std::stable_partition(
        entries.begin(), entries.end(), [](const Entry& entry) { return entry.vm != nullptr; });
    std::stable_partition(entries.begin(), new_vms,
                          [](const Entry& entry) { return !entry.grows(); });
    for (const Entry& entry : entries) PlanEntry(entry);
    WarnAboutMissing(entries);
    context_.usage.Report(plan_.warnings);
  }

 private:
  struct Tenant {
    std::vector<Entry*> entries{};
    std::vector<const v1::Vm*> vms{};
  };

  bool IsWanted(const Item& item) const {
    return item.state == ItemState::kRunning ||
           (item.state == ItemState::kStopped && options_.keep_stopped);
  }

  void MatchAll(std::vector<Entry>& entries) {
    std::map<std::string, Tenant> tenants;
    for (Entry& entry : entries) tenants[entry.tenant].entries.push_back(&entry);
    for (const v1::Vm& vm : cluster_.vms) tenants[TenantOrDefault(vm.tenant())].vms.push_back(&vm);
    for (auto& [name, tenant] : tenants) MatchTenant(tenant);
  }

  void MatchTenant(Tenant& tenant) {
    auto& [entries, vms] = tenant;
    const auto unwanted = std::stable_partition(
        entries.begin(), entries.end(), [&](const Entry* entry) { return IsWanted(*entry->item); });
    std::vector<Identity> identities;
    for (const Entry* const entry : entries) identities.push_back(entry->identity());
    std::vector<ExistingObject> existing;
    for (const v1::Vm* const vm : vms)
      existing.push_back(Recognize(vm->name(), vm->labels(), vm->node_name()));
    const std::vector<Match> matches = MatchItems(identities, unwanted - entries.begin(), existing);
    for (size_t i = 0; i < matches.size(); ++i) {
      const Match& match = entries[i]->match = matches[i];
      if (match.existing) entries[i]->vm = std::exchange(vms[*match.existing], nullptr);
      if (match.duplicate_of)
        entries[i]->item->Fail("duplicate of " + entries[*match.duplicate_of]->item->where);
    }
    for (size_t i = 0; i < vms.size(); ++i) {
      if (vms[i] != nullptr) unmatched_.emplace(existing[i].identity, vms[i]);
    }
  }

  // Finds the VM of an earlier import with other tenant flags, which must not be counted twice. A
  // bare name proves nothing, except in the tenant that --namespace-as-tenant replaces.
  const v1::Vm* FindInOtherTenant(const Entry& entry) const {
    const Identity identity = entry.identity();
    if (identity.scope.empty() && identity.id.empty()) return nullptr;
    if (const auto found = unmatched_.find(identity); found != unmatched_.end())
      return found->second;
    auto [vm, end] =
        unmatched_.equal_range({.name = LegacyName(identity.name), .node = identity.node});
    for (; vm != end; ++vm) {
      if (TenantOrDefault(vm->second->tenant()) == TenantOrDefault(options_.tenant))
        return vm->second;
    }
    return nullptr;
  }

  void PlanEntry(const Entry& entry) {
    Item& item = *entry.item;
    if (IsWanted(item))
      return plan_.Add(item, entry.match, item.error.empty() ? PlanChange(entry) : Change());
    ++plan_.skipped;
    plan_.warnings.Add(SkipReason(entry), entry.vm != nullptr ? DisplayName(*entry.vm) : item.name);
  }

  Change PlanChange(const Entry& entry) {
    if (entry.vm != nullptr) return PlanVmUpdate(*entry.item, *entry.vm, entry.node, context_);
    if (const v1::Vm* const twin = FindInOtherTenant(entry)) {
      entry.item->Fail(absl::StrCat("already imported into tenant ",
                                    Quoted(TenantOrDefault(twin->tenant())), " as ", twin->name(),
                                    "; delete that VM first, or keep the earlier tenant flags"));
      return {};
    }
    v1::Vm vm;
    vm.set_name(entry.match.name);
    vm.set_tenant(entry.tenant);
    return PlanNewVm(*entry.item, std::move(vm), entry.node, context_);
  }

  // A file may cover only some nodes and tenants, and says nothing about the others.
  void WarnAboutMissing(const std::vector<Entry>& entries) {
    std::set<std::pair<std::string, std::string>> covered;
    for (const Entry& entry : entries) {
      if (entry.node != nullptr) covered.emplace(entry.tenant, entry.node->name());
    }
    for (const auto& [identity, vm] : unmatched_) {
      if (!covered.contains({TenantOrDefault(vm->tenant()), vm->node_name()})) continue;
      plan_.warnings.Add("kept VMs that are on the file's nodes but not in the file",
                         DisplayName(*vm));
    }
  }

  const ClusterView& cluster_;
  const VmImportOptions& options_;
  Plan& plan_;
  VmContext context_;
  std::multimap<Identity, const v1::Vm*> unmatched_;
};

}  // namespace

absl::StatusOr<Plan> PlanVms(Inventory inventory, const ClusterView& cluster,
                             const VmImportOptions& options) {
  const std::string tenant = TenantOrDefault(options.tenant);
  if (absl::Status valid = scheduler::ValidateName({.field = "--tenant", .value = tenant});
      !valid.ok())
    return valid;
  Plan plan = {.warnings = std::move(inventory.warnings)};
  VmPlanner(cluster, options, plan).Run(inventory.items);
  return plan;
}

}  // namespace blixard::rpc::inventory
