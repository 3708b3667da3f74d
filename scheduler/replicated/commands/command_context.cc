#include "scheduler/replicated/commands/command_context.h"

#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/store/record_fields.h"
#include "scheduler/replicated/store/shown_node.h"

namespace blixard::scheduler {

uint32_t CommandContext::AddText(absl::string_view text) const {
  if (text.empty()) return 0;
  SetText(text, decision.add_texts());
  return static_cast<uint32_t>(decision.texts_size());
}

void CommandContext::Log(NodeId node, stored::Node& record) const {
  const NodeView view = fleet().view(node);
  record.set_id(static_cast<uint32_t>(node));
  record.set_registration(static_cast<uint64_t>(view.registration));
  SetText(view.name, record.mutable_name());
  SetResources(view.capacity, record);
  decision.set_node_id(static_cast<uint32_t>(ShownNode(state, node)));
}

void CommandContext::Log(absl::string_view name, const VmPlacement& vm, stored::Vm& record) const {
  SetText(name, record.mutable_name());
  SetPlacement(vm, record);
  record.set_node_registration(static_cast<uint64_t>(fleet().registration(vm.node)));
  decision.set_node_id(static_cast<uint32_t>(ShownNode(state, vm.node)));
  decision.set_vm_id(static_cast<uint64_t>(vm.id));
}

void CommandContext::LogReasons(const Refusal& refusal) const {
  if (!decision.nodes_by_reason().empty()) return;
  for (const uint32_t nodes : refusal.reasons) decision.add_nodes_by_reason(nodes);
  decision.set_nearest_node(static_cast<uint32_t>(ShownNode(state, refusal.nearest)));
}

void CommandContext::LogDefinition(stored::Definition::Kind kind, absl::string_view name,
                                   absl::string_view value) const {
  stored::Definition& record = *decision.add_definitions();
  record.set_kind(kind);
  SetText(name, record.mutable_name());
  SetText(value, record.mutable_value());
}

OutcomeCode CommandContext::Fail(OutcomeCode code, absl::string_view cause) const {
  SetText(cause.substr(0, kMaxMessageBytes), decision.mutable_message());
  return code;
}

OutcomeCode CodeOf(Decision::Verdict verdict) {
  switch (verdict) {
    case Decision::Verdict::kPlaced:
      return OutcomeCode::kOk;
    case Decision::Verdict::kNoFit:
      return OutcomeCode::kNoFit;
    case Decision::Verdict::kOverQuota:
      return OutcomeCode::kQuota;
    case Decision::Verdict::kUnsuitable:
      return OutcomeCode::kUnsuitable;
    case Decision::Verdict::kDeferred:
      break;
  }
  return OutcomeCode::kConflict;
}

}  // namespace blixard::scheduler
