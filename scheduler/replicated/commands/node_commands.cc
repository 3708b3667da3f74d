// Adds, updates and removes nodes. The log gets the whole resulting node.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "scheduler/replicated/commands/apply_patch.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/commands/ownership.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"
#include "scheduler/replicated/lifecycle/controllers/operations.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"
#include "scheduler/replicated/lifecycle/planning/next_step.h"
#include "scheduler/replicated/store/shown_node.h"

namespace blixard::scheduler::commands {
namespace {

// Erasing them must fit kMaxSideEffectBytes.
constexpr size_t kMaxHoldsOfARemovedNode = 8000;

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

// Uncordoning a node ends its drain and its maintenance. A request that `cordons` it takes over the
// cordon that an earlier rolling maintenance has left.
absl::Status StoreNode(Editor& editor, NodeId id, const NodeSpec& node, bool cordons) {
  if (absl::Status fits = CheckSpecSize("traits", TraitsOf(node).size()); !fits.ok()) return fits;
  if (absl::Status allowed =
          node.cordoned ? absl::OkStatus() : lifecycle::CheckNotMaintained(editor, id);
      !allowed.ok())
    return allowed;
  if (absl::Status stored = editor.UpdateNode(id, node); !stored.ok()) return stored;
  if (!node.cordoned) lifecycle::ClearMaintenanceMarks(editor, id);
  if (cordons && editor.table().node(id).cordoned_by() != editor.table().FindMaintenance())
    lifecycle::KeepCordoned(editor, id);
  const uint64_t drain = lifecycle::FindOperation(editor, stored::Operation::DRAIN, id);
  if (drain != 0 && !node.cordoned) lifecycle::CancelOperation(editor, drain);
  return absl::OkStatus();
}

Result ResultOfUpdate(const absl::Status& status) {
  if (status.ok() || absl::IsResourceExhausted(status)) return {.code = CodeOf(status)};
  return Refuse(OutcomeCode::kUnsuitable, status.message());
}

}  // namespace

Result AddNode(Editor& editor) {
  const Request& request = editor.request();
  NodeSpec node = {.name = std::string(request.name), .capacity = request.resources};
  if (!DecodeTraits(request.body, node).ok()) return {.code = OutcomeCode::kInvalid};
  if (editor.fleet().Find(node.name) != kNoNode) return {.code = OutcomeCode::kAlreadyExists};
  if (!HasRoomForANode(editor.state())) return {.code = OutcomeCode::kLimitReached};
  const absl::Status added = editor.AddNode(node, request.body);
  if (added.ok() && request.tenant == kRegisteredByAgent)
    editor.controller_state().ExpectAgent(editor.fleet().Find(node.name));
  return {.code = CodeOf(added)};
}

Result UpdateNode(Editor& editor) {
  const std::optional<NodeUpdate> update = DecodeNodeUpdate(editor.request().body);
  if (!update) return {.code = OutcomeCode::kInvalid};
  const NodeId id = editor.fleet().Find(editor.request().name);
  if (id == kNoNode) return {.code = OutcomeCode::kNotFound};
  NodeSpec node = editor.fleet().spec(id);
  node.capacity = update->capacity.value_or(node.capacity);
  node.disk_unknown = node.disk_unknown && node.capacity.disk_gib == 0;
  if (update->traits) {
    const NodeSpec before = std::exchange(node, {.name = node.name, .capacity = node.capacity});
    const absl::Status valid = DecodeTraits(*update->traits, node);
    if (!valid.ok()) return ResultOfUpdate(valid);
    KeepNewerAttributes(
        before, {.kept_traits = editor.request().kept_traits, .cells = node.cells.size()}, node);
    node.cordoned = node.cordoned || before.cordoned;
  }
  // The request cannot tell an omitted disk_gib from 0.
  if (node.capacity.disk_gib == 0 && !node.disk_unknown)
    node.capacity.disk_gib = editor.fleet().spec(id).capacity.disk_gib;
  if (const absl::Status owned = SettleOwner({}, editor.fleet().spec(id).labels, node.labels);
      !owned.ok())
    return Refuse(OutcomeCode::kBadArgument, owned.message());
  node.cordoned = update->cordoned.value_or(node.cordoned);
  return ResultOfUpdate(StoreNode(editor, id, node, update->cordoned.value_or(false)));
}

Result PatchNode(Editor& editor) {
  const auto patch = DecodePatch<NodePatch>(editor.request().body);
  if (!patch) return {.code = OutcomeCode::kInvalid};
  const NodeId id = editor.fleet().Find(editor.request().name);
  if (id == kNoNode) return {.code = OutcomeCode::kNotFound};
  NodeSpec node = editor.fleet().spec(id);
  absl::Status status = ApplyPatch(*patch, editor.request().kept_traits,
                                   UsedDevices(editor.fleet().ComputeUsage(id)), node);
  status.Update(SettleOwner(OwnerChangeOf(*patch), editor.fleet().spec(id).labels, node.labels));
  if (status.ok()) status = StoreNode(editor, id, node, patch->cordoned.value_or(false));
  return absl::IsInvalidArgument(status) ? Refuse(OutcomeCode::kBadArgument, status.message())
                                         : ResultOfUpdate(status);
}

Result RemoveNode(Editor& editor) {
  const NodeId id = editor.fleet().Find(editor.request().name);
  if (id == kNoNode) return {.code = OutcomeCode::kNotFound};
  const std::vector<uint64_t> holds = IdsOf(editor.index().holds_by_node, id);
  if (editor.table().CountBookedHolds(id) > 0 || holds.size() > kMaxHoldsOfARemovedNode) {
    return Refuse(
        OutcomeCode::kNodeNotEmpty,
        "it holds capacity for a migration, a reservation or a guest that is still stopping");
  }
  // Forgetting such a node would allow a second copy of a guest that it runs.
  if (OwesReport(editor.table().node(id)) || !editor.table().node(id).unknown_vms().empty())
    return Refuse(OutcomeCode::kNodeNotEmpty,
                  ExplainBlocker(editor, {.reason = "it may run unknown guests; stop them there",
                                          .cause = lifecycle::FailedHost(id)}));
  if (const absl::Status allowed = lifecycle::CheckNotMaintained(editor, id); !allowed.ok())
    return Refuse(OutcomeCode::kNodeNotEmpty, allowed.message());
  if (editor.fleet().view(id).vm_count > 0) return {.code = OutcomeCode::kNodeNotEmpty};
  Result cancelled = editor.Atomically([&] {
    for (const uint64_t operation : IdsOf(editor.index().operations_by_node, id))
      lifecycle::CancelOperation(editor, operation);
    return Result{};
  });
  if (!cancelled.ok()) return cancelled;
  editor.RemoveNode(id);
  for (const uint64_t hold : holds) editor.Erase(RecordKind::kHold, hold);
  editor.Erase(RecordKind::kHost, static_cast<uint32_t>(id));
  editor.Erase(RecordKind::kNode, static_cast<uint32_t>(id));
  return {};
}

}  // namespace blixard::scheduler::commands
