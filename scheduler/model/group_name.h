// Names of placement groups: "name" is shared by all tenants, and "tenant:name" belongs to one.
#ifndef BLIXARD_SCHEDULER_MODEL_GROUP_NAME_H_
#define BLIXARD_SCHEDULER_MODEL_GROUP_NAME_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace blixard::scheduler {

struct GroupName {
  absl::string_view tenant{};  // empty: shared; the default tenant is "default"
  absl::string_view name{};
};

std::string QualifyGroupName(const GroupName& group);
// The result points into `qualified`.
GroupName SplitGroupName(absl::string_view qualified);

// Both parts must be valid names. Does not allocate for a valid one.
absl::Status ValidateGroupName(absl::string_view qualified);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_GROUP_NAME_H_
