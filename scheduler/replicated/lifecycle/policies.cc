#include "scheduler/replicated/lifecycle/policies.h"

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"

namespace blixard::scheduler::lifecycle {

Result SetSettings(Editor& editor, const stored::Settings& changes) {
  constexpr uint32_t kDay = 86'400;
  stored::Settings all = editor.table().settings();
  all.MergeFrom(changes);
  const struct {
    absl::string_view name;
    uint32_t value, min, max;
  } ranges[] = {{"lease_seconds", all.lease_seconds(), 1, kDay},
                {"migrations_per_node", all.migrations_per_node(), 1, 1000},
                {"migrations_per_cluster", all.migrations_per_cluster(), 1, 10'000},
                {"migration_timeout_seconds", all.migration_timeout_seconds(), 1, kDay},
                {"recoveries_per_minute", all.recoveries_per_minute(), 1, 1'000'000},
                {"mass_failure_percent", all.mass_failure_percent(), 0, 100},
                {"restart_backoff_seconds", all.restart_backoff_seconds(), 1, kDay},
                {"max_pending", all.max_pending(), 0, 1'000'000}};
  for (const auto& [name, value, min, max] : ranges) {
    if (value < min || value > max)
      return Refuse(OutcomeCode::kBadArgument, name, ": want ", min, " to ", max, ", got ", value);
  }
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.mutable_settings()->MergeFrom(changes);
  editor.Put(cluster);
  return {};
}

Result SetPolicy(Editor& editor, const stored::Policy& changes) {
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
  editor.caches().queue.OnConfigurationChange();
  if (is_group && !changes.has_max_unavailable()) {
    editor.Erase(RecordKind::kPolicy, record.id());
    return {};
  }
  if (record.id() == 0 && editor.index().policies.size() >= kMaxPolicies) {
    return Refuse(OutcomeCode::kLimitReached, "the limit of ", kMaxPolicies,
                  " budgets and tenant policies is reached");
  }
  record.mutable_policy()->MergeFrom(changes);
  record.mutable_policy()->set_name(name);
  editor.Put(record.id() != 0 ? record.id() : editor.NextId(), record.policy());
  return {};
}

Result CheckPriority(const Editor& editor, const stored::VmOptions& options) {
  const absl::string_view tenant = editor.context().request.tenant;
  const int32_t cap = editor.table().TenantPolicy(tenant).max_priority();
  if (options.priority() <= cap) return {};
  return Refuse(OutcomeCode::kQuota, "priority ", options.priority(), " exceeds the cap of ", cap,
                " for tenant \"", tenant.empty() ? kDefaultTenant : tenant,
                "\"; an operator can raise it");
}

}  // namespace blixard::scheduler::lifecycle
