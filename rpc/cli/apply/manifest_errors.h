// Shows the errors of a manifest.
#ifndef BLIXARD_RPC_CLI_APPLY_MANIFEST_ERRORS_H_
#define BLIXARD_RPC_CLI_APPLY_MANIFEST_ERRORS_H_

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/manifest/manifest_reader.h"

namespace blixard::rpc {

// Prints a line for each error to standard error, and with --output json all of them to standard
// output. Returns kInvalidArgument with their number, or OK if there are none.
absl::Status ReportManifestErrors(const manifest::ManifestReader& reader,
                                  const CommandContext& context);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_APPLY_MANIFEST_ERRORS_H_
