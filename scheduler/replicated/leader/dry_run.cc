#include "scheduler/replicated/leader/dry_run.h"

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/leader/instant_steps.h"
#include "scheduler/replicated/lifecycle/controllers/controllers.h"
#include "scheduler/replicated/lifecycle/controllers/reports.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/planned/savepoint.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {
namespace {

using lifecycle::Editor;
using lifecycle::PlacedVmRecord;

void CompleteRelease(Editor& editor, uint64_t id) {
  for (const uint64_t each : IdsOf(editor.index().holds_by_operation, id)) {
    const stored::Hold& hold = editor.table().hold(each);
    lifecycle::Reported released;
    released.set_vm(hold.vm());
    released.set_generation(hold.generation());
    released.set_state(stored::VM_STOPPED);
    released.set_released(true);
    ReportTermination(editor, NodeId{hold.node()}, released);
  }
}

void CompleteSteps(Editor& editor, uint64_t id) {
  const stored::Operation& operation = editor.table().operation(id);
  if (operation.kind() == stored::Operation::DELETE) return CompleteRelease(editor, id);
  const std::optional<PlacedVmRecord> awaited =
      editor.FindPlacedVm({operation.blocked_tenant(), operation.blocked_vm()});
  if (awaited && !operation.blocked()) CompleteStep(editor, *awaited);
  for (const uint64_t vm : IdsOf(editor.index().migrations_by_operation, id)) {
    if (IsMigrating(editor.table().vm(vm))) CompleteStep(editor, editor.VmWithRecord(vm));
  }
  for (const uint64_t vm : IdsOf(editor.index().victims_by_operation, id))
    CompleteStep(editor, editor.VmWithRecord(vm));
  for (const uint64_t vm :
       IdsOf(editor.index().parked_by_node, NodeId{editor.table().operation(id).node()})) {
    if (editor.table().vm(vm).observed() == stored::VM_STOPPING)
      CompleteStep(editor, editor.VmWithRecord(vm));
  }
}

class DryRun {
 public:
  DryRun(PlannedState& state, lifecycle::ControllerState& controller_state, const Request& request,
         absl::FunctionRef<bool()> is_cancelled)
      : savepoint_(state, Savepoint::Kind::kDryRun),
        context_{request, state, controller_state, decision_, reader_, is_cancelled} {}

  Prediction Run() {
    lifecycle::Result result = commands::Run(context_, /*max_bytes=*/0);
    CollectEffects();
    prediction_.code = result.code;
    prediction_.message = std::move(result.message);
    stored::LifecycleRequest body;
    if (!result.ok() || !body.ParseFromString(std::string(context_.request.body)))
      return prediction_;
    const std::vector<uint64_t> ids = lifecycle::ListOperationsOf(
        body, result.id, context_.state.lifecycle(), context_.state.ledger().fleet());
    if (!ids.empty()) FinishOperations(ids);
    if (context_.controller_state.is_outdated)
      return {.code = OutcomeCode::kUnsuitable,
              .message = std::string(lifecycle::kInvalidTransition)};
    for (const uint64_t id : ids) CollectOperation(id);
    return std::move(prediction_);
  }

  const Savepoint& savepoint() const { return savepoint_; }

 private:
  // Returns whether anything changed.
  bool Edit(absl::FunctionRef<void(Editor&)> work) {
    decision_.Clear();
    {
      Editor editor(context_, stored::LifecycleRequest::default_instance());
      editor.Atomically([&] {
        work(editor);
        return lifecycle::Result{};
      });
    }
    CollectEffects();
    return !decision_.steps().empty();
  }

  void FinishOperations(const std::vector<uint64_t>& ids) {
    lifecycle::ControllerState& controller_state = context_.controller_state;
    controller_state.only_operations = {ids.begin(), ids.end()};
    for (const uint64_t id : ids) controller_state.WakeOperation(id);
    Edit(lifecycle::LiftDelays);
    while (!context_.is_cancelled() && !controller_state.is_outdated) {
      Edit([](Editor& editor) { lifecycle::Reconcile(editor); });
      if (controller_state.agenda.HasAwake(lifecycle::Tier::kStatus) ||
          controller_state.queue.HasAwake())
        continue;
      bool has_changed = false;
      for (const uint64_t id : ids)
        has_changed |= Edit([&](Editor& editor) { CompleteSteps(editor, id); });
      if (!has_changed) break;
    }
  }

  void CollectOperation(uint64_t id) {
    const LifecycleTable& table = context_.state.lifecycle();
    prediction_.operations.push_back(table.operation(id));
    for (const uint64_t slot : IdsOf(table.index().holds_by_operation, id)) {
      if (table.hold(slot).kind() != stored::Hold::RESERVATION) continue;
      const Holding holding = HoldingOf(table.hold(slot));
      prediction_.effects.push_back({.kind = Prediction::Effect::Kind::kReserve,
                                     .tenant = table.operation(id).tenant(),
                                     .target = NameOf(holding.node),
                                     .holding = holding});
    }
  }

  // Each step on a VM is one change of the savepoint.
  void CollectEffects() {
    using Kind = Prediction::Effect::Kind;
    const auto add = [&](Kind kind, const stored::Vm& vm) {
      const Savepoint::VmChange& change = savepoint_.vm_changes().at(collected_++);
      CHECK_EQ(change.name, vm.name());
      Prediction::Effect& effect = prediction_.effects.emplace_back(
          Prediction::Effect{.kind = kind, .tenant = change.tenant, .vm = change.name});
      if (change.before) effect.source = NameOf(change.before->node);
      if (kind == Kind::kPreempt) return;
      effect.holding = PlacementOf(vm).holding();
      effect.target = NameOf(effect.holding.node);
    };
    for (const stored::Step& step : decision_.steps()) {
      if (step.has_add_vm()) add(Kind::kPlace, step.add_vm());
      if (step.has_move_vm()) add(Kind::kMove, step.move_vm());
      if (!step.put().empty()) CollectStopOrStart(step.put());
      if (step.has_remove_vm()) add(Kind::kPreempt, step.remove_vm());
    }
  }

  // Of the VMs that a drain parks.
  void CollectStopOrStart(const std::string& bytes) {
    using Kind = Prediction::Effect::Kind;
    stored::Record record;
    CHECK(record.ParseFromString(bytes));
    const stored::VmRecord& vm = record.vm();
    const bool stops =
        vm.parked() && vm.observed() == stored::VM_STOPPING && parked_.insert(record.id()).second;
    const bool starts = vm.observed() == stored::VM_STARTING && parked_.erase(record.id()) > 0;
    if (!stops && !starts) return;
    Prediction::Effect& effect = prediction_.effects.emplace_back(Prediction::Effect{
        .kind = stops ? Kind::kStop : Kind::kStart, .tenant = vm.tenant(), .vm = vm.name()});
    (stops ? effect.source : effect.target) = NameOf(NodeId{vm.node()});
  }

  std::string NameOf(NodeId node) const {
    return std::string(context_.state.ledger().fleet().name(node));
  }

  Savepoint savepoint_;
  stored::Decision decision_;
  VmBatchReader reader_;
  const lifecycle::CommandContext context_;
  Prediction prediction_;
  size_t collected_ = 0;
  std::set<uint64_t> parked_;
};

// Updates the indexes for VMs and nodes whose changes were rolled back.
void Reindex(const Editor& editor, const std::set<uint64_t>& vms, const std::set<NodeId>& nodes) {
  lifecycle::VmIndexes& indexes = editor.controller_state().indexes;
  for (const NodeId node : nodes) indexes.disruptions.Invalidate(node);
  if (!indexes.preemptible) return;
  for (const uint64_t vm : vms) {
    indexes.preemptible->Remove(vm);
    if (editor.table().Has(RecordKind::kVm, vm)) editor.IndexVm(editor.VmWithRecord(vm));
  }
}

}  // namespace

std::optional<Prediction> Predict(PlannedState& state, lifecycle::VmIndexes& indexes,
                                  const Request& request, absl::FunctionRef<bool()> is_cancelled) {
  lifecycle::ControllerState controller_state(state);
  std::swap(controller_state.indexes, indexes);
  Prediction prediction;
  Savepoint::Touched touched;
  {
    DryRun run(state, controller_state, request, is_cancelled);
    prediction = run.Run();
    touched = run.savepoint().ListTouched();
  }
  if (controller_state.is_outdated) controller_state.indexes = {};
  stored::Decision unused;
  VmBatchReader reader;
  const lifecycle::CommandContext context = {request, state,  controller_state,
                                             unused,  reader, is_cancelled};
  Reindex(Editor(context, stored::LifecycleRequest::default_instance()), touched.vms,
          touched.nodes);
  std::swap(controller_state.indexes, indexes);
  if (is_cancelled()) return std::nullopt;
  return prediction;
}

}  // namespace blixard::scheduler
