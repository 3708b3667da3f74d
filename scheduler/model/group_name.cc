#include "scheduler/model/group_name.h"

#include "absl/strings/str_cat.h"
#include "scheduler/model/names.h"

namespace blixard::scheduler {

std::string QualifyGroupName(const GroupName& group) {
  return absl::StrCat(group.tenant, group.tenant.empty() ? "" : ":", group.name);
}

GroupName SplitGroupName(absl::string_view qualified) {
  const size_t colon = qualified.find(':');
  if (colon == 0 || colon == absl::string_view::npos) return {.name = qualified};
  return {.tenant = qualified.substr(0, colon), .name = qualified.substr(colon + 1)};
}

absl::Status ValidateGroupName(absl::string_view qualified) {
  const auto [tenant, name] = SplitGroupName(qualified);
  absl::Status status = ValidateName({.field = "group", .value = name});
  if (!tenant.empty()) status.Update(ValidateName({.field = "tenant", .value = tenant}));
  return status;
}

}  // namespace blixard::scheduler
