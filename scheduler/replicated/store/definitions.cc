#include "scheduler/replicated/store/definitions.h"

#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::scheduler {

absl::Status SetEncodedGroup(Ledger& ledger, absl::string_view name, absl::string_view rules) {
  if (rules.empty()) return ledger.RemoveGroup(name);
  absl::StatusOr<std::vector<GroupRule>> decoded = DecodeRules(rules);
  return decoded.ok() ? ledger.DefineGroup(name, *std::move(decoded)) : decoded.status();
}

absl::Status SetEncodedQuota(Ledger& ledger, absl::string_view tenant, absl::string_view quota) {
  absl::StatusOr<TenantQuota> decoded = DecodeQuota(quota);
  return decoded.ok() ? ledger.SetQuota(tenant, *std::move(decoded)) : decoded.status();
}

}  // namespace blixard::scheduler
