#include "scheduler/replicated/leader/sandbox.h"

#include <cstddef>
#include <map>
#include <tuple>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "glog/logging.h"
#include "scheduler/replicated/lifecycle/migration.h"
#include "scheduler/replicated/lifecycle/operations.h"
#include "scheduler/replicated/lifecycle/requests.h"
#include "scheduler/replicated/lifecycle/vm_requests.h"
#include "scheduler/replicated/lifecycle/vm_states.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {
namespace {

using lifecycle::Editor;
using lifecycle::Guest;

class SnapshotPipe final : public raft::SnapshotSink, public raft::SnapshotSource {
 public:
  absl::Status Write(absl::string_view bytes) override {
    bytes_.append(bytes.data(), bytes.size());
    return absl::OkStatus();
  }
  absl::StatusOr<size_t> Read(absl::Span<char> buffer) override {
    const size_t size = bytes_.copy(buffer.data(), buffer.size(), position_);
    position_ += size;
    return size;
  }

 private:
  std::string bytes_;
  size_t position_ = 0;
};

// Plays the nodes' part in the guest's current step.
void CompleteStep(Editor& editor, Guest guest) {
  const stored::Migration migration = guest.record.migration();
  if (migration.phase() == stored::Migration::PREPARE) {
    return lifecycle::ReportMigration(editor, std::move(guest), NodeId{migration.target()},
                                      stored::VM_MIGRATING);
  }
  stored::LifecycleRequest::Confirm confirm;
  confirm.set_force(true);
  lifecycle::Confirm(editor, std::move(guest), confirm);
}

void Simulate(Editor& editor, uint64_t id) {
  const stored::Operation& operation = editor.table().operation(id);
  const std::optional<Guest> awaited =
      editor.FindGuest({operation.blocked_tenant(), operation.blocked_vm()});
  if (awaited && !operation.blocked()) CompleteStep(editor, *awaited);
  for (const uint64_t vm : IdsOf(editor.index().migrations_by_operation, id)) {
    if (IsMigrating(editor.table().vm(vm))) CompleteStep(editor, editor.GuestWithRecord(vm));
  }
  lifecycle::AdvanceOperation(editor, id);
}

// These limits only delay an operation, and no time passes here.
void LiftRateLimits(Editor& editor) {
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.mutable_settings()->set_recoveries_per_minute(UINT32_MAX);
  cluster.mutable_settings()->set_migrations_per_cluster(UINT32_MAX);
  editor.Put(cluster);
}

}  // namespace

struct Sandbox::Parts {
  explicit Parts(const PlacementPlanner& planner)
      : machine(planner.applied().options()), state(machine, planner.planned().options()) {}

  void Collect(const stored::Decision& decision, std::vector<Effect>& effects) const;

  PlacementStateMachine machine;  // never applies anything
  PlannedState state;
  // Of the residents. VMs with the same size and constraints share a spec.
  std::map<std::tuple<TextNumber, uint32_t, uint32_t, uint32_t>, VmNeeds> specs;
  std::map<uint64_t, std::pair<std::string, std::string>> names;
};

Sandbox::Sandbox(const PlacementPlanner& planner) : parts_(std::make_unique<Parts>(planner)) {
  SnapshotPipe snapshot;
  absl::Status status = planner.applied().CopyState()->WriteTo(snapshot);
  status.Update(parts_->machine.Restore(snapshot));
  CHECK(status.ok()) << status;
  parts_->machine.SetLevel({.state_machine = planner.applied().level()});
  parts_->state.CopyApplied();
  planner.CopyPolicyStateTo(parts_->state);
}

Sandbox::~Sandbox() = default;

raft::LogIndex Sandbox::applied_index() const { return parts_->machine.applied_index(); }

Engine& Sandbox::engine() { return parts_->state.engine(); }

void Sandbox::Parts::Collect(const stored::Decision& decision, std::vector<Effect>& effects) const {
  const auto add = [&](Effect::Kind kind, const stored::Vm& vm) {
    Effect& effect = effects.emplace_back(Effect{
        .kind = kind, .tenant = std::string(TextOf(decision, vm.tenant())), .vm = vm.name()});
    if (const VmReading before = machine.FindVm({effect.tenant, effect.vm}); before.vm)
      effect.source = std::string(before.vm->node_name.view());
    if (kind == Effect::Kind::kPreempt) return;
    effect.holding = PlacementOf(vm).holding();
    effect.target = std::string(state.ledger().fleet().name(effect.holding.node));
  };
  for (const stored::Step& step : decision.steps()) {
    if (step.has_add_vm()) add(Effect::Kind::kPlace, step.add_vm());
    if (step.has_move_vm()) add(Effect::Kind::kMove, step.move_vm());
    if (step.has_remove_vm()) add(Effect::Kind::kPreempt, step.remove_vm());
  }
}

Sandbox::Prediction Sandbox::DryRun(const Request& request,
                                    absl::FunctionRef<bool()> is_cancelled) {
  Prediction prediction;
  lifecycle::LeaderCaches caches;
  // Returns whether anything changed.
  const auto run = [&](absl::FunctionRef<void(Editor&)> work) {
    stored::Decision decision;
    VmBatchReader reader;
    const CommandContext context = {request, parts_->state, decision, reader, is_cancelled};
    Editor editor(context, caches);
    work(editor);
    parts_->Collect(decision, prediction.effects);
    return !decision.steps().empty();
  };
  lifecycle::Result result;
  run([&](Editor& editor) { result = lifecycle::RunRequest(editor, {}); });
  prediction.code = result.code;
  prediction.message = result.message;
  const LifecycleTable& table = parts_->state.lifecycle();
  if (!table.Has(RecordKind::kOperation, result.id)) return prediction;
  run(LiftRateLimits);
  while (!is_cancelled() && run([&](Editor& editor) { Simulate(editor, result.id); })) {
  }
  prediction.operation = table.operation(result.id);
  for (const uint64_t id : IdsOf(table.index().holds_by_operation, result.id)) {
    const Holding holding = HoldingOf(table.hold(id));
    prediction.effects.push_back({.kind = Effect::Kind::kReserve,
                                  .tenant = prediction.operation->tenant(),
                                  .target = std::string(engine().ledger.fleet().name(holding.node)),
                                  .holding = holding});
  }
  return prediction;
}

std::vector<ResidentVm> Sandbox::ListResidents(Purpose purpose) {
  Ledger& ledger = parts_->state.ledger();
  return parts_->machine.Read([&](const ClusterState& state, raft::LogIndex) {
    std::vector<ResidentVm> residents;
    std::string text;
    const VmTable& vms = state.vms();
    for (uint32_t slot = vms.NextTaken(0); slot != VmTable::kNoSlot;
         slot = vms.NextTaken(slot + 1)) {
      const auto& [placement, texts, name] = vms.at(slot);
      const auto id = static_cast<uint64_t>(placement.id);
      const Resources& size = placement.resources;
      const auto [spec, is_new] =
          parts_->specs.try_emplace({texts.needs, size.vcpu_milli, size.memory_mib, size.disk_gib});
      if (is_new) {
        state.texts().Read(texts.needs, text);
        spec->second = StoredNeeds(size, text);
      }
      state.texts().Read(texts.tenant, text);
      parts_->names[id] = {text, std::string(name.view())};
      const stored::VmRecord& record = state.lifecycle().vm(id);
      const bool is_busy = record.has_migration() || record.preempted_by() != 0 ||
                           ledger.fleet().is_unavailable(placement.node);
      residents.push_back(
          {.id = id,
           .claim = ledger
                        .Resolve({.vm = spec->second.vm,
                                  .tenant = text,
                                  .groups = spec->second.groups,
                                  .until = placement.until})
                        .value(),
           .holding = placement.holding(),
           .priority = record.options().priority(),
           .is_movable = !record.options().pinned() && (purpose == Purpose::kFailover || !is_busy),
           .previous_node = NodeId{record.rebalanced_from()}});
    }
    return residents;
  });
}

VmKey Sandbox::KeyOf(uint64_t resident) const {
  const auto& [tenant, name] = parts_->names.at(resident);
  return {tenant, name};
}

}  // namespace blixard::scheduler
