// Registers a node.

#include <string>

#include "absl/status/statusor.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/shown_node.h"

namespace blixard::scheduler {

OutcomeCode commands::AddNode(const CommandContext& context) {
  const Request& request = context.request;
  NodeSpec node = {.name = std::string(request.name), .capacity = request.resources};
  if (!DecodeTraits(request.body, node).ok()) return OutcomeCode::kInvalid;
  if (context.fleet().Find(node.name) != kNoNode) return OutcomeCode::kAlreadyExists;
  if (!HasRoomForANode(context.state)) return OutcomeCode::kLimitReached;
  const absl::StatusOr<NodeId> id = context.state.ledger().AddNode(node);
  if (!id.ok()) return CodeOf(id.status());

  stored::Node& record = *context.decision.add_added_nodes();
  context.Log(*id, record);
  record.set_traits(context.AddText(request.body));
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
