#include "rpc/cli/group_rules.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/text_output.h"
#include "rpc/wording/object_text.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {

std::string DescribeViolation(const v1::Violation& violation) {
  const auto append = [](std::string* text, const v1::DomainMembers& domain) {
    absl::StrAppend(text, domain.members(), domain.members() == 1 ? " member " : " members ",
                    domain.domain().empty() ? "on nodes without the label" : "in ",
                    domain.domain());
  };
  return absl::StrCat("group ", GroupName(violation.tenant(), violation.group()), " violates ",
                      DescribeRule(violation.rule()), ": ",
                      absl::StrJoin(violation.domains(), ", ", append));
}

absl::Status WarnOfViolations(const CommandContext& context, const std::string& tenant,
                              const std::function<absl::Status()>& change) {
  v1::ListViolationsRequest request;
  auto before = AskForAll(context, request);
  if (absl::IsPermissionDenied(before.status())) {
    request.set_tenant(tenant.empty() ? std::string(scheduler::kDefaultTenant) : tenant);
    before = AskForAll(context, request);
  }
  if (absl::IsPermissionDenied(before.status())) return change();
  if (!before.ok()) return before.status();
  if (absl::Status changed = change(); !changed.ok()) return changed;

  const auto after = AskForAll(context, request);
  if (!after.ok()) {  // the change has succeeded, so this is no error
    PrintWarning(absl::StrCat("cannot check the group rules: ", after.status().message()));
    return absl::OkStatus();
  }
  std::set<std::string> known;
  for (const v1::Violation& violation : before->violations())
    known.insert(DescribeViolation(violation));
  for (const v1::Violation& violation : after->violations()) {
    const std::string text = DescribeViolation(violation);
    if (!known.contains(text)) PrintWarning(text);
  }
  return absl::OkStatus();
}

}  // namespace blixard::rpc
