// Shared steps of the commands that change an existing node, VM, group or quota.
#ifndef BLIXARD_RPC_CLI_PATCHING_H_
#define BLIXARD_RPC_CLI_PATCHING_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/cli/command_context.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// Add --if-version and --if-id, which set the precondition of `context`.
void AddVersionFlag(CLI::App& command, CommandContext& context);
void AddIdFlag(CLI::App& command, CommandContext& context);

// For a dry run that sends no write: kAborted unless those flags match the object as it was `read`.
absl::Status CheckIfFlags(const v1::Precondition& stated, const v1::Precondition& read);

// Removes "Default: ..." from the help of the flags added so far. A `set` command shares its flags
// with the command that creates the object, but has no defaults.
void RemoveDefaultsFromHelp(CLI::App& command);

// The usage error of a `set` command that names no change.
absl::Status NothingToChangeError();

// Repeats a read-modify-write, with random pauses, while it loses to a concurrent write (kAborted).
// Gives up after the command's timeout, or at once if the context has a precondition.
absl::Status RetryOnConflict(const CommandContext& context,
                             const std::function<absl::Status()>& attempt);

// Reads a VM that was pending with `operation`. kAborted unless that has placed it.
absl::StatusOr<v1::Vm> FindPlacedSince(PlacementClient& client, const v1::GetVmRequest& vm,
                                       uint64_t operation);

// Returns `sent`. After a success, prints "<subject> updated", or the empty response as JSON.
absl::Status PrintUpdated(const CommandContext& context, absl::Status sent,
                          const std::string& subject);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_PATCHING_H_
