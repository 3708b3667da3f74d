#include "scheduler/replicated/lifecycle/controllers/reservations.h"

#include <cstddef>
#include <optional>
#include <vector>

#include "absl/hash/hash.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "scheduler/filter/plugins.h"
#include "scheduler/planners/explain.h"
#include "scheduler/replicated/lifecycle/controllers/operations.h"
#include "scheduler/replicated/lifecycle/editor/holds.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"
#include "scheduler/replicated/lifecycle/planning/attempt.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/replicated/store/record_fields.h"
#include "scheduler/search/query.h"
#include "scheduler/search/select_node.h"

namespace blixard::scheduler::lifecycle {
namespace {

std::string ExplainSlot(Engine& engine, const Claim& claim) {
  const Refusal refusal = CountReasons(engine, claim, Nearest::kSkip);
  if (MostCommonReason(refusal) == Misfit::kFailoverReserve)
    return "; more would use the failover reserve";
  const std::string filter = DescribeMainFilter(refusal, Misfit::kFilter);
  return filter.empty() ? "" : "; nodes with room are " + filter;
}

// Returns as many of `count` slots as fit. Changes nothing. For new slots, `filter` gets the named
// filter or the reserve that keeps further ones off a node. Without it, they replace existing
// slots.
std::vector<stored::Hold> PlanSlots(const Editor& editor, const stored::Submission& shape,
                                    size_t count, std::string* filter = nullptr) {
  std::vector<stored::Hold> slots;
  UpdateHeldRoom(editor, Tier::kReservation);
  Engine& engine = editor.state().engine();
  ResolvedGang gang(editor, shape,
                    {.move = {PlacementReason::kReserve}, .is_promised = filter == nullptr});
  while (gang.status().ok() && slots.size() < count && !editor.context().is_cancelled()) {
    const VmToPlace& vm = gang.vms()[0];
    const NodeId node =
        vm.node != kNoNode ? vm.node : SelectNode(engine, gang.transaction(), vm.claim);
    if (node == kNoNode ||
        CheckNode(engine, vm.claim, node, CheckFor::kPlacement) != Misfit::kNone) {
      if (filter != nullptr) *filter = ExplainSlot(engine, vm.claim);
      break;
    }
    Holding holding = PickParts(editor.fleet().parts(Fleet::RowOf(node)), vm.claim.demand);
    holding.node = node;
    gang.transaction().Allocate(vm.claim, holding);
    slots.push_back(MakeHold(editor, stored::Hold::RESERVATION, vm.claim, holding));
  }
  return slots;
}

// A placement may rewrite every slot of its tenant, so together they must fit one decision.
Result CheckLimits(const Editor& editor, absl::Span<const stored::Hold> added) {
  constexpr size_t kSlotOverhead = 64;
  const std::vector<uint64_t> reservations =
      IdsOf(editor.index().reservations_by_tenant, editor.request().tenant);
  size_t slots = added.size();
  size_t bytes = slots * (added[0].needs().size() + kSlotOverhead);
  for (const uint64_t reservation : reservations) {
    for (const uint64_t slot : IdsOf(editor.index().holds_by_operation, reservation)) {
      ++slots;
      bytes += editor.table().hold(slot).needs().size() + kSlotOverhead;
    }
  }
  if (reservations.size() < kMaxReservations && slots <= kMaxReservedSlots &&
      bytes <= kMaxSideEffectBytes)
    return CheckOperationLimit(editor);
  return Refuse(OutcomeCode::kLimitReached, "a tenant may have at most ", kMaxReservations,
                " reservations, with ", kMaxReservedSlots, " slots and ", kMaxSideEffectBytes,
                " encoded bytes in total");
}

}  // namespace

Result Reserve(Editor& editor, const stored::LifecycleRequest::Reserve& request) {
  if (request.count() == 0 || request.count() > kMaxReservedSlots) {
    return Refuse(OutcomeCode::kBadArgument, "count: want 1 to ", kMaxReservedSlots, ", got ",
                  request.count());
  }
  if (request.seconds() == 0)
    return Refuse(OutcomeCode::kBadArgument, "seconds: want 1 or more, got 0");
  stored::Submission shape;
  shape.set_batch(request.batch());
  if (Result valid = BindRequest(editor, shape); !valid.ok()) return valid;
  const PluginWatch plugins(editor.state().engine().plugins);
  std::string filter;
  std::vector<stored::Hold> slots = PlanSlots(editor, shape, request.count(), &filter);
  if (plugins.has_failed()) return Refuse(OutcomeCode::kPluginFailed, plugins.status().message());
  if (slots.size() < request.count()) {
    if (editor.context().is_cancelled()) return RefuseOutOfTime();
    return Refuse(OutcomeCode::kUnsuitable, "cannot reserve capacity: only ", slots.size(), " of ",
                  request.count(), " slots fit", filter);
  }
  if (Result limit = CheckLimits(editor, slots); !limit.ok()) return limit;
  stored::Operation operation =
      NewOperation(editor, stored::Operation::RESERVE, editor.request().name);
  operation.set_tenant(shape.tenant());
  operation.set_total(request.count());
  operation.set_deadline(editor.now() + request.seconds());
  const uint64_t id = editor.NextId();
  editor.Put(id, operation);
  editor.Put(id, shape);
  for (stored::Hold& slot : slots) {
    slot.set_operation(id);
    editor.Put(editor.NextId(), slot);
  }
  editor.controller_state().OnReservation(shape.tenant());
  return {.id = id};
}

void AdvanceReservation(Editor& editor, uint64_t id) {
  const std::vector<uint64_t> slots = IdsOf(editor.index().holds_by_operation, id);
  Update(editor, id, [&](stored::Operation& operation) {
    operation.set_done(operation.total() - static_cast<uint32_t>(slots.size()));
  });
  if (slots.empty()) {
    editor.Erase(RecordKind::kSubmission, id);
    return Finish(editor, id, stored::Operation::SUCCEEDED);
  }
  editor.agenda().WaitFor(kAnyNodeTopic);
  const NewVm shape = ReadBatch(editor.table().submission(id).batch()).at(0);
  const Resources size = SizeOf(shape);
  size_t shrunk = 0;
  for (const uint64_t slot : slots) {
    const NodeId node{editor.table().hold(slot).node()};
    shrunk += ResourcesOf(editor.table().hold(slot)) != size;
    if (!editor.fleet().room(Fleet::RowOf(node)).cordoned) continue;
    std::vector<stored::Hold> moved = PlanSlots(editor, editor.table().submission(id), 1);
    if (editor.IsFull()) return;
    if (moved.empty()) {
      const Amounts needed = LeastOnNode(editor, shape);
      editor.agenda().WaitFor(kPoolTopic);
      editor.agenda().WaitFor(kHeldRoomTopic);
      editor.agenda().WaitFor(Shape{.topic = absl::HashOf('r', id), .size = needed});
      editor.controller_state().OnUnmetDemand(needed);
      return SetBlocker(
          editor, id,
          Blocker{.reason = absl::StrCat("a slot is on ", editor.Describe(node),
                                         ", which takes no VMs, and fits nowhere else")});
    }
    moved[0].set_operation(id);
    SetResources(ResourcesOf(editor.table().hold(slot)), moved[0]);
    editor.Erase(RecordKind::kHold, slot);
    editor.Put(editor.NextId(), moved[0]);
  }
  if (shrunk == 0) return SetBlocker(editor, id, std::nullopt);
  SetBlocker(editor, id,
             Blocker{.reason = absl::StrCat(shrunk,
                                            " slot(s) have shrunk, because other VMs of the "
                                            "tenant fit nowhere else"),
                     .is_blocked = false});
}

}  // namespace blixard::scheduler::lifecycle
