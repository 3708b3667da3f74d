#include "scheduler/replicated/lifecycle/controllers/maintenance.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/controllers/drain.h"
#include "scheduler/replicated/lifecycle/controllers/operations.h"
#include "scheduler/replicated/lifecycle/controllers/returned_hosts.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"

namespace blixard::scheduler::lifecycle {
namespace {

using Progress = stored::Maintenance::Node;

// After this long, an agent that has not returned blocks the operation.
constexpr uint64_t kReturnSeconds = 600;
// The same for a wait before the hand-over that should have passed.
constexpr uint64_t kPassingSeconds = 45;
constexpr char kAwaitsTurn[] = "it waits for its turn";

// One run of the controller. It works on a copy of the record, and stores that at the end.
class Rollout {
 public:
  Rollout(Editor& editor, uint64_t id)
      : editor_(editor), id_(id), operation_(editor.table().operation(id)) {}

  void Run() {
    while (const std::optional<BrokenHost> host = TakeFailedProbation(editor_, state_))
      PauseForHost(host->node, host->fault);
    // One node's step can enable another's.
    for (std::string before; before != operation_.SerializeAsString() && !editor_.IsFull();) {
      before = operation_.SerializeAsString();
      AdvanceNodes();
      if (editor_.IsFull()) break;
      BreakDeadlock();
      AdmitNext();
    }
    editor_.Put(id_, operation_);
    if (editor_.IsFull()) return;
    const bool has_more =
        !is_stopping() && (state_.next() < operation_.total() || state_.has_pause());
    if (has_more || !state_.nodes().empty()) return SetBlocker(editor_, id_, SumUp());
    editor_.Erase(RecordKind::kMaintenanceOrder, id_);
    for (const uint64_t list : state_.stop_lists())
      editor_.Erase(RecordKind::kMaintenanceOrder, list);
    if (!is_stopping()) SetOpenSeries(editor_, 0);
    if (has_failed())
      return Finish(editor_, id_, stored::Operation::FAILED, operation_.last_error());
    Finish(editor_, id_,
           is_cancelled() ? stored::Operation::CANCELLED : stored::Operation::SUCCEEDED);
  }

 private:
  bool has_series() const { return operation_.series() != 0; }
  bool has_failed() const { return !operation_.last_error().empty(); }
  bool is_cancelled() const { return operation_.state() == stored::Operation::CANCELLING; }
  bool is_stopping() const { return has_failed() || is_cancelled(); }

  template <class... Parts>
  static Blocker Waits(const Progress& node, const Parts&... what) {
    return {.reason = absl::StrCat("node \"", node.name(), "\": ", what...), .is_blocked = false};
  }
  template <class... Parts>
  static Blocker Blocked(const Progress& node, const Parts&... why) {
    return {.reason = Waits(node, why...).reason};
  }

  void AdvanceNodes() {
    blockers_.clear();
    auto& nodes = *state_.mutable_nodes();
    for (auto node = nodes.begin(); node != nodes.end() && !editor_.IsFull();) {
      std::optional<Blocker> blocker = Advance(*node);
      if (blocker) blockers_.push_back(*std::move(blocker));
      if (!blocker) editor_.Erase(RecordKind::kMaintenanceOrder, node->workload());
      node = blocker ? std::next(node) : nodes.erase(node);
    }
  }

  // Returns nullopt once the operation is through with the node.
  std::optional<Blocker> Advance(Progress& node) {
    const NodeId id{node.id()};
    if (!StillExists(editor_.fleet(), state_, id)) return Complete(node);
    editor_.agenda().WaitFor(NodeTopic(id));
    // An operator may have drained it since.
    if (has_series() && node.phase() != Progress::QUEUED) {
      node.set_was_cordoned(IsCordonedByOperator(id));
      node.set_owns_drain(editor_.table().operation(node.drain()).rollout() == id_);
    }
    if (is_stopping() && node.phase() <= Progress::EMPTY) {
      if (node.phase() != Progress::QUEUED) Withdraw(node);
      return std::nullopt;
    }
    if (const auto needed = node.phase() <= Progress::EMPTY
                                ? CheckRoomForStep(editor_, operation_, id)
                                : std::nullopt) {
      Withdraw(node);
      return needed;
    }
    switch (node.phase()) {
      case Progress::QUEUED:
        return Dequeue(node);
      case Progress::DRAINING:
        return AwaitDrain(node);
      case Progress::EMPTY:
        return AwaitHandOver(node);
      case Progress::RUNNING_COMMAND:
        return Waits(node, "the maintenance command is running");
      case Progress::RETURNING:
        return AwaitAgent(node);
      case Progress::RESUMING:
        return AwaitGuests(node);
      default:
        return AwaitOperator(node);
    }
  }

  bool IsCordonedByOperator(NodeId node) const {
    return editor_.fleet().is_cordoned(node) && editor_.table().node(node).cordoned_by() == 0;
  }

  void SetFinishedSeries(NodeId node, uint64_t series) {
    if (!StillExists(editor_.fleet(), state_, node)) return;
    UpdateNodeRecord(editor_, node,
                     [&](stored::NodeRecord& record) { record.set_finished_series(series); });
  }

  // It replaces a pause for a stop, which comes up again.
  void PauseForHost(NodeId id, absl::string_view fault) {
    state_.set_is_paused(true);
    state_.clear_pause();
    state_.mutable_pause()->set_reason(
        absl::StrCat("since its maintenance, ", editor_.Describe(id), " ", fault));
    SetFinishedSeries(id, 0);
    for (Progress& node : *state_.mutable_nodes()) {
      if (NodeId{node.id()} == id) node.set_is_broken(true);
    }
  }

  std::optional<Blocker> Complete(const Progress& node) {
    if (!node.is_broken()) SetFinishedSeries(NodeId{node.id()}, operation_.series());
    operation_.set_done(operation_.done() + 1);
    return std::nullopt;
  }

  Blocker Dequeue(Progress& node) {
    const bool must_wait =
        node.has_yielded() &&
        std::ranges::contains(state_.nodes(), Progress::DRAINING, &Progress::phase);
    if (state_.is_paused() || must_wait) return Blocked(node, kAwaitsTurn);
    const NodeId id{node.id()};
    node.set_was_cordoned(IsCordonedByOperator(id));
    if (has_series()) RecordWorkload(editor_, node);
    if (has_series() && !node.was_cordoned())
      UpdateNodeRecord(editor_, id,
                       [&](stored::NodeRecord& record) { record.set_cordoned_by(id_); });
    node.set_phase(Progress::DRAINING);
    return Drain(node);
  }

  Blocker Drain(Progress& node) {
    const NodeId id{node.id()};
    editor_.PutCordon(id, true);
    node.set_drain(FindOperation(editor_, stored::Operation::DRAIN, id));
    node.set_owns_drain(node.drain() == 0);
    if (node.owns_drain())
      node.set_drain(StartDrain(editor_, id, operation_.fallback(), has_series() ? id_ : 0));
    return Waits(node, "it is being drained");
  }

  // Returns a node that was not handed over to service. A queued one can be cordoned if a restore
  // has ended an earlier operation.
  void Withdraw(Progress& node) {
    const NodeId id{node.id()};
    if (node.phase() == Progress::QUEUED && editor_.table().node(id).cordoned_by() == 0) return;
    const uint64_t drain = FindOperation(editor_, stored::Operation::DRAIN, id);
    // Another drain is an operator's, who wants the node empty.
    const bool is_wanted_empty = drain != 0 && (drain != node.drain() || !node.owns_drain());
    if (drain != 0 && !is_wanted_empty) MarkCancelling(editor_, drain);
    // An earlier operation may have left its host in an unknown state.
    if (!node.was_cordoned() && !is_wanted_empty && !editor_.table().node(id).in_maintenance()) {
      ClearMaintenanceMarks(editor_, id);
      editor_.PutCordon(id, false);
    }
    node.clear_message();
    node.set_phase(Progress::QUEUED);
    node.clear_drain();
  }

  Blocker AwaitDrain(Progress& node) {
    if (!editor_.table().Has(RecordKind::kOperation, node.drain())) return Drain(node);
    editor_.agenda().WaitFor(OperationTopic(node.drain()));
    const stored::Operation& drain = editor_.table().operation(node.drain());
    const bool is_cordoned = editor_.fleet().is_cordoned(NodeId{node.id()});
    if (drain.state() == stored::Operation::SUCCEEDED && is_cordoned) {
      node.set_phase(Progress::EMPTY);
    } else if (drain.state() != stored::Operation::RUNNING) {
      operation_.set_failed(operation_.failed() + 1);
      operation_.set_last_error(
          Waits(node, is_cordoned ? "its drain was cancelled" : "it was uncordoned").reason);
    }
    Blocker blocker =
        Waits(node, "it is being drained", drain.reason().empty() ? "" : ": ", drain.reason());
    blocker.tenant = drain.blocked_tenant();
    blocker.vm = drain.blocked_vm();
    blocker.is_blocked = drain.blocked();
    return blocker;
  }

  Blocker AwaitHandOver(const Progress& node) {
    if (node.message().empty()) return Waits(node, "it is empty");
    const uint64_t overdue = node.since() + kPassingSeconds;
    if (node.since() == 0 || editor_.now() >= overdue) return Blocked(node, node.message());
    editor_.agenda().WaitUntil(overdue);
    return Waits(node, node.message());
  }

  std::optional<Blocker> AwaitOperator(const Progress& node) {
    if (is_cancelled()) return Abandon(node);
    return Blocked(node,
                   node.phase() == Progress::OUTCOME_UNKNOWN
                       ? absl::StrCat("the outcome of the command is unknown: ", node.message(),
                                      "; check the host")
                       : "it is empty; maintain it",
                   ", then run blixardctl maintenance confirm ", node.name());
  }

  std::optional<Blocker> Abandon(const Progress& node) {
    operation_.set_warning(operation_.warning().empty()
                               ? absl::StrCat("node \"", node.name(),
                                              "\" stays cordoned; uncordon it once it is ready")
                               : "several nodes stay cordoned; uncordon each once it is ready");
    return std::nullopt;
  }

  std::optional<Blocker> AwaitAgent(Progress& node) {
    const NodeId id{node.id()};
    const stored::NodeRecord& record = editor_.table().node(id);
    editor_.agenda().WaitFor(GuestsTopic(id));
    const bool awaits_replica = has_series() && HostsReplica(id) && !is_stopping();
    const bool settles = HasAgent(record) || (has_series() && state_.runs_command());
    // An operator's uncordon clears the mark, but only the agent can tell what the patch has
    // broken.
    const bool is_awaited =
        record.in_maintenance() || (has_series() && HasAgent(record) && !is_stopping());
    if (!node.is_back() && (settles || awaits_replica) && is_awaited) {
      const uint64_t overdue =
          node.since() + kReturnSeconds + editor_.table().settings().host_settle_seconds();
      if (editor_.now() < overdue) {
        editor_.agenda().WaitUntil(overdue);
        return Waits(node, node.message().empty() ? "waiting for its agent" : node.message(),
                     "; to give up, run blixardctl maintenance confirm ", node.name(), " --failed");
      }
      if (is_stopping()) return Abandon(node);
      if (!node.message().empty()) return Blocked(node, node.message());
      if (!record.silent() && !record.problem().empty())
        return Blocked(node, "it is unhealthy: ", record.problem());
      return Blocked(node, record.silent() || record.unknown_vms().empty()
                               ? "its agent has not returned"
                               : "it runs an unknown guest");
    }
    return Return(node);
  }

  // A broken host returns too, so that its own VMs can start. Placement knows what it lacks.
  std::optional<Blocker> Return(Progress& node) {
    const NodeId id{node.id()};
    ClearMaintenanceMarks(editor_, id);
    node.clear_message();
    if (has_series()) BeginProbation(editor_, id, state_);
    if (const std::string lack = FindUnmetNeed(editor_, node); !lack.empty())
      PauseForHost(id, lack);
    if (node.was_cordoned() || FindOperation(editor_, stored::Operation::DRAIN, id) != 0)
      return Complete(node);
    const bool has_parked_vms = !IdsOf(editor_.index().parked_by_node, id).empty();
    editor_.PutCordon(id, false);
    if (!has_parked_vms) return Complete(node);
    node.set_phase(Progress::RESUMING);
    return Waits(node, "its VMs are starting");
  }

  // The next node may have the other members of their groups.
  std::optional<Blocker> AwaitGuests(const Progress& node) {
    const NodeId id{node.id()};
    editor_.agenda().WaitFor(GuestsTopic(id));
    std::optional<Blocker> worst;
    for (const PlacedVmRecord& guest :
         is_stopping() ? std::vector<PlacedVmRecord>() : editor_.VmsOn(id)) {
      const stored::VmRecord& vm = guest.record;
      if (vm.stopped() || vm.preempted_by() != 0) continue;
      if (vm.observed() == stored::VM_RUNNING) {
        if (vm.booting() && has_series()) KeepWorst(worst, WaitingFor(vm, "its guest to boot"));
        continue;
      }
      const bool is_stuck = vm.failures() > 0 || editor_.fleet().room(Fleet::RowOf(id)).cordoned;
      KeepWorst(worst, is_stuck
                           ? BlockedBy(vm, "it has not started again on ", editor_.Describe(id),
                                       "; see vm get")
                           : WaitingFor(vm, "its guest to start again on ", editor_.Describe(id)));
    }
    return worst ? worst : Complete(node);
  }

  bool IsBlocked(int position) const { return blockers_.at(position).is_blocked; }

  // Two drains may each need the capacity of the other's node. The later one then starts over.
  void BreakDeadlock() {
    int drains = 0;
    int last = 0;
    for (int i = 0; i < state_.nodes_size(); ++i) {
      if (!IsBlocked(i) || state_.nodes(i).phase() > Progress::DRAINING) return;
      if (state_.nodes(i).phase() != Progress::DRAINING) continue;
      ++drains;
      last = i;
    }
    if (drains < 2) return;
    Withdraw(*state_.mutable_nodes(last));
    state_.mutable_nodes(last)->set_has_yielded(true);
  }

  bool HostsReplica(NodeId node) const { return ReplicaOn(editor_.fleet(), node).has_value(); }

  void AdmitNext() {
    if (is_stopping() || !state_.is_checked() || state_.is_paused() ||
        state_.next() >= operation_.total() ||
        state_.nodes_size() >= static_cast<int>(state_.parallel()))
      return;
    const uint32_t entry =
        editor_.table().maintenance_order(id_).nodes(static_cast<int>(state_.next()));
    const NodeId id{entry / 2};
    const bool exists = StillExists(editor_.fleet(), state_, id);
    for (int i = 0; i < state_.nodes_size(); ++i) {
      const Progress& other = state_.nodes(i);
      if (entry % 2 == 1 || (IsBlocked(i) && other.phase() != Progress::AWAITING_CONFIRMATION) ||
          (exists && HostsReplica(id) && HostsReplica(NodeId{other.id()})))
        return;
    }
    state_.set_next(state_.next() + 1);
    Progress& node = *state_.add_nodes();
    node.set_id(static_cast<uint32_t>(id));
    if (exists) node.set_name(std::string(editor_.fleet().name(id)));
  }

  // The operation counts as blocked only once no node makes progress.
  Blocker SumUp() const {
    if (const auto& pause = state_.pause(); state_.has_pause() && !is_stopping()) {
      return {
          .tenant = pause.tenant(),
          .vm = pause.name(),
          .reason = absl::StrCat("paused; ", pause.reason(),
                                 "; accept that with blixardctl maintenance resume, or cancel")};
    }
    std::optional<Blocker> worst;
    bool advances = false;
    for (int i = 0; i < state_.nodes_size(); ++i) {
      advances |= !IsBlocked(i);
      if (!blockers_[i].reason.ends_with(kAwaitsTurn)) KeepWorst(worst, blockers_[i]);
    }
    Blocker shown = worst.value_or(
        Blocker{.reason = state_.is_checked() ? "continue with blixardctl maintenance resume"
                                              : "checking that each node can be emptied",
                .is_blocked = state_.is_checked()});
    const bool is_held = state_.is_paused() && state_.is_checked() &&
                         std::ranges::all_of(state_.nodes(), [](const Progress& node) {
                           return node.phase() == Progress::EMPTY;
                         });
    shown.is_blocked = is_held || (shown.is_blocked && !advances);
    if (state_.is_paused()) shown.reason.insert(0, "paused; ");
    if (has_failed()) shown.reason.insert(0, "stopping after a failure; ");
    return shown;
  }

  Editor& editor_;
  const uint64_t id_;
  stored::Operation operation_;
  stored::Maintenance& state_ = *operation_.mutable_maintenance();
  std::vector<Blocker> blockers_;  // parallel to the nodes
};

}  // namespace

void AdvanceMaintenance(Editor& editor, uint64_t id) { Rollout(editor, id).Run(); }

}  // namespace blixard::scheduler::lifecycle
