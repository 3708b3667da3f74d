// How a request says that it comes from a node's agent.
#ifndef BLIXARD_SCHEDULER_REPLICATED_COMMANDS_HOST_REGISTRATION_H_
#define BLIXARD_SCHEDULER_REPLICATED_COMMANDS_HOST_REGISTRATION_H_

#include "absl/strings/string_view.h"

namespace blixard::scheduler {

// The `tenant` of a RequestOp::kAddNode whose agent is about to join.
inline constexpr absl::string_view kRegisteredByAgent = "agent";

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_COMMANDS_HOST_REGISTRATION_H_
