#include "rpc/cli/listings.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/json.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/wording/object_text.h"

namespace blixard::rpc {

absl::StatusOr<v1::ListGroupsResponse> ListAllGroups(const CommandContext& context,
                                                     const std::string& tenant,
                                                     v1::Consistency consistency) {
  v1::ListGroupsRequest request;
  request.set_consistency(consistency);
  if (!tenant.empty()) request.set_tenant(tenant);
  return AskForAllByKey(context, request, [](const v1::ListGroupsResponse& page) {
    const v1::Group& last = *page.groups().rbegin();
    return absl::StrCat(last.tenant(), last.tenant().empty() ? "" : ":", last.name());
  });
}

absl::StatusOr<v1::ListGroupsResponse> FindGroup(const CommandContext& context,
                                                 const std::string& owner, const std::string& name,
                                                 v1::Consistency consistency) {
  auto all = ListAllGroups(context, owner.empty() ? context.tenant : owner, consistency);
  if (!all.ok()) return all;
  auto& groups = *all->mutable_groups();
  const auto is_other = [&](const v1::Group& group) {
    return group.tenant() != owner || group.name() != name;
  };
  groups.erase(std::remove_if(groups.begin(), groups.end(), is_other), groups.end());
  if (!groups.empty()) return all;
  return absl::NotFoundError(absl::StrCat("group \"", GroupName(owner, name), "\" not found"));
}

absl::StatusOr<v1::ListPoolsResponse> ListAllPools(const CommandContext& context,
                                                   const std::string& name,
                                                   v1::Consistency consistency) {
  v1::ListPoolsRequest request;
  request.set_name(name);
  request.set_consistency(consistency);
  return OperationCalls{context}.List(request);
}

absl::StatusOr<v1::ListTenantsResponse> ListAllTenants(const CommandContext& context,
                                                       v1::Consistency consistency) {
  v1::ListTenantsRequest request;
  request.set_consistency(consistency);
  return AskForAllByKey(context, request, [](const v1::ListTenantsResponse& page) {
    return page.tenants().rbegin()->name();
  });
}

absl::StatusOr<ShownPolicies> ListShownPolicies(const CommandContext& context,
                                                v1::Consistency consistency) {
  v1::ListPoliciesRequest request;
  request.set_consistency(consistency);
  auto all = OperationCalls{context}.List(request);
  if (absl::IsPermissionDenied(all.status())) return ShownPolicies();
  if (!all.ok()) return all.status();
  return ShownPolicies{.listed = *std::move(all), .is_readable = true};
}

void PrintJsonWithPolicies(const google::protobuf::Message& response, const ShownPolicies& policies,
                           const std::string& field) {
  std::cout << (policies.is_readable ? ToJsonWithList(response, field, policies.listed)
                                     : ToJson(response))
            << "\n";
}

}  // namespace blixard::rpc
