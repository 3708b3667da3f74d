// Removes an empty node.
#include <glog/logging.h>

#include "scheduler/replicated/commands/commands.h"

namespace blixard::scheduler {

OutcomeCode commands::RemoveNode(const CommandContext& context) {
  const NodeId id = context.fleet().Find(context.request.name);
  if (id == kNoNode) return OutcomeCode::kNotFound;
  if (context.fleet().view(id).vm_count > 0) return OutcomeCode::kNodeNotEmpty;

  context.Log(id, *context.decision.add_removed_nodes());
  CHECK(context.state.ledger().RemoveNode(id).ok());
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
