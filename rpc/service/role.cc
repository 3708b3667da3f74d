#include "rpc/service/role.h"

#include "absl/strings/strip.h"

namespace blixard::rpc {

absl::string_view NameOf(Role role) {
  switch (role) {
    case Role::kNone:
      return "none";
    case Role::kNode:
      return "node";
    case Role::kTenant:
      return "tenant";
    case Role::kViewer:
      return "viewer";
    case Role::kOperator:
      return "operator";
    case Role::kReplica:
      return "replica";
  }
  return "none";
}

std::optional<CallerView> CallerWithRole(absl::string_view role) {
  if (role == "viewer") return CallerView{.role = Role::kViewer};
  if (role == "operator") return CallerView{.role = Role::kOperator};
  if (absl::ConsumePrefix(&role, "node:")) {
    if (role.empty()) return std::nullopt;
    return CallerView{.role = Role::kNode, .node = role};
  }
  if (!absl::ConsumePrefix(&role, "tenant:") || role.empty()) return std::nullopt;
  return CallerView{.role = Role::kTenant, .tenant = role};
}

}  // namespace blixard::rpc
