#include "scheduler/replicated/lifecycle/requests.h"

#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/admission.h"
#include "scheduler/replicated/lifecycle/drain.h"
#include "scheduler/replicated/lifecycle/nodes.h"
#include "scheduler/replicated/lifecycle/operations.h"
#include "scheduler/replicated/lifecycle/plan_execution.h"
#include "scheduler/replicated/lifecycle/policies.h"
#include "scheduler/replicated/lifecycle/reservations.h"
#include "scheduler/replicated/lifecycle/vm_requests.h"

namespace blixard::scheduler::lifecycle {
namespace {

using Body = stored::LifecycleRequest;

Result RunOnVm(Editor& editor, const Body& body) {
  const Request& request = editor.context().request;
  const std::optional<Guest> guest = editor.FindGuest({request.tenant, request.name});
  if (!guest) {
    if (editor.table().FindPending({request.tenant, request.name}) != 0)
      return Refuse(OutcomeCode::kUnsuitable, "VM \"", request.name, "\" is pending");
    return Refuse(OutcomeCode::kNotFound, "VM \"", request.name, "\" not found");
  }
  if (body.has_set_options()) return SetOptions(editor, *guest, body.set_options());
  if (body.has_migrate()) return Migrate(editor, *guest, body.migrate());
  if (body.has_confirm()) return Confirm(editor, *guest, body.confirm());
  return SetDesiredState(editor, *guest,
                         body.set_stopped() ? stored::VM_STOPPED : stored::VM_RUNNING);
}

Result RunOnNode(Editor& editor, const Body& body) {
  const absl::string_view name = editor.context().request.name;
  const NodeId node = editor.fleet().Find(name);
  if (node == kNoNode) return Refuse(OutcomeCode::kNotFound, "node \"", name, "\" not found");
  if (body.has_drain()) return StartDrain(editor, node);
  if (body.has_fence()) return Fence(editor, node, body.fence());
  if (body.has_unfence()) return Unfence(editor, node);
  if (body.has_join()) return Join(editor, node, body.join());
  return Report(editor, node, body.report());
}

Result Cancel(Editor& editor, const Body::Cancel& cancel) {
  const uint64_t id = cancel.operation();
  const stored::Operation& operation = editor.table().operation(id);
  const bool is_own = operation.kind() == stored::Operation::PLACE &&
                      operation.tenant() == editor.context().request.tenant;
  if (!editor.table().Has(RecordKind::kOperation, id) || (cancel.as_tenant() && !is_own)) {
    return Refuse(OutcomeCode::kNotFound, "operation ", id, " not found");
  }
  if (operation.state() == stored::Operation::CANCELLED) return {.id = id};
  if (IsFinished(operation))
    return Refuse(OutcomeCode::kUnsuitable, "operation ", id, " has already finished");
  CancelOperation(editor, id);
  return {.id = id};
}

Result RunControllers(Editor& editor, const Body::Reconcile& reconcile, raft::Term term) {
  for (const Body::Reconcile::Lease& lease : reconcile.leases()) {
    if (reconcile.term() != term.value || editor.IsFull()) break;
    UpdateLease(editor, lease);
  }
  Reconcile(editor);
  return {};
}

Result Dispatch(Editor& editor, const Body& body, raft::Term term) {
  switch (body.command_case()) {
    case Body::kSetStopped:
    case Body::kSetOptions:
    case Body::kMigrate:
    case Body::kConfirm:
      return RunOnVm(editor, body);
    case Body::kDrain:
    case Body::kFence:
    case Body::kUnfence:
    case Body::kJoin:
    case Body::kReport:
      return RunOnNode(editor, body);
    case Body::kSubmit:
      return Submit(editor, body.submit());
    case Body::kApplyPlan:
      return StartPlan(editor, body.apply_plan());
    case Body::kReserve:
      return Reserve(editor, body.reserve());
    case Body::kCancel:
      return Cancel(editor, body.cancel());
    case Body::kSetSettings:
      return SetSettings(editor, body.set_settings());
    case Body::kSetPolicy:
      return SetPolicy(editor, body.set_policy());
    case Body::kReconcile:
      return RunControllers(editor, body.reconcile(), term);
    case Body::COMMAND_NOT_SET:
      break;
  }
  return Refuse(OutcomeCode::kBadArgument, "the request names no command");
}

}  // namespace

Result RunRequest(Editor& editor, raft::Term term) {
  const absl::string_view bytes = editor.context().request.body;
  Body body;
  if (!body.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return Refuse(OutcomeCode::kBadArgument, "the request is malformed");
  Result result = Dispatch(editor, body, term);
  // The response then already shows the first steps, or the blocker.
  if (result.id != 0 && !editor.IsFull()) AdvanceOperation(editor, result.id);
  return result;
}

}  // namespace blixard::scheduler::lifecycle
