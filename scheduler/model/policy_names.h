// The names of the placement policies, for help and error messages.
#ifndef BLIXARD_SCHEDULER_MODEL_POLICY_NAMES_H_
#define BLIXARD_SCHEDULER_MODEL_POLICY_NAMES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace blixard::scheduler {

// Returns all policy names, comma-separated, with the default first.
std::string PolicyNames();

// Returns kInvalidArgument with `name` and the valid policies.
absl::Status UnknownPolicyError(absl::string_view name);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_POLICY_NAMES_H_
