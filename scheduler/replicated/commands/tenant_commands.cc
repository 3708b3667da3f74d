// The commands on quotas, limits and reservations.

#include <string>

#include "absl/status/status.h"
#include "scheduler/replicated/commands/apply_patch.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/commands/ownership.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/lifecycle/controllers/reservations.h"

namespace blixard::scheduler::commands {
namespace {

bool HasDefaultLimits(const LifecycleTable& table, const std::string& tenant,
                      const stored::Policy& policy) {
  const stored::Policy defaults = table.DefaultTenantPolicy(tenant);
  // The default tenant's queue limit follows the cluster's setting only while it is unset.
  if (tenant.empty() && policy.has_max_pending()) return false;
  return (!policy.has_max_priority() || policy.max_priority() == defaults.max_priority()) &&
         (!policy.has_max_pending() || policy.max_pending() == defaults.max_pending());
}

}  // namespace

Result SetQuota(Editor& editor) {
  return {.code = CodeOf(editor.SetQuota(editor.request().name, editor.request().body))};
}

Result PatchTenant(Editor& editor) {
  const auto patch = DecodePatch<TenantPatch>(editor.request().body);
  if (!patch) return {.code = OutcomeCode::kInvalid};
  const TenantTable::Tenant* tenant = editor.state().ledger().tenants().Find(editor.request().name);
  TenantQuota quota = tenant == nullptr ? TenantQuota{} : tenant->quota;
  ApplyPatch(*patch, quota);
  const absl::Status valid = ValidateQuota("quota", quota);
  if (!valid.ok()) return Refuse(OutcomeCode::kBadArgument, valid.message());
  std::string encoded;
  EncodeQuota(quota, encoded);
  return {.code = CodeOf(editor.SetQuota(editor.request().name, encoded))};
}

// Sets the disruption budget of a group, or the limits of a tenant.
Result SetPolicy(Editor& editor) {
  const stored::Policy& changes = editor.command().set_policy();
  const bool is_group = changes.kind() == stored::Policy::GROUP;
  const std::string name(is_group ? changes.name() : TenantKey(changes.name()));
  if (is_group) {
    if (name.find('/') != name.npos || !editor.state().ledger().groups().Find(name).ok()) {
      return Refuse(OutcomeCode::kNotFound, "group \"", name.substr(0, kMaxStatusMessageBytes),
                    "\" not found");
    }
  } else if (changes.kind() != stored::Policy::TENANT || !IsTenantKey(name)) {
    return Refuse(OutcomeCode::kBadArgument, "the tenant's name is invalid");
  }
  stored::Record record = editor.table().FindPolicy(changes.kind(), name);
  record.mutable_policy()->MergeFrom(changes);
  if (is_group ? !changes.has_max_unavailable()
               : HasDefaultLimits(editor.table(), name, record.policy())) {
    editor.Erase(RecordKind::kPolicy, record.id());
    return {};
  }
  if (record.id() == 0 && editor.index().policies.size() >= kMaxPolicies) {
    return Refuse(OutcomeCode::kLimitReached, "the limit of ", kMaxPolicies,
                  " budgets and tenant policies is reached");
  }
  record.mutable_policy()->set_name(name);
  record.mutable_policy()->set_set_by(AuthorOf(editor, is_group));
  editor.Put(record.id() != 0 ? record.id() : editor.NextId(), record.policy());
  return {};
}

Result ReserveCapacity(Editor& editor) {
  return lifecycle::Reserve(editor, editor.command().reserve());
}

}  // namespace blixard::scheduler::commands
