#include "rpc/cli/manifest/apply_plan.h"

#include <set>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/manifest/manifest_writer.h"
#include "rpc/cli/manifest/object_changes.h"
#include "rpc/cli/manifest/objects.h"
#include "rpc/inventory/plan/usage.h"
#include "rpc/inventory/plan/vm_changes.h"
#include "rpc/service/specs.h"
#include "scheduler/model/names.h"
#include "scheduler/model/pool_spec.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc::manifest {
namespace {

using google::protobuf::Message;
using inventory::Request;
using inventory::Stage;

struct Changes {
  std::set<std::string> keys{};  // at the top level of the object
  std::vector<std::string> texts{};
};

Changes Compare(const Message& live, const Message& wanted) {
  const Attributes before = ListAttributes(live);
  const Attributes after = ListAttributes(wanted);
  Attributes both = before;
  both.insert(after.begin(), after.end());
  Changes changes;
  for (const auto& [path, value] : both) {
    if (before.contains(path) && after.contains(path) && after.at(path) == value) continue;
    changes.keys.insert(path.substr(0, path.find('.')));
    changes.texts.push_back(absl::StrCat(path, ": ", before.contains(path) ? value : "(none)",
                                         " -> ", after.contains(path) ? after.at(path) : "(none)"));
  }
  return changes;
}

absl::Status Invalid(const auto&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

absl::Status CheckName(absl::string_view field, const std::string& name) {
  return scheduler::ValidateName({.field = field, .value = name});
}

std::string OwnerOf(const LabelMap& labels) {
  return labels.contains(kOwnerLabel) ? labels.at(kOwnerLabel) : "";
}

class ApplyPlanner {
 public:
  ApplyPlanner(const ManifestReader& files, const LiveObjects& live, const ApplyOptions& options)
      : files_(files),
        manifest_(files.manifest()),
        live_(live),
        options_(options),
        name_(manifest_.has_name() ? manifest_.name() : "default"),
        owner_(options.tenant.empty() ? name_ : absl::StrCat(options.tenant, "/", name_)) {}

  absl::StatusOr<ApplyPlan> Run() && {
    if (const absl::Status valid = CheckName("name", name_); !valid.ok())
      return files_.ErrorAt(manifest_, valid.message());
    if (manifest_.has_settings() && !options_.tenant.empty())
      return files_.ErrorAt(manifest_.settings(), OutOfScopeError("settings").message());
    if (manifest_.has_settings()) PlanSettings();
    absl::Status status = PlanAll(manifest_.nodes());
    if (status.ok()) status = PlanAll(manifest_.tenants());
    if (status.ok()) status = PlanAll(manifest_.groups());
    if (status.ok()) status = PlanAll(manifest_.pools());
    if (status.ok()) status = PlanAll(manifest_.vms());
    if (status.ok() && options_.prune) status = PlanPruning();
    if (!status.ok()) return status;
    status = CheckUnknownGuests();
    if (!status.ok()) return status;
    return std::move(plan_);
  }

 private:
  absl::Status PlanAll(const auto& objects) {
    for (const auto& object : objects) {
      absl::Status status = CheckName("name", object.name());
      if constexpr (requires { object.tenant(); }) {
        if (object.has_tenant()) status.Update(CheckName("tenant", object.tenant()));
      }
      const std::string subject = SubjectOf(object);
      if (!options_.tenant.empty()) status.Update(CheckScope(subject, object));
      if (status.ok() && !stated_.insert(subject).second)
        status = Invalid("name: ", subject, " is defined twice");
      if (status.ok()) status = Plan(subject, object);
      if (!status.ok()) return files_.ErrorAt(object, status.message());
    }
    return absl::OkStatus();
  }

  absl::Status OutOfScopeError(const std::string& subject) const {
    return Invalid(
        subject,
        ": --tenant, the context or the credentials allow only the VMs and groups of tenant ",
        options_.tenant);
  }

  template <class Object>
  absl::Status CheckScope(const std::string& subject, const Object& object) const {
    if constexpr (requires { object.tenant(); }) {
      if (object.has_tenant() && object.tenant() != options_.tenant)
        return Invalid("tenant: ", object.tenant(),
                       " contradicts the tenant of --tenant or the context, ", options_.tenant);
      if (object.has_tenant() || std::is_same_v<Object, Vm>) return absl::OkStatus();
      return OutOfScopeError("shared " + subject);
    }
    return OutOfScopeError(subject);
  }

  std::string TenantOf(const Vm& vm) const {
    return inventory::TenantOrDefault(vm.has_tenant() ? vm.tenant() : options_.tenant);
  }
  static std::string NameGroup(const std::string& tenant, const std::string& name) {
    return absl::StrCat("group ", tenant, tenant.empty() ? "" : "/", name);
  }
  static std::string NameVm(const LiveObjects::Key& key) {
    return absl::StrCat("VM ", key.first == "default" ? "" : key.first + "/", key.second);
  }
  static std::string SubjectOf(const Node& node) { return "node " + node.name(); }
  static std::string SubjectOf(const Pool& pool) { return "pool " + pool.name(); }
  static std::string SubjectOf(const Tenant& tenant) { return "tenant " + tenant.name(); }
  static std::string SubjectOf(const Group& group) {
    return NameGroup(group.tenant(), group.name());
  }
  std::string SubjectOf(const Vm& vm) const { return NameVm({TenantOf(vm), vm.name()}); }

  void Create(Phase phase, const std::string& subject, const Message& object,
              std::vector<Request> requests) {
    Attributes attributes = ListAttributes(object);
    attributes.erase("name");
    attributes.erase("tenant");
    const std::string text = absl::StrJoin(attributes, "; ", absl::PairFormatter(": "));
    plan_[phase].changes.push_back(
        {Stage::kCreate, absl::StrCat("create ", subject, text.empty() ? "" : ": ", text),
         std::move(requests)});
  }

  void Update(Phase phase, const std::string& subject, const Changes& changes,
              std::vector<Request> requests, Stage stage = Stage::kUpdate) {
    if (changes.texts.empty()) {
      ++plan_[phase].unchanged;
      return;
    }
    plan_[phase].changes.push_back(
        {stage, absl::StrCat("update ", subject, ": ", absl::StrJoin(changes.texts, "; ")),
         std::move(requests)});
  }

  // An object that has moved to another named manifest must not be pruned with its first one.
  void SetOwner(const std::string& subject, const LabelMap& live, LabelMap& wanted,
                Changes& changes) {
    const std::string owner = OwnerOf(live);
    if (owner.empty()) return;
    wanted[kOwnerLabel] = manifest_.has_name() ? owner_ : owner;
    if (wanted[kOwnerLabel] == owner) return;
    plan_[kDefinitions].warnings.Add("taken over from the manifest " + owner, subject);
    changes.keys.insert("labels");
    changes.texts.push_back(absl::StrCat("manifest: ", owner, " -> ", owner_));
  }

  // Sends only what differs, which an older cluster may then accept.
  void PlanSettings() {
    v1::UpdateSettingsRequest request;
    v1::ClusterSettings& wanted = *request.mutable_settings() = DefaultSettings();
    wanted.MergeFrom(manifest_.settings());
    const Changes changes = Compare(live_.EffectiveSettings(), wanted);
    for (int i = 0; i < v1::ClusterSettings::descriptor()->field_count(); ++i) {
      const auto* const field = v1::ClusterSettings::descriptor()->field(i);
      if (!changes.keys.contains(std::string(field->name())))
        v1::ClusterSettings::GetReflection()->ClearField(&wanted, field);
    }
    Update(kSettings, "settings", changes, {request});
  }

  absl::Status Plan(const std::string& subject, const Node& stated) {
    absl::StatusOr<v1::Node> wanted = ToApi(stated);
    if (!wanted.ok()) return wanted.status();
    LabelMap& labels = *wanted->mutable_traits()->mutable_labels();
    const auto live = live_.nodes.find(stated.name());
    if (live == live_.nodes.end()) {
      labels[kOwnerLabel] = owner_;
      Create(kDefinitions, subject, FromApi(*wanted), {CreateNode(*wanted)});
      return Validate(*wanted);
    }
    if (KeepReportedState(live->second, stated, *wanted))
      plan_[kDefinitions].warnings.Add(
          "kept the hardware that the agent reports, which differs from the file", stated.name());
    Changes changes = Compare(FromApi(live->second), FromApi(*wanted));
    SetOwner(subject, live->second.traits().labels(), labels, changes);
    Update(kDefinitions, subject, changes, {UpdateNode(live->second, *wanted)});
    return Validate(*wanted);
  }

  absl::Status Plan(const std::string& subject, const Tenant& stated) {
    const absl::StatusOr<v1::TenantAmounts> quota = ToApi(stated.quota());
    if (!quota.ok()) return quota.status();
    v1::SetQuotaRequest set_quota;
    set_quota.set_tenant(stated.name());
    *set_quota.mutable_quota() = *quota;
    v1::SetTenantLimitsRequest set_limits;
    v1::TenantLimits& limits = *set_limits.mutable_limits() = live_.DefaultLimits(stated.name());
    if (stated.has_max_priority()) limits.set_max_priority(stated.max_priority());
    if (stated.has_max_pending()) limits.set_max_pending(stated.max_pending());
    const Changes changes = Compare(live_.DescribeTenant(stated.name()),
                                    live_.DescribeTenant(stated.name(), *quota, limits));
    if (!changes.keys.contains("max_priority")) limits.clear_max_priority();
    if (!changes.keys.contains("max_pending")) limits.clear_max_pending();
    std::vector<Request> requests;
    if (changes.keys.contains("quota")) requests.emplace_back(set_quota);
    if (limits.has_max_priority() || limits.has_max_pending()) requests.emplace_back(set_limits);
    Update(kDefinitions, subject, changes, std::move(requests));
    return scheduler::ValidateQuota("quota", ToQuota(*quota));
  }

  absl::Status Plan(const std::string& subject, const Group& stated) {
    const absl::StatusOr<v1::Group> group = ToApi(stated);
    if (!group.ok()) return group.status();
    Group wanted = FromApi(*group);
    v1::SetDisruptionBudgetRequest set_budget;
    set_budget.mutable_budget()->set_group(stated.name());
    set_budget.mutable_budget()->set_tenant(stated.tenant());
    if (stated.has_max_unavailable()) {
      wanted.set_max_unavailable(stated.max_unavailable());
      set_budget.mutable_budget()->set_max_unavailable(stated.max_unavailable());
    }
    const auto with_rules = [&](auto request) -> Request {
      request.set_name(stated.name());
      request.set_tenant(stated.tenant());
      *request.mutable_rules() = group->rules();
      return request;
    };
    std::vector<Request> requests;
    if (const auto live = live_.groups.find({stated.tenant(), stated.name()});
        live == live_.groups.end()) {
      requests.push_back(with_rules(v1::CreateGroupRequest()));
      if (stated.has_max_unavailable()) requests.emplace_back(set_budget);
      Create(kDefinitions, subject, wanted, std::move(requests));
    } else {
      if (!live_.knows_budgets && wanted.has_max_unavailable()) {
        wanted.clear_max_unavailable();
        plan_[kDefinitions].warnings.Add("ignored max_unavailable, which the caller may not read",
                                         subject);
      }
      const Changes changes = Compare(live_.DescribeGroup(live->second), wanted);
      v1::PatchGroupRequest patch;
      patch.set_if_version(live->second.version());
      patch.set_remove_all(true);
      if (changes.keys.contains("rules")) requests.push_back(with_rules(patch));
      if (changes.keys.contains("max_unavailable")) requests.emplace_back(set_budget);
      Update(kDefinitions, subject, changes, std::move(requests));
    }
    return scheduler::ValidateRules("rules", ToRules(group->rules()));
  }

  absl::Status Plan(const std::string& subject, const Pool& stated) {
    const absl::StatusOr<v1::Pool> wanted = ToApi(stated);
    if (!wanted.ok()) return wanted.status();
    v1::SetPoolRequest request;
    request.set_name(stated.name());
    *request.mutable_selector()->mutable_expressions() = wanted->selector();
    wanted->has_capacity() ? request.set_capacity(wanted->capacity()) : request.set_unlimited(true);
    request.set_overcommit(wanted->overcommit());
    request.set_default_storage(wanted->default_storage());
    if (const auto live = live_.pools.find(stated.name()); live == live_.pools.end()) {
      Create(kPools, subject, FromApi(*wanted), {request});
    } else {
      Update(kPools, subject, Compare(FromApi(live->second), FromApi(*wanted)), {request},
             wanted->default_storage() ? Stage::kGrow : Stage::kUpdate);
    }
    scheduler::PoolSpec spec = {.name = stated.name(),
                                .selector = ToExpressions(wanted->selector()),
                                .overcommit = wanted->overcommit()};
    if (wanted->has_capacity()) spec.capacity = wanted->capacity();
    return scheduler::ValidatePool(spec);
  }

  absl::Status CheckReferences(const v1::Vm& vm) const {
    const auto has_group = [&](const std::string& tenant, const std::string& name) {
      return live_.groups.contains({tenant, name}) || stated_.contains(NameGroup(tenant, name));
    };
    for (const std::string& group : vm.needs().groups()) {
      if (!has_group("", group) && !has_group(vm.tenant(), group))
        return Invalid("groups: group \"", group, "\" is neither in the file nor in the cluster");
    }
    const auto check_pool = [&](const char* key, const std::string& name) {
      const bool exists = name.empty() || !live_.knows_pools || live_.pools.contains(name) ||
                          stated_.contains("pool " + name);
      return exists
                 ? absl::OkStatus()
                 : Invalid(key, ": pool \"", name, "\" is neither in the file nor in the cluster");
    };
    absl::Status status = check_pool("storage_pool", vm.needs().storage_pool());
    for (const v1::NamedAmount& pool : vm.needs().pools())
      status.Update(check_pool("pools", pool.name()));
    return status;
  }

  absl::Status Plan(const std::string& subject, const Vm& stated) {
    absl::StatusOr<v1::Vm> wanted = ToApi(stated);
    if (!wanted.ok()) return wanted.status();
    wanted->set_tenant(TenantOf(stated));
    absl::Status status;
    if (const auto live = live_.vms.find({wanted->tenant(), stated.name()});
        live == live_.vms.end()) {
      PlanNewVm(subject, stated, *wanted);
    } else {
      status = PlanVmUpdate(subject, stated, live->second, *wanted);
    }
    status.Update(Validate(*wanted));
    status.Update(CheckReferences(*wanted));
    return status;
  }

  void PlanNewVm(const std::string& subject, const Vm& stated, v1::Vm& wanted) {
    (*wanted.mutable_labels())[kOwnerLabel] = owner_;
    Vm shown = FromApi(wanted);
    if (stated.stopped()) shown.set_stopped(true);
    if (stated.has_exported_id() && stated.has_template_()) {
      shown.set_stopped(true);
      plan_[kVms].warnings.Add(
          "created stopped, because disks follow VM IDs and an export is no backup; check the "
          "disks, then run blixardctl vm start",
          inventory::DisplayName(wanted));
    }
    if (!shown.stopped()) started_vms_.push_back(inventory::DisplayName(wanted));
    Create(kVms, subject, shown, {CreateVm(wanted, stated, shown.stopped())});
  }

  absl::Status PlanVmUpdate(const std::string& subject, const Vm& stated, const v1::Vm& live,
                            v1::Vm& wanted) {
    const std::string& template_name = live.status().options().template_name();
    if (!template_name.empty() && template_name != stated.template_())
      return Invalid("template: ", subject, " has the template ", template_name,
                     ", which cannot change");
    if (!stated.has_storage_pool() && !stated.local_disks()) {
      wanted.mutable_needs()->set_storage_pool(live.needs().storage_pool());
      if (!stated.has_local_disks())
        wanted.mutable_needs()->set_local_disks(live.needs().local_disks());
    }
    Changes changes = Compare(FromApi(live), FromApi(wanted));
    SetOwner(subject, live.labels(), *wanted.mutable_labels(), changes);
    const v1::Resources& from = live.resources();
    const v1::Resources& to = wanted.resources();
    const bool grows = to.vcpu_milli() > from.vcpu_milli() || to.memory_mib() > from.memory_mib() ||
                       to.disk_gib() > from.disk_gib();
    Update(kVms, subject, changes, UpdateVm(live, wanted, changes.keys),
           grows ? Stage::kGrow : Stage::kUpdate);
    return absl::OkStatus();
  }

  // After a restore, a VM that the cluster lacks may still run. Creating it would start a second
  // copy.
  absl::Status CheckUnknownGuests() {
    for (const v1::Problem& problem : live_.problems.problems()) {
      if (started_vms_.empty() || (problem.kind() != v1::Problem::UNKNOWN_GUESTS &&
                                   problem.kind() != v1::Problem::UNREPORTED_NODE))
        continue;
      const std::string message =
          absl::StrCat("the new VMs may run already. ", problem.summary(),
                       " See blixardctl cluster problems, and use vm adopt for guests that run");
      if (!options_.dry_run)
        return absl::FailedPreconditionError(message + "; nothing was changed");
      const std::string warning = "apply would refuse, because " + message;
      for (const std::string& vm : started_vms_) plan_[kVms].warnings.Add(warning, vm);
      // In the last phase, so that the dry run still shows the changes of all phases.
      plan_.back().failures = {"apply would change nothing while new VMs may run already"};
    }
    return absl::OkStatus();
  }

  absl::Status PlanPruning() {
    if (!files_.completeness().ok())
      return Invalid("--prune refuses a file that may be incomplete: ",
                     files_.completeness().message());
    if (stated_.empty())
      return Invalid("--prune refuses a file without objects, which may be empty by mistake");
    if (!manifest_.has_name())
      return Invalid(
          "--prune refuses a manifest without a name, since all such manifests share their "
          "objects");
    for (const auto& [key, vm] : live_.vms) {
      if (OwnerOf(vm.labels()) != owner_ || stated_.contains(NameVm(key))) continue;
      v1::DeleteVmRequest request;
      request.set_tenant(key.first);
      request.set_name(key.second);
      plan_[kPruneVms].changes.push_back({Stage::kDelete, "delete " + NameVm(key), {request}});
    }
    for (const auto& [name, node] : live_.nodes) {
      if (OwnerOf(node.traits().labels()) != owner_ || stated_.contains("node " + name)) continue;
      v1::RemoveNodeRequest request;
      request.set_name(name);
      plan_[kPruneNodes].changes.push_back({Stage::kDelete, "delete node " + name, {request}});
    }
    return absl::OkStatus();
  }

  const ManifestReader& files_;
  const Manifest& manifest_;
  const LiveObjects& live_;
  const ApplyOptions& options_;
  const std::string name_;
  const std::string owner_;       // tenants cannot see each other's names, so each has its own
  std::set<std::string> stated_;  // subjects
  std::vector<std::string> started_vms_;
  ApplyPlan plan_;
};

}  // namespace

absl::StatusOr<ApplyPlan> PlanApply(const ManifestReader& files, const LiveObjects& live,
                                    const ApplyOptions& options) {
  return ApplyPlanner(files, live, options).Run();
}

}  // namespace blixard::rpc::manifest
