// Replaces a node's capacity, attributes or cordon. The log gets the whole resulting node.

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"

namespace blixard::scheduler {

OutcomeCode commands::UpdateNode(const CommandContext& context) {
  const std::optional<NodeUpdate> update = DecodeNodeUpdate(context.request.body);
  if (!update) return OutcomeCode::kInvalid;
  const NodeId id = context.fleet().Find(context.request.name);
  if (id == kNoNode) return OutcomeCode::kNotFound;
  NodeSpec node = context.fleet().spec(id);
  node.capacity = update->capacity.value_or(node.capacity);
  if (update->traits) {
    node = {.name = node.name, .capacity = node.capacity};
    if (!DecodeTraits(*update->traits, node).ok()) return OutcomeCode::kUnsuitable;
  }
  node.cordoned = update->cordoned.value_or(node.cordoned);
  const absl::Status status = context.state.ledger().UpdateNode(node);
  if (absl::IsResourceExhausted(status)) return OutcomeCode::kLimitReached;
  if (!status.ok()) return OutcomeCode::kUnsuitable;

  stored::Node& record = *context.decision.add_changed_nodes();
  context.Log(id, record);
  std::string traits;
  EncodeTraits(node, traits);
  record.set_traits(context.AddText(traits));
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
