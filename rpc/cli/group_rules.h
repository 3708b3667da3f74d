// Finds and reports the violations of group rules.
#ifndef BLIXARD_RPC_CLI_GROUP_RULES_H_
#define BLIXARD_RPC_CLI_GROUP_RULES_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "rpc/cli/command_context.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// "group db violates anti-affinity by zone: 2 members in north".
std::string DescribeViolation(const v1::Violation& violation);

// Runs `change`, then warns of every violation that is new or different. A caller that may not see
// all groups is warned about those of `tenant`.
absl::Status WarnOfViolations(const CommandContext& context, const std::string& tenant,
                              const std::function<absl::Status()>& change);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_GROUP_RULES_H_
