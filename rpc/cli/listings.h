// Reads all pages of the listings that continue after a key.
#ifndef BLIXARD_RPC_CLI_LISTINGS_H_
#define BLIXARD_RPC_CLI_LISTINGS_H_

#include <string>

#include "absl/status/statusor.h"
#include "rpc/cli/command_context.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// With a `tenant`, only the groups that it can join.
absl::StatusOr<v1::ListGroupsResponse> ListAllGroups(const CommandContext& context,
                                                     const std::string& tenant,
                                                     v1::Consistency consistency = {});
// `owner` is empty for a shared group. The response has exactly that group; kNotFound otherwise.
absl::StatusOr<v1::ListGroupsResponse> FindGroup(const CommandContext& context,
                                                 const std::string& owner, const std::string& name,
                                                 v1::Consistency consistency = {});
// With a `name`, only that pool; kNotFound if there is none.
absl::StatusOr<v1::ListPoolsResponse> ListAllPools(const CommandContext& context,
                                                   const std::string& name,
                                                   v1::Consistency consistency = {});
absl::StatusOr<v1::ListTenantsResponse> ListAllTenants(const CommandContext& context,
                                                       v1::Consistency consistency = {});

// The budgets and tenant limits that are shown with groups and tenants.
struct ShownPolicies {
  v1::ListPoliciesResponse listed{};
  bool is_readable = false;  // a tenant may not list them
};
absl::StatusOr<ShownPolicies> ListShownPolicies(const CommandContext& context,
                                                v1::Consistency consistency);

// Prints `response` with one more key, the list `field` of the policies. Omits that key if they are
// not readable, since an empty list would say that none is set.
void PrintJsonWithPolicies(const google::protobuf::Message& response, const ShownPolicies& policies,
                           const std::string& field);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_LISTINGS_H_
