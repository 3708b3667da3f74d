// blixardctl tenant get and tenant list.
#ifndef BLIXARD_RPC_CLI_TENANT_TENANT_SHOW_H_
#define BLIXARD_RPC_CLI_TENANT_TENANT_SHOW_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/statusor.h"
#include "rpc/cli/command_context.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

void AddTenantGet(CLI::App& tenant, CommandContext& context);
void AddTenantList(CLI::App& tenant, CommandContext& context);

// An unknown tenant is empty and unlimited.
absl::StatusOr<v1::GetTenantResponse> FindTenant(
    const CommandContext& context, const std::string& name,
    v1::Consistency consistency = v1::CONSISTENCY_LINEARIZABLE);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_TENANT_TENANT_SHOW_H_
