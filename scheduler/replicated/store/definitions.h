// Groups, quotas and pools as the replicated state keeps them.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_DEFINITIONS_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_DEFINITIONS_H_

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// Groups, quotas and pools as they were given (spec_codec.h), by kind and name.
enum class DefinitionKind : uint8_t { kGroup = 1, kQuota = 2, kPool = 3 };
struct DefinitionKey {
  DefinitionKind kind = DefinitionKind::kGroup;
  std::string name{};

  friend auto operator<=>(const DefinitionKey&, const DefinitionKey&) = default;
};
using Definitions = std::map<DefinitionKey, std::string>;

bool IsValidKey(const DefinitionKey& key);

std::vector<GroupRule> RulesOf(const GroupTable& groups, GroupTable::GroupId group);

// Each decodes a definition and applies it to the ledger. An empty one removes the object.
absl::Status SetEncodedGroup(Ledger& ledger, absl::string_view name, absl::string_view rules);
absl::Status SetEncodedQuota(Ledger& ledger, absl::string_view tenant, absl::string_view quota);
absl::Status SetEncodedPool(Ledger& ledger, absl::string_view name, absl::string_view pool);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_DEFINITIONS_H_
