#include "scheduler/model/policy_names.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "scheduler/model/policies.h"

namespace blixard::scheduler {

std::string PolicyNames() {
  return absl::StrJoin(kPolicies, ", ", [](std::string* text, const Policy& policy) {
    absl::StrAppend(text, policy.name);
  });
}

absl::Status UnknownPolicyError(absl::string_view name) {
  return absl::InvalidArgumentError(
      absl::StrCat("unknown policy \"", name, "\"; valid policies: ", PolicyNames()));
}

}  // namespace blixard::scheduler
