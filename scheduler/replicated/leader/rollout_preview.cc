#include "scheduler/replicated/leader/rollout_preview.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/leader/instant_steps.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "scheduler/replicated/lifecycle/controllers/controllers.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance_requests.h"
#include "scheduler/replicated/lifecycle/controllers/migration.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"
#include "scheduler/search/memory_limit.h"

namespace blixard::scheduler {
namespace {

constexpr char kUnchanged[] = "nothing was changed, because ";
// The random timings up to this one vary only when hosts return and load summaries arrive. Later
// ones also vary how long each migration takes, which decides the outcome only if drains compete
// for room.
constexpr size_t kMaxHostTimings = 12;

std::string DescribeBlocker(const stored::Operation& operation) {
  if (operation.blocked_vm().empty()) return operation.reason();
  const std::string& tenant = operation.blocked_tenant();
  return absl::StrCat("VM ", tenant.empty() ? "default" : tenant, "/", operation.blocked_vm(), ": ",
                      operation.reason());
}

// Plays the agents, the operator and the leader's driver.
class RolloutPlayer {
 public:
  // In timing 0, drains end before any host returns, and hosts return in their order. Any other
  // value seeds a random timing.
  RolloutPlayer(PlannedState& state, uint64_t timing, absl::FunctionRef<bool()> is_cancelled)
      : state_(state),
        is_cancelled_(is_cancelled),
        is_random_(timing != 0),
        delays_guests_(timing > kMaxHostTimings),
        random_(timing) {}

  bool is_parallel() const { return is_parallel_; }
  bool depends_on_timing() const { return is_parallel_ || has_load_; }
  bool has_competed() const { return has_competed_; }  // a drain was blocked for a time

  RolloutPreview Run(const Request* start, lifecycle::Replicas replicas = {}) {
    replicas_ = std::move(replicas);
    if (start != nullptr) {
      lifecycle::Result result = commands::Run(ContextOf(*start), /*max_bytes=*/0);
      if (!result.ok())
        return {.prediction = {.code = result.code, .message = std::move(result.message)}};
    }
    id_ = table().FindMaintenance();
    stored::Operation operation = rollout();
    is_parallel_ = operation.maintenance().parallel() > 1;
    table().records().Scan(RecordKind::kVm, 0, [&](const stored::Record& record) {
      if (ObservedState(record.vm()) != stored::VM_RUNNING) changed_vms_.insert(record.id());
      if (record.vm().parked()) parked_.insert(record.id());
      return true;
    });
    Edit(lifecycle::LiftDelays);
    // The controllers run before the first check, and may start a VM that a drain then stops.
    while (controllers_.HasWork(state_.time()) && !is_cancelled_()) Step();
    Send(Event::RESUME);
    Send(Event::CHECKED);
    while (table().FindMaintenance() != 0 && !is_cancelled_() && Step()) {
    }
    if (table().FindMaintenance() != 0) ExplainStandstill();
    Conclude(operation);
    preview_.prediction.operations = {std::move(operation)};
    return std::move(preview_);
  }

 private:
  using Editor = lifecycle::Editor;
  using Event = stored::LifecycleRequest::MaintenanceEvent;
  using Node = stored::Maintenance::Node;
  using Effect = Prediction::Effect;

  const LifecycleTable& table() const { return state_.lifecycle(); }
  const Fleet& fleet() const { return state_.ledger().fleet(); }
  const stored::Operation& rollout() const { return table().operation(id_); }

  lifecycle::CommandContext ContextOf(const Request& request) {
    decision_.Clear();
    return {request, state_, controllers_.controller_state(), decision_, reader_, is_cancelled_};
  }

  // Returns whether anything has changed.
  bool Edit(absl::FunctionRef<void(Editor&)> work) {
    const Request none{};
    const lifecycle::CommandContext context = ContextOf(none);
    Editor editor(context, stored::LifecycleRequest::default_instance());
    editor.Atomically([&] {
      work(editor);
      return lifecycle::Result{};
    });
    stored::Record record;
    for (const stored::Step& step : decision_.steps()) {
      CHECK(record.ParseFromString(step.put()));
      if (record.has_vm()) OnVmChange(record.id(), record.vm());
      has_competed_ |= record.operation().rollout() != 0 && record.operation().blocked();
    }
    return !decision_.steps().empty();
  }

  void OnVmChange(uint64_t id, const stored::VmRecord& vm) {
    changed_vms_.insert(id);
    if (has_load_) changed_nodes_.insert(NodeId{vm.node()});
    if (!vm.parked()) parked_.erase(id);
    if (!vm.parked() || vm.stopped() || !parked_.insert(id).second) return;
    if (VmId{id} < first_new_vm_) preview_.stops.insert(id);
    preview_.prediction.effects.push_back({.kind = Effect::Kind::kStop,
                                           .tenant = vm.tenant(),
                                           .vm = vm.name(),
                                           .source = std::string(fleet().name(NodeId{vm.node()}))});
  }

  bool Send(Event::Kind kind, const std::string& node = "") {
    Event event;
    event.set_kind(kind);
    return Edit([&](Editor& editor) { lifecycle::ApplyMaintenanceEvent(editor, node, event); });
  }

  // Returns false at a standstill.
  bool Step() {
    if (controllers_.HasWork(state_.time())) {
      Edit([](Editor& editor) { lifecycle::Reconcile(editor); });
      return true;
    }
    if (is_random_ && has_load_ && random_.Below(4) == 0 && PlayLoad()) return true;
    if (is_random_ && random_.Below(delays_guests_ ? 8 : 3) == 0 && PlayOperator()) return true;
    if (delays_guests_ && PlaySomeAgents()) return true;
    if (Edit([&](Editor& editor) { PlayAgents(editor); }) || PlayLoad() || PlayOperator()) {
      idle_hours_ = 0;
      return true;
    }
    // Backoffs and holds end with time.
    state_.AdvanceTo(raft::LogTime{state_.time().value + 3600});
    return !rollout().blocked() && ++idle_hours_ < 3;
  }

  // Otherwise each moved VM would count with its full size for the rest of the operation. A summary
  // is as large as the cluster, so there it waits for more changes unless a drain needs it.
  bool PlayLoad() {
    constexpr size_t kNodesPerChange = 256;
    const bool is_needed =
        std::ranges::any_of(rollout().maintenance().nodes(),
                            [&](const Node& node) { return node.phase() == Node::DRAINING; });
    if (changed_nodes_.size() <= (is_needed ? 0 : fleet().size() / kNodesPerChange)) return false;
    Edit([&](Editor& editor) { FollowLoad(editor, std::exchange(changed_nodes_, {})); });
    if (HasMemoryLimit(state_.engine())) controllers_.WakeAll();
    return true;
  }

  // Leaves about half of the VMs' steps for later. Returns false if there were none.
  bool PlaySomeAgents() {
    if (changed_vms_.empty()) return false;
    std::set<uint64_t> delayed;
    for (const uint64_t vm : std::exchange(changed_vms_, {}))
      (random_.Below(2) == 0 ? delayed : changed_vms_).insert(vm);
    if (Edit([&](Editor& editor) { PlayAgents(editor); })) idle_hours_ = 0;
    changed_vms_.merge(delayed);
    return true;
  }

  void PlayAgents(Editor& editor) {
    const auto complete = [&](const std::optional<lifecycle::PlacedVmRecord>& guest) {
      const auto obstacle = guest ? CheckSource(editor, *guest) : std::nullopt;
      if (guest && !(obstacle && obstacle->is_blocked)) CompleteStep(editor, *guest);
    };
    for (const uint64_t vm : std::exchange(changed_vms_, {})) {
      if (table().Has(RecordKind::kVm, vm)) complete(editor.VmWithRecord(vm));
    }
    // A starting VM may have no record yet.
    complete(editor.FindPlacedVm({rollout().blocked_tenant(), rollout().blocked_vm()}));
    for (const auto& [vm, id] : IdIndex<uint64_t>(editor.index().terminations_by_vm)) {
      if (table().hold(id).removal() != stored::Hold::RELEASE &&
          IsHealthy(table().node(NodeId{table().hold(id).node()})))
        editor.Erase(RecordKind::kHold, id);
    }
  }

  bool PlayOperator() {
    stored::Maintenance state = rollout().maintenance();
    if (is_random_ && state.nodes_size() > 1)
      state.mutable_nodes()->SwapElements(0, static_cast<int>(random_.Below(state.nodes_size())));
    if (state.is_paused()) {
      NoteWait(DescribeBlocker(rollout()));
      return Send(Event::RESUME);
    }
    for (const Node& node : state.nodes()) {
      if (node.phase() != Node::EMPTY) continue;
      const NodeId id{node.id()};
      std::string wait = lifecycle::CheckHostsForHandOver(fleet(), table(), rollout(), id);
      if (const auto replica = lifecycle::ReplicaOn(fleet(), id); replica && wait.empty())
        wait = lifecycle::CheckQuorumToHandOver(replicas_, *replica).reason;
      if (!wait.empty()) NoteWait(absl::StrCat("node \"", node.name(), "\": ", wait));
      if (!Send(Event::BEGIN, node.name())) continue;
      preview_.prediction.effects.push_back(
          {.kind = Effect::Kind::kMaintain, .source = node.name()});
      return true;
    }
    state_.AdvanceTo(raft::LogTime{state_.time().value + 1});
    return std::ranges::any_of(state.nodes(), [&](const Node& node) {
      return Send(state.runs_command() ? Event::COMMAND_SUCCEEDED : Event::CONFIRM, node.name()) &&
             Send(Event::RETURNED, node.name());
    });
  }

  void NoteWait(const std::string& wait) {
    if (first_wait_.empty()) first_wait_ = wait;
  }

  bool AwaitsPassingShortage(uint64_t id) {
    const stored::Operation& drain = table().operation(id);
    if (drain.fallback() == stored::EVICTION_MIGRATE) return false;
    std::optional<lifecycle::Blocker> passing;
    Edit([&](Editor& editor) {
      if (const auto guest = editor.FindPlacedVm({drain.blocked_tenant(), drain.blocked_vm()}))
        passing = FindPassingShortage(editor, id, *guest);
    });
    return passing && drain.reason().starts_with(passing->reason);
  }

  void ExplainStandstill() {
    NoteWait(DescribeBlocker(rollout()));
    for (const Node& node : rollout().maintenance().nodes()) {
      const stored::Operation& drain = table().operation(node.drain());
      if (!drain.blocked() || !preview_.failure.empty() || AwaitsPassingShortage(node.drain()))
        continue;
      preview_.failure = absl::StrCat(kUnchanged, "node \"", node.name(),
                                      "\" cannot be emptied: ", DescribeBlocker(drain));
    }
  }

  // Only a drain that is impossible fails the operation. It waits for anything else.
  void Conclude(stored::Operation& operation) {
    operation.clear_maintenance();
    if (!preview_.failure.empty()) {
      operation.set_state(stored::Operation::FAILED);
      operation.set_reason(preview_.failure);
      preview_.prediction.effects.clear();
    } else if (!first_wait_.empty()) {
      operation.set_blocked(true);
      operation.set_reason(first_wait_);
    } else {
      operation.set_state(stored::Operation::SUCCEEDED);
      operation.set_done(operation.total());
    }
  }

  PlannedState& state_;
  const absl::FunctionRef<bool()> is_cancelled_;
  const bool is_random_;
  const bool delays_guests_;
  memory::SplitMix random_;
  bool is_parallel_ = false;
  bool has_competed_ = false;
  lifecycle::Controllers controllers_{state_};
  stored::Decision decision_;
  VmBatchReader reader_;
  const VmId first_new_vm_ = state_.next_vm_id();  // other VMs may really get these IDs
  uint64_t id_ = 0;
  int idle_hours_ = 0;
  std::set<uint64_t> changed_vms_;  // they may have a step to complete
  const bool has_load_ = state_.engine().policy_state.load != nullptr &&
                         state_.engine().policy_state.load->has_samples;
  std::set<NodeId> changed_nodes_;  // since the last load summary
  std::set<uint64_t> parked_;
  lifecycle::Replicas replicas_;
  std::string first_wait_;
  RolloutPreview preview_;
};

// Where parallel drains put their VMs depends on which host or migration is first. With
// measured load, it also depends on when a summary arrives. A dry run promises success, so it
// samples other timings, as far as the size of the cluster allows.
void TryOtherTimings(const PlacementPlanner& planner, const Request& start,
                     const PlannedState& played, absl::FunctionRef<bool()> is_cancelled,
                     stored::Operation& predicted) {
  constexpr size_t kMaxTimings = 36;
  constexpr size_t kMaxPlayedNodes = 400;
  constexpr size_t kVmsPerPlayedNode = 10;
  const size_t nodes =
      std::max(played.ledger().fleet().size(), played.vm_count() / kVmsPerPlayedNode);
  bool has_competed = false;
  for (size_t timing = 1; timing <= std::min(kMaxTimings, kMaxPlayedNodes / nodes); ++timing) {
    if (predicted.state() != stored::Operation::SUCCEEDED) return;
    if (timing > kMaxHostTimings && !has_competed) return;
    Sandbox sandbox(planner);
    RolloutPlayer player(sandbox.mutable_state(), timing, is_cancelled);
    const std::string failure = player.Run(&start).failure;
    has_competed |= player.has_competed();
    if (failure.empty()) continue;
    predicted.set_state(stored::Operation::RUNNING);
    predicted.clear_done();
    predicted.set_blocked(true);
    predicted.set_reason(absl::StrCat("depending on which host or migration finishes first, ",
                                      absl::StripPrefix(failure, kUnchanged),
                                      player.is_parallel() ? "; try a lower --parallel" : ""));
  }
}

}  // namespace

std::optional<RolloutPreview> PreviewRollout(const PlacementPlanner& planner, const Request* start,
                                             const lifecycle::Replicas& replicas,
                                             absl::FunctionRef<bool()> is_cancelled) {
  Sandbox sandbox(planner);
  RolloutPlayer player(sandbox.mutable_state(), /*timing=*/0, is_cancelled);
  RolloutPreview preview = player.Run(start, replicas);
  const bool is_refused = preview.prediction.operations.empty();
  if (start != nullptr && !is_refused && player.depends_on_timing())
    TryOtherTimings(planner, *start, sandbox.state(), is_cancelled,
                    preview.prediction.operations[0]);
  if (is_cancelled()) return std::nullopt;
  return preview;
}

}  // namespace blixard::scheduler
