#include "scheduler/replicated/lifecycle/planning/forecast.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "scheduler/operations/lost_vms.h"
#include "scheduler/operations/ties.h"
#include "scheduler/operations/trial.h"
#include "scheduler/planners/place.h"
#include "scheduler/replicated/lifecycle/editor/move_blocker.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"
#include "scheduler/replicated/lifecycle/planning/request_builder.h"
#include "scheduler/replicated/store/lifecycle_booking.h"
#include "scheduler/replicated/store/node_failures.h"
#include "scheduler/search/memory_limit.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler::lifecycle {
namespace {

bool RunsAfterFence(stored::VmRecord vm) {
  if (!IsAtRest(vm)) {
    ApplyRestartPolicy(kUnknownExit, vm);
    vm.clear_parked();
  }
  vm.clear_restarting();
  return ShouldRun(vm);
}

GroupIds FindBindingGroups(const GroupTable& groups, const Claim& claim) {
  GroupIds binding;
  for (const GroupTable::GroupId group : GroupsOf(claim)) {
    bool is_required = false;
    for (size_t i = 0; i < groups.rule_count(group); ++i)
      is_required |= groups.rule(group, i).rule.required;
    if (is_required) binding.push_back(group);
  }
  return binding;
}

// The node that the rolling maintenance drains next, or kNoNode if it does not advance.
NodeId FindNextDrain(const Editor& editor, uint64_t id) {
  const stored::Operation& operation = editor.table().operation(id);
  const stored::Maintenance& state = operation.maintenance();
  if (state.is_paused() || operation.blocked()) return kNoNode;
  if (!state.is_checked() || operation.state() != stored::Operation::RUNNING ||
      !operation.last_error().empty())
    return kNoNode;
  for (const stored::Maintenance::Node& node : state.nodes()) {
    if (node.phase() == stored::Maintenance::Node::QUEUED) return NodeId{node.id()};
  }
  const auto& order = editor.table().maintenance_order(id).nodes();
  const auto next = static_cast<int>(state.next());
  return next < order.size() ? NodeId{order[next] / 2} : kNoNode;
}

// Which node a VM tries before those that its policy prefers.
enum class Packing : uint8_t {
  kFresh,     // none
  kKept,      // that of the current forecast
  kSearched,  // that of a gang search over the lost VMs
};

struct PlayedForecast {
  Forecast forecast;
  // The most urgent lost VM that gets no room, but fits ForecastOptions::without_node.
  std::optional<PlacedVmRecord> stranded;
  // A lost VM that gets no room fits alone, or may fit with the VMs that it is tied to. Or a lost
  // VM's memory is not certain to fit.
  bool is_worth_searching = false;
};

// Its transaction rolls back on destruction.
class Forecaster {
 public:
  Forecaster(const Editor& editor, const ForecastOptions& options, Packing packing)
      : editor_(editor), options_(options), packing_(packing) {
    if (options.without_node != kNoNode) SetCordoned(options.without_node, true);
    if (options.with_node != kNoNode) SetCordoned(options.with_node, false);
  }

  PlayedForecast Run() {
    const std::vector<ResidentVm> lost = ListLostVms();
    std::vector<ResidentVm> left_over;
    {
      Transaction moves(engine_.journal);
      left_over = Move(lost, Tier::kRecovery);
      if (options_.without_node != kNoNode) FindStranded(left_over);
      if (options_.scope >= Scope::kDrains) {
        Move(ListDrainedVms(Scope::kDrains), Tier::kDrain);
        if (options_.scope == Scope::kBlockedDrains) PlayBlockedDrains();
        PlayNextDrain();
      }
    }
    bool is_worth_searching = false;
    for (const ResidentVm& vm : left_over) {
      Transaction alone(engine_.journal);
      if (Move({vm}, Tier::kRecovery).empty()) forecast_.vms.back().is_standby = true;
      is_worth_searching |= !FindTyingGroups(engine_.ledger.groups(), vm.claim).empty();
    }
    is_worth_searching |= std::ranges::any_of(forecast_.vms, [](const Forecast::Vm& vm) {
      return vm.is_standby || vm.memory_fit != MemoryFit::kInFull;
    });
    forecast_.scope = options_.scope;
    held_.Charge(effort_);
    return {std::move(forecast_), std::move(stranded_), is_worth_searching};
  }

 private:
  using MemoryFit = Forecast::MemoryFit;
  using Scope = Forecast::Scope;
  struct Targets {
    std::vector<Decision> decisions{};
    MemoryFit memory_fit = MemoryFit::kInFull;
  };

  void FindStranded(const std::vector<ResidentVm>& left_over) {
    const NodeId node = options_.without_node;
    engine_.ledger.SetCordoned(node, false);
    for (const ResidentVm& vm : left_over) {
      Transaction alone(engine_.journal);
      alone.Release(vm.claim, vm.holding);
      Claim claim = WithoutQuota(vm.claim);
      claim.needs_samples = false;  // it may fit once the node has reported to a new leader
      if (CheckNode(engine_, claim, node, CheckFor::kPlacement) != Misfit::kNone) continue;
      stranded_ = *std::ranges::find(guests_, vm.id, &PlacedVmRecord::id);
      break;
    }
    engine_.ledger.SetCordoned(node, true);
  }

  // Fenced nodes go first, and then those that will be fenced first.
  std::vector<ResidentVm> ListLostVms() {
    const bool is_mass_failure = editor_.controller_state().HasMassFailure();
    if (is_mass_failure) forecast_.expires = editor_.controller_state().node_failures().changes_at;
    std::vector<std::pair<uint64_t, NodeId>> nodes;
    for (const auto& [node, id] : editor_.index().operations_by_node) {
      if (!IsRunning(id, stored::Operation::RECOVER)) continue;
      for (const uint64_t hold : IdsOf(editor_.index().holds_by_operation, id))
        nominated_.insert(table_.hold(hold).vm());
      const stored::NodeRecord& record = table_.node(node);
      if (record.fenced() && !(is_mass_failure && record.fenced_automatically()))
        nodes.emplace_back(0, node);
    }
    for (const uint64_t id : editor_.index().silent) {
      if (is_mass_failure) break;
      const NodeId node{static_cast<uint32_t>(id)};
      const uint64_t lapse = LapseOf(node);
      if (lapse <= editor_.now()) continue;
      if (IsEmptyInMaintenance(editor_.fleet(), table_, node)) continue;
      nodes.emplace_back(lapse, node);
      forecast_.expires = std::min(forecast_.expires, lapse);
    }
    effort_ += (editor_.index().operations_by_node.size() + editor_.index().silent.size()) / 16;
    std::ranges::sort(nodes);
    std::vector<ResidentVm> vms;
    for (const auto& [lapse, node] : nodes) List(node, PlacementReason::kRecovery, vms);
    return DropStoppedGroups(std::move(vms));
  }

  // A stopped VM counts only if a running one is tied to it, which cannot leave without it.
  std::vector<ResidentVm> DropStoppedGroups(std::vector<ResidentVm> vms) const {
    if (std::ranges::stable_partition(vms, std::logical_not(), &ResidentVm::is_stopped).empty())
      return vms;
    const Ties ties(engine_.ledger.groups(), vms);
    std::vector<ResidentVm> kept;
    for (size_t i = 0; i < vms.size(); ++i) {
      if (!vms[ties.closure(i).front()].is_stopped) kept.push_back(vms[i]);
    }
    return kept;
  }

  // Of the drains that this scope adds.
  std::vector<ResidentVm> ListDrainedVms(Scope scope) {
    std::vector<ResidentVm> vms;
    for (const auto& [node, id] : editor_.index().operations_by_node) {
      if (IsRunning(id, stored::Operation::DRAIN) &&
          table_.operation(id).blocked() == (scope == Scope::kBlockedDrains) &&
          IsHealthy(table_.node(node)))
        List(node, PlacementReason::kDrain, vms, ListArrivals(node));
    }
    return vms;
  }

  std::vector<PlacedVmRecord> ListArrivals(NodeId node) const {
    std::vector<PlacedVmRecord> arrivals;
    for (const uint64_t vm : IdsOf(editor_.index().transfers_by_node, node)) {
      if (NodeId{table_.vm(vm).node()} != node) arrivals.push_back(editor_.VmWithRecord(vm));
    }
    return arrivals;
  }

  // No work spares both their room and that of the next drain, so the two may overlap.
  void PlayBlockedDrains() {
    const std::vector<ResidentVm> vms = ListDrainedVms(Scope::kBlockedDrains);
    const Transaction moves(engine_.journal);
    const size_t earlier = forecast_.vms.size();
    Move(vms, Tier::kDrain);
    for (Forecast::Vm& vm : absl::MakeSpan(forecast_.vms).subspan(earlier)) vm.is_blocked = true;
  }

  // That drain can count on the nodes that the rollout will have returned by then.
  void PlayNextDrain() {
    const Fleet& fleet = editor_.fleet();
    const uint64_t id = table_.FindMaintenance();
    const NodeId next = id == 0 ? kNoNode : FindNextDrain(editor_, id);
    if (next == kNoNode || !fleet.Contains(next) || !IsHealthy(table_.node(next))) return;
    std::vector<ResidentVm> vms;
    List(next, PlacementReason::kDrain, vms);
    for (const stored::Maintenance::Node& away : table_.operation(id).maintenance().nodes()) {
      const NodeId node{away.id()};
      if (away.phase() == stored::Maintenance::Node::QUEUED || away.was_cordoned() ||
          !fleet.Contains(node))
        continue;
      SetCordoned(node, false);
      if (away.phase() > stored::Maintenance::Node::EMPTY) trial_.SetUnavailable(node, false);
      for (const PlacedVmRecord& guest : editor_.VmsOn(node)) {
        if (guest.record.has_migration() && !HasLostTarget(guest.record) &&
            !arrivals_.contains(guest.id()))
          trial_.Release(Resolve(guest), guest.vm.holding());
      }
    }
    SetCordoned(next, true);
    forecast_.next_drain = next;
    Move(vms, Tier::kNextDrain);
    for (size_t row = 0; row < fleet.rows(); ++row) {
      if (fleet.room(row).is_node() && !fleet.room(row).cordoned)
        forecast_.free_after_drain = Max(forecast_.free_after_drain, AvailableAmounts(fleet, row));
    }
    effort_ += fleet.rows() / 256;
  }

  bool IsRunning(uint64_t id, stored::Operation::Kind kind) const {
    const stored::Operation& operation = table_.operation(id);
    return operation.kind() == kind && operation.state() == stored::Operation::RUNNING;
  }

  // Adds the node's VMs that should run or are lost and tied, can leave and have no room booked
  // yet. `guests` are still migrating to the node. They count as its own, but release their
  // source's capacity.
  void List(NodeId node, PlacementReason reason, std::vector<ResidentVm>& vms,
            std::vector<PlacedVmRecord> guests = {}) {
    if (guests_.size() >= kMaxForecastVms || !forecast_.sources.insert(node).second) return;
    const bool is_recovery = reason == PlacementReason::kRecovery;
    ++effort_;
    std::ranges::move(editor_.VmsOn(node), std::back_inserter(guests));
    for (PlacedVmRecord& each : guests) {
      ++effort_;
      const Holding holding = each.vm.holding();
      if (std::exchange(each.vm.node, node) != node) {
        // Its booking on the drained node would tie it to that node by affinity.
        ReleaseHold(table_.hold(each.record.migration().hold()), editor_.state().specs(), trial_);
        each.record.clear_migration();
      }
      const stored::VmRecord& record = each.record;
      const bool will_run =
          is_recovery ? RunsAfterFence(record)
                      : ShouldRun(record) && record.options().eviction() != stored::EVICTION_STOP;
      MoveRules rules = {reason};
      if (is_recovery && HasLostTarget(record)) rules.stage = MoveRules::Stage::kForecast;
      if (!will_run && !(is_recovery && IsTied(each))) continue;
      if (FindMoveBlocker(editor_.state(), each.ref(), rules)) continue;
      if (nominated_.contains(each.id()) || FindStrayCopy(table_, each.id()) != kNoNode) continue;
      const PlacedVmRecord& guest = guests_.emplace_back(std::move(each));
      if (holding.node != node) arrivals_[guest.id()] = node;
      RequestBuilder& requests = is_recovery ? recoveries_ : drains_;
      vms.push_back({.id = guest.id(),
                     .claim = requests.Build(trial_.arena(), Resolve(guest), guest),
                     .holding = holding,
                     .priority = guest.record.options().priority(),
                     .is_stopped = !will_run});
    }
  }

  bool IsTied(const PlacedVmRecord& guest) const {
    return !FindTyingGroups(engine_.ledger.groups(), ClaimOf(editor_, guest)).empty();
  }

  // Whether the room that its migration has booked is on a failed node.
  bool HasLostTarget(const stored::VmRecord& vm) const {
    if (!vm.has_migration() || vm.preempted_by() != 0) return false;
    const NodeId target{vm.migration().target()};
    const stored::NodeRecord& node = table_.node(target);
    return node.fenced() || (node.silent() && LapseOf(target) > editor_.now() &&
                             !editor_.controller_state().HasMassFailure());
  }

  Claim Resolve(const PlacedVmRecord& guest) {
    const DecodedVm& spec = specs_.emplace_back(guest.vm.resources, guest.vm.needs);
    return trial_.Resolve(spec.For(guest.record.tenant(), guest.vm.until)).value();
  }

  // Returns the running VMs that fit nowhere.
  std::vector<ResidentVm> Move(const std::vector<ResidentVm>& vms, Tier tier) {
    const bool searches = packing_ == Packing::kSearched && tier == Tier::kRecovery;
    const auto earlier = std::ssize(forecast_.vms);
    const auto place = [&](absl::Span<const ResidentVm> unit, std::vector<VmToPlace> gang) {
      return Place(unit, std::move(gang), tier);
    };
    std::vector<ResidentVm> left_over =
        PackLostVms(engine_, vms, place, searches ? &effort_ : nullptr);
    // Only the last packing counts.
    forecast_.vms.erase(forecast_.vms.begin() + earlier,
                        forecast_.vms.end() - (std::ssize(vms) - std::ssize(left_over)));
    std::erase_if(left_over, std::mem_fn(&ResidentVm::is_stopped));
    forecast_.is_short |= !left_over.empty();
    return left_over;
  }

  bool Place(absl::Span<const ResidentVm> unit, std::vector<VmToPlace> gang, Tier tier) {
    if (budget_.IsExhausted()) return false;
    // A stopped VM gets a hold only with its gang, or after the search has placed the running VMs.
    if (unit.size() == 1 && unit[0].is_stopped && packing_ != Packing::kSearched) return false;
    for (size_t i = 0; i < unit.size() && packing_ == Packing::kKept; ++i)
      gang[i].node = held_.FindTarget(editor_.fleet(), unit[i].id);
    const auto [decisions, memory_fit] = tier == Tier::kRecovery && HasMemoryLimit(engine_)
                                             ? PlaceUnderMemoryLimit(unit, std::move(gang))
                                             : Targets{PlacePreferring(engine_, gang)};
    forecast_.is_short |= memory_fit != MemoryFit::kInFull;
    if (!decisions.back().is_placed()) return false;
    for (size_t i = 0; i < unit.size(); ++i) {
      forecast_.vms.push_back(
          {.id = unit[i].id,
           .source = arrivals_.contains(unit[i].id) ? arrivals_[unit[i].id] : unit[i].holding.node,
           .rank = RankOf(unit[i].is_stopped ? Tier::kStoppedRecovery : tier, unit[i].priority),
           .demand = unit[i].claim.demand,
           .groups = FindBindingGroups(engine_.ledger.groups(), unit[i].claim),
           .target = decisions[i].holding,
           .unbacked_mib = FindUnbackedMemory(unit[i], decisions[i].holding.node),
           .memory_fit = memory_fit,
           .is_displaced = unit[i].holding.node != forecast_.next_drain});
    }
    return true;
  }

  Targets PlaceUnderMemoryLimit(absl::Span<const ResidentVm> unit, std::vector<VmToPlace> gang) {
    std::vector<Decision> decisions;
    const auto fits = [&] {
      decisions = PlacePreferring(engine_, gang);
      return decisions.back().is_placed();
    };
    bool has_samples = false;
    for (VmToPlace& vm : gang) has_samples |= std::exchange(vm.claim.load[1], 0) != 0;
    if (fits()) return {decisions};
    // They may fit once the other nodes have reported, which is as uncertain as their own samples.
    if (AwaitsMemorySamples(engine_)) {
      for (VmToPlace& vm : gang) vm.claim.needs_samples = false;
      if (fits()) return {decisions, MemoryFit::kBySamples};
    }
    for (size_t i = 0; i < unit.size(); ++i) gang[i].claim.load = unit[i].claim.load;
    if (has_samples && fits()) return {decisions, MemoryFit::kBySamples};
    // Another lost VM may have taken this VM's target, so the hold may move to any feasible node.
    for (const ResidentVm& vm : unit) {
      const uint64_t lapse = LapseOf(vm.holding.node);
      const bool has_hold = held_.FindTarget(editor_.fleet(), vm.id) != kNoNode;
      if (packing_ != Packing::kKept || !has_hold || lapse <= editor_.now()) return {decisions};
      forecast_.expires = std::min(forecast_.expires, lapse);
    }
    // Unlike with LiftMemoryLimit, the bookings must outlast the exemption.
    engine_.policy_state.limits_memory = false;
    decisions = PlacePreferring(engine_, gang);
    engine_.policy_state.limits_memory = true;
    return {decisions, MemoryFit::kByBookings};
  }

  uint64_t LapseOf(NodeId silent) const {
    return table_.node(silent).silent_since() + table_.settings().recovery_hold_seconds();
  }

  // `vm` is booked on `target`, and so counts in full, as it will once its samples have expired.
  std::optional<int32_t> FindUnbackedMemory(const ResidentVm& vm, NodeId target) const {
    const size_t row = Fleet::RowOf(target);
    const std::optional<int64_t> spare = FindSpareMemory(engine_, row);
    if (!spare || vm.claim.demand.resources.memory_mib == 0) return std::nullopt;
    const int64_t unbooked = editor_.fleet().room(row).free[1];
    return static_cast<int32_t>(std::max<int64_t>(unbooked - std::max<int64_t>(*spare, 0), 0));
  }

  void SetCordoned(NodeId node, bool cordoned) {
    Ledger& ledger = engine_.ledger;
    trial_.OnRollback([&ledger, node, before = ledger.fleet().is_cordoned(node)] {
      ledger.SetCordoned(node, before);
    });
    ledger.SetCordoned(node, cordoned);
  }

  const Editor& editor_;
  const ForecastOptions options_;
  const Packing packing_;
  const LifecycleTable& table_ = editor_.table();
  Engine& engine_ = editor_.state().engine();
  HeldRoom& held_ = editor_.controller_state().held_room;
  const WorkBudget budget_{engine_};
  RequestBuilder recoveries_{editor_,
                             {.move = {PlacementReason::kRecovery}, .ignores_held_room = true}};
  RequestBuilder drains_{editor_, {.move = {PlacementReason::kDrain}, .ignores_held_room = true}};
  // The claims point into these two.
  std::deque<PlacedVmRecord> guests_;
  std::deque<DecodedVm> specs_;
  Transaction trial_{engine_.journal};
  std::set<uint64_t> nominated_;
  std::map<uint64_t, NodeId> arrivals_;  // the drained nodes to which listed VMs are migrating
  size_t effort_ = 0;
  Forecast forecast_;
  std::optional<PlacedVmRecord> stranded_;
};

// The ranks of the running lost VMs that get room, the highest first, then how well their memory
// fits, and then the number of drained VMs that get room. The greater score is the better forecast.
std::tuple<std::vector<int64_t>, int64_t, size_t> ScoreForecast(const Forecast& forecast) {
  std::vector<int64_t> ranks;
  int64_t fit = 0;
  for (const Forecast::Vm& vm : forecast.vms) {
    if (vm.is_standby || vm.rank == RankOf(Tier::kStoppedRecovery)) continue;
    ranks.push_back(vm.rank);
    fit -= static_cast<int64_t>(vm.memory_fit);
  }
  const size_t drained =
      std::erase(ranks, RankOf(Tier::kDrain)) + std::erase(ranks, RankOf(Tier::kNextDrain));
  std::ranges::sort(ranks, std::greater());
  return {std::move(ranks), fit, drained};
}

// A placement next to the held room changes the scores, so a new packing can be worse than the one
// that has been kept free. In a tie the holds stay, or other VMs would be left out each time.
PlayedForecast PlayGreedyPacking(const Editor& editor, const ForecastOptions& options) {
  PlayedForecast fresh = Forecaster(editor, options, Packing::kFresh).Run();
  if (!fresh.forecast.is_short || !editor.controller_state().held_room.Outranks(INT64_MIN))
    return fresh;
  PlayedForecast kept = Forecaster(editor, options, Packing::kKept).Run();
  return ScoreForecast(kept.forecast) >= ScoreForecast(fresh.forecast) ? std::move(kept)
                                                                       : std::move(fresh);
}

// Holds are not replicated, so a new leader must search for the packing that was kept free.
PlayedForecast PlayBestPacking(const Editor& editor, const ForecastOptions& options) {
  PlayedForecast greedy = PlayGreedyPacking(editor, options);
  if (!greedy.is_worth_searching) return greedy;
  PlayedForecast searched = Forecaster(editor, options, Packing::kSearched).Run();
  if (ScoreForecast(searched.forecast) > ScoreForecast(greedy.forecast)) return searched;
  return greedy;
}

}  // namespace

Forecast ComputeForecast(const Editor& editor, const ForecastOptions& options) {
  return PlayBestPacking(editor, options).forecast;
}

std::optional<PlacedVmRecord> FindVmThatNeeds(const Editor& editor, NodeId node) {
  const PlayedForecast without = PlayBestPacking(editor, {.without_node = node});
  if (without.stranded || !without.forecast.is_short) return without.stranded;
  const Forecast with = ComputeForecast(editor, {.with_node = node});
  const bool is_better = ScoreForecast(with) > ScoreForecast(without.forecast);
  // A drain that has not begun can wait until the samples show whether the lost VMs fit.
  const bool waits =
      AwaitsMemorySamples(editor.state().engine()) && !editor.fleet().is_cordoned(node);
  for (const Forecast::Vm& vm : with.vms) {
    const bool is_unsure = waits && vm.memory_fit != Forecast::MemoryFit::kInFull;
    if (vm.is_standby || !(is_unsure || (is_better && vm.target.node == node))) continue;
    const std::vector<PlacedVmRecord> guests = editor.VmsOn(vm.source);
    return *std::ranges::find(guests, vm.id, &PlacedVmRecord::id);
  }
  return std::nullopt;
}

}  // namespace blixard::scheduler::lifecycle
