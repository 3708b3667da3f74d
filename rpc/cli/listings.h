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

// The budgets and tenant limits that text output adds to groups and tenants. Empty for other
// formats, and if the caller may not read them or the cluster has none yet.
absl::StatusOr<v1::ListPoliciesResponse> ListShownPolicies(const CommandContext& context,
                                                           v1::Consistency consistency);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_LISTINGS_H_
