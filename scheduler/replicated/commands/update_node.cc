// Replaces or patches a node's spec. The log gets the whole resulting node.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "scheduler/replicated/commands/apply_patch.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/store/shown_node.h"

namespace blixard::scheduler {
namespace {

std::string TraitsOf(const NodeSpec& node) {
  std::string traits;
  EncodeTraits(node, traits);
  return traits;
}

uint16_t UsedDevices(const NodeUsage& usage) {
  uint16_t used = 0;
  for (size_t i = 0; i < usage.devices.size(); ++i) {
    if (usage.devices[i].used > 0) used |= 1U << i;
  }
  return used;
}

absl::Status Store(const CommandContext& context, NodeId id, const NodeSpec& node) {
  if (absl::Status fits = CheckSpecSize("traits", TraitsOf(node).size()); !fits.ok()) return fits;
  Ledger& ledger = context.state.ledger();
  absl::Status status =
      context.state.level() >= 3 ? ledger.ReconfigureNode(node) : ledger.UpdateNode(node);
  if (!status.ok()) return status;
  stored::Node& record = *context.decision.add_changed_nodes();
  context.Log(id, record);
  record.set_traits(context.AddText(TraitsOf(context.fleet().spec(id))));
  return status;
}

OutcomeCode Report(const CommandContext& context, const absl::Status& status) {
  if (status.ok() || absl::IsResourceExhausted(status)) return CodeOf(status);
  return context.Fail(OutcomeCode::kUnsuitable, status.message());
}

}  // namespace

OutcomeCode commands::UpdateNode(const CommandContext& context) {
  const std::optional<NodeUpdate> update = DecodeNodeUpdate(context.request.body);
  if (!update) return OutcomeCode::kInvalid;
  const NodeId id = context.fleet().Find(context.request.name);
  if (id == kNoNode) return OutcomeCode::kNotFound;

  NodeSpec node = context.fleet().spec(id);
  node.capacity = update->capacity.value_or(node.capacity);
  node.disk_unknown = node.disk_unknown && node.capacity.disk_gib == 0;
  if (update->traits) {
    node = {.name = node.name, .capacity = node.capacity};
    const absl::Status valid = DecodeTraits(*update->traits, node);
    if (!valid.ok()) return Report(context, valid);
  }
  node.cordoned = update->cordoned.value_or(node.cordoned);
  return Report(context, Store(context, id, node));
}

OutcomeCode commands::PatchNode(const CommandContext& context) {
  const auto patch = DecodePatch<NodePatch>(context.request.body);
  if (!patch) return OutcomeCode::kInvalid;
  const NodeId id = context.fleet().Find(context.request.name);
  if (id == kNoNode) return OutcomeCode::kNotFound;
  NodeSpec node = context.fleet().spec(id);
  const uint64_t version = NodeVersion(ShownNode(context.state, id), node.capacity, TraitsOf(node));
  if (IsStale(patch->if_version, version)) return OutcomeCode::kStaleVersion;

  absl::Status status = ApplyPatch(*patch, UsedDevices(context.fleet().ComputeUsage(id)), node);
  if (status.ok()) status = Store(context, id, node);
  return absl::IsInvalidArgument(status) ? context.Fail(OutcomeCode::kBadArgument, status.message())
                                         : Report(context, status);
}

}  // namespace blixard::scheduler
