#include "scheduler/replicated/store/definitions.h"

#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "scheduler/model/group_name.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::scheduler {

bool IsValidKey(const DefinitionKey& key) {
  if (key.kind == DefinitionKind::kGroup) return ValidateGroupName(key.name).ok();
  return (key.kind == DefinitionKind::kQuota || key.kind == DefinitionKind::kPool) &&
         IsValidName(key.name);
}

std::vector<GroupRule> RulesOf(const GroupTable& groups, GroupTable::GroupId group) {
  std::vector<GroupRule> rules(groups.rule_count(group));
  for (size_t i = 0; i < rules.size(); ++i) rules[i] = groups.rule(group, i).rule;
  return rules;
}

absl::Status SetEncodedGroup(Ledger& ledger, absl::string_view name, absl::string_view rules) {
  if (rules.empty()) return ledger.RemoveGroup(name);
  absl::StatusOr<std::vector<GroupRule>> decoded = DecodeRules(rules);
  return decoded.ok() ? ledger.DefineGroup(name, *std::move(decoded)) : decoded.status();
}

absl::Status SetEncodedPool(Ledger& ledger, absl::string_view name, absl::string_view pool) {
  if (pool.empty()) return ledger.RemovePool(name);
  PoolSpec spec = {.name = std::string(name)};
  absl::Status status = DecodePool(pool, spec);
  return status.ok() ? ledger.SetPool(spec) : status;
}

absl::Status SetEncodedQuota(Ledger& ledger, absl::string_view tenant, absl::string_view quota) {
  absl::StatusOr<TenantQuota> decoded = DecodeQuota(quota);
  return decoded.ok() ? ledger.SetQuota(tenant, *std::move(decoded)) : decoded.status();
}

}  // namespace blixard::scheduler
