// Reads the objects that apply, diff and export compare or print.
#ifndef BLIXARD_RPC_CLI_APPLY_LIVE_FETCH_H_
#define BLIXARD_RPC_CLI_APPLY_LIVE_FETCH_H_

#include "absl/status/statusor.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/manifest/apply_plan.h"

namespace blixard::rpc {

// Reads what `scope` needs, or everything if that is null.
absl::StatusOr<manifest::LiveObjects> FetchLiveObjects(const CommandContext& context,
                                                       const manifest::ApplyOptions& options,
                                                       const manifest::Manifest* scope);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_APPLY_LIVE_FETCH_H_
