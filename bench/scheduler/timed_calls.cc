#include "bench/scheduler/timed_calls.h"

#include <glog/logging.h>

#include <cstdint>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/vm_config.h"

namespace blixard::bench {
namespace {

using scheduler::Move;
using scheduler::NodeId;
using scheduler::PlacedVm;
using scheduler::PlaceRequest;
using scheduler::RebalanceGoal;
using scheduler::Scheduler;
using Scope = TimedCall::Scope;
using Stage = TimedCall::Stage;

constexpr double kMaxPlanUs = 1000;

void Require(const absl::Status& status) { CHECK(status.ok()) << status; }

template <class T>
T Require(absl::StatusOr<T> result) {
  Require(result.status());
  return *std::move(result);
}

// Builds the list. The calls share its buffers.
class CallList {
 public:
  explicit CallList(TimedFleet& fleet) : fleet_(fleet), scheduler_(fleet.scheduler) {
    AddPlacements();
    AddQueries();
    AddVmChanges();
    AddNodeChanges();
    AddSettings();
    AddMoves();
    AddRecovery();
    AddChangeLog();
    AddListings();
    AddFleetCalls();
    AddLoadCalls();
    AddPreemptions();
  }

  std::vector<TimedCall> calls;

 private:
  TimedCall& Add(std::string name, std::function<void()> run, Scope scope = Scope::kOne) {
    return calls.emplace_back(
        TimedCall{.name = std::move(name), .run = std::move(run), .scope = scope, .stage = stage_});
  }

  void PlaceAndRemove(const PlaceRequest& request) {
    scheduler_.Remove(Require(scheduler_.Place(request)));
  }
  // A change of a node or setting is timed with the next placement, which updates the index.
  void ThenPlace(const absl::Status& change) {
    Require(change);
    PlaceAndRemove(small_);
  }
  PlacedVm ReadAnyRecord() {
    const PlacedVm vm = fleet_.AnyVm();
    Require(scheduler_.GetRecord(vm, record_));
    return vm;
  }
  NodeId AnyBusyNode() { return fleet_.AnyVm().node(); }
  scheduler::NodeSpec AnyHost() { return TimedFleet::Host(fleet_.Below(fleet_.nodes)); }

  void AddPlacements() {
    Add("Place, Remove", [this] { PlaceAndRemove({.vm = fleet_.AnySize()}); });
    Add("Place with a GPU, Remove",
        [this] { PlaceAndRemove({.vm = {.resources = {2000, 8192}, .devices = {.count = 1}}}); });
    Add("Place, refused", [this] { CHECK(!scheduler_.Place(huge_).ok()); }, Scope::kNodes);
    Add("PlaceConfig, TryRemove", [this] {
      const auto config = scheduler::AcquireVmConfig();
      config->resources = fleet_.AnySize().resources;
      Require(scheduler_.TryRemove(Require(scheduler_.PlaceConfig(*config))));
    });
    Add("Adopt, Remove", [this] {
      const std::string node = absl::StrCat("h", fleet_.Below(fleet_.nodes));
      scheduler_.Remove(Require(scheduler_.Adopt({.vm = fleet_.AnySize(), .node = node})));
    });
    Add("PlaceMany of 100, Remove", [this] {
      for (const auto& vm : Require(scheduler_.PlaceMany(gang_, gang_.size())))
        scheduler_.Remove(*vm);
    });
    Add("DefineGroup, Place of 3, Remove, RemoveGroup", [this] {
      Require(scheduler_.DefineGroup("app", TimedFleet::GroupRules()));
      const PlaceRequest request = {.vm = fleet_.AnySize(), .groups = {"app"}};
      const auto place = [&] { return Require(scheduler_.Place(request)); };
      for (const PlacedVm& vm : {place(), place(), place()}) scheduler_.Remove(vm);
      Require(scheduler_.RemoveGroup("app"));
    });
  }

  void AddQueries() {
    Add("DryRun of 100", [this] { Require(scheduler_.DryRun(gang_, gang_.size())); });
    Add("Find", [this] { Require(scheduler_.Find(small_.view())); });
    Add("Explain", [this] { Require(scheduler_.Explain(huge_)); }, Scope::kNodes);
    Add("ExplainNode", [this] { Require(scheduler_.ExplainNode(small_, AnyBusyNode())); });
    Add("BestNodes for 5", [this] { Require(scheduler_.BestNodes(small_, 5)); }, Scope::kNodes);
    Add("ScorePieces", [this] { Require(scheduler_.ScorePieces(small_, AnyBusyNode())); });
    Add("CountThatFit up to 100", [this] { Require(scheduler_.CountThatFit(small_, 100)); });
    Add("FindById, FindBySlot, FindMove, spec", [this] {
      const PlacedVm vm = scheduler_.FindBySlot(fleet_.AnyVm().slot).value();
      CHECK(!scheduler_.FindMove(vm) && scheduler_.spec(vm).resources.vcpu_milli > 0);
    });
    Add("CountNodesFor 100",
        [this] { Require(scheduler::CountNodesFor(TimedFleet::Host(1), small_.vm, 100)); });
    Add("VmsOn", [this] { CHECK(!scheduler_.VmsOn(AnyBusyNode()).empty()); });
    Add("ComputeCacheBytes", [this] { CHECK(scheduler_.ComputeCacheBytes() > 0); }, Scope::kNodes);
  }

  void AddVmChanges() {
    Add("Change", [this] {
      PlacedVm vm = fleet_.AnyVm();
      scheduler::VmSpec to = scheduler_.spec(vm);
      to.resources.disk_gib ^= 1;
      Require(scheduler_.Change(vm, to));
    });
    Add("GetRecord, Update", [this] {
      PlacedVm vm = ReadAnyRecord();
      Require(scheduler_.Update(vm, record_.request.vm, record_.request.groups));
    });
    Add("GetRecord, SetOptions",
        [this] { Require(scheduler_.SetOptions(ReadAnyRecord(), record_.options)); });
    Add("GetRecord, Remove, Restore", [this] {
      scheduler_.Remove(ReadAnyRecord());
      Require(scheduler_.Restore(record_));
    });
  }

  void AddNodeChanges() {
    Add("AddNode, RemoveNode", [this] {
      const auto node = scheduler_.AddNode(TimedFleet::Host(fleet_.nodes + 1));
      ThenPlace(node.status());
      ThenPlace(scheduler_.RemoveNode(*node));
    });
    Add("UpdateNode", [this] { ThenPlace(scheduler_.UpdateNode(AnyHost())); });
    Add("ReconfigureNode", [this] {
      scheduler::NodeSpec node = AnyHost();
      node.labels.push_back({"image", absl::StrCat("v", fleet_.Below(2))});
      ThenPlace(scheduler_.ReconfigureNode(node));
    });
    Add("SetCordoned, twice", [this] {
      const NodeId node = AnyBusyNode();
      for (const bool cordoned : {true, false}) {
        scheduler_.SetCordoned(node, cordoned);
        PlaceAndRemove(small_);
      }
    });
    Add("SetCpuFeatures, twice", [this] {
      const NodeId node = AnyBusyNode();
      ThenPlace(scheduler_.SetCpuFeatures(node, {"avx2", "aes"}));
      ThenPlace(scheduler_.SetCpuFeatures(node, {}));
    });
  }

  void AddSettings() {
    Add("SetQuota",
        [this] { ThenPlace(scheduler_.SetQuota(absl::StrCat("t", fleet_.Below(100)), {})); });
    Add("SetGroupRules", [this] {
      ThenPlace(scheduler_.SetGroupRules(fleet_.AnyGroup(), TimedFleet::GroupRules()));
    });
    Add("SetFailoverReserve, twice", [this] {
      for (const uint32_t percent : {5, 0}) ThenPlace(scheduler_.SetFailoverReserve(percent));
    });
    const auto set_pool = [this] {
      ThenPlace(
          scheduler_.SetPool({.name = "vlan", .selector = {{.key = "rack", .values = {"r0-1"}}}}));
      ThenPlace(scheduler_.RemovePool("vlan"));
    };
    Add("SetPool, RemovePool", set_pool, Scope::kNodes);
    const auto refresh = [this] {
      scheduler_.RefreshPlugins();
      PlaceAndRemove(small_);
    };
    Add("RefreshPlugins", refresh, Scope::kNodes);
  }

  void AddMoves() {
    // A few VMs have no destination that keeps their spread.
    Add("PlanMigration", [this] {
      scheduler_.PlanMigration(fleet_.AnyVm()).IgnoreError();
    }).limit_us = kMaxPlanUs;
    Add("PlanDrain", [this] { Require(scheduler_.PlanDrain(AnyBusyNode())); }).limit_us =
        kMaxPlanUs;
    Add("PlanDrain with a fallback", [this] {
      Require(scheduler_.PlanDrain(AnyBusyNode(), scheduler::EvictionStrategy::kRestart));
    }).limit_us = kMaxPlanUs;
    const auto plan_move = [this] {
      move_ = Require(scheduler_.PlanMigration(Require(scheduler_.Place(small_)))).at(0);
    };
    Add("BeginMoves, AbortMove", [this] {
      Require(scheduler_.AbortMove(Require(scheduler_.BeginMoves({move_})).at(0)));
    }).prepare = plan_move;
    Add("BeginMoves, ConfirmMove", [this] {
      Require(scheduler_.ConfirmMove(Require(scheduler_.BeginMoves({move_})).at(0)));
      std::swap(move_.from, move_.to);
    }).prepare = plan_move;
  }

  void AddRecovery() {
    Add("SetUnavailable, twice", [this] {
      const NodeId node = AnyBusyNode();
      for (const bool is_dead : {true, false}) ThenPlace(scheduler_.SetUnavailable(node, is_dead));
    });
    Add("PlanRecovery", [this] { Require(scheduler_.PlanRecovery({AnyBusyNode()})); }).limit_us =
        kMaxPlanUs;
  }

  void AddChangeLog() {
    Add("Recording, Place, Encode, rollback", [this] {
      const Scheduler::Recording recording(scheduler_);
      Require(scheduler_.Place(small_));
      bytes_.clear();
      Require(recording.Encode(bytes_));
    });
    const auto record = [this] {
      Scheduler::Recording recording(scheduler_);
      bytes_.clear();
      const PlacedVm vm = Require(scheduler_.Place({.vm = small_.vm, .id = UINT64_MAX}));
      Require(recording.Encode(bytes_));
      recording.Commit();
      scheduler_.Remove(vm);
      Require(recording.Encode(bytes_));
      recording.Commit();
    };
    Add("Recording, Place, Remove, with Encode and Commit", record);
    Add("ApplyChanges of Place and Remove", [this] {
      for (absl::string_view in = bytes_; !in.empty();) Require(scheduler_.ApplyChanges(in));
    }).prepare = record;
  }

  void AddListings() {
    AddFleetCall("ListNodes", [this] { CHECK(!scheduler_.ListNodes().empty()); });
    AddFleetCall("ListVms", [this] { CHECK(!scheduler_.ListVms().empty()); });
    AddFleetCall("ListMoves", [this] { CHECK(scheduler_.ListMoves().empty()); });
  }

  void AddFleetCall(std::string name, std::function<void()> run) {
    Add(std::move(name), std::move(run), Scope::kFleet);
  }
  void AddRebalance(absl::string_view goal, const scheduler::RebalanceOptions& options) {
    AddFleetCall(absl::StrCat("PlanRebalance of 10 moves, ", goal),
                 [this, options] { Require(scheduler_.PlanRebalance(options)); });
  }

  void AddFleetCalls() {
    AddFleetCall("ListGroups", [this] { CHECK(!scheduler_.ListGroups().empty()); });
    AddFleetCall("FindViolations", [this] { scheduler_.FindViolations(); });
    AddFleetCall("PlanFailover by host", [this] { scheduler_.PlanFailover(""); });
    AddFleetCall("PlanFailover by zone", [this] { scheduler_.PlanFailover("zone"); });
    AddRebalance("consolidate", {});
    AddRebalance("defragment", {.goal = RebalanceGoal::kDefragment,
                                .large_vm = scheduler::VmSpec{.resources = {32'000, 131'072}}});
    AddRebalance("balance", {.goal = RebalanceGoal::kBalance});
    // Plug-ins and scores cannot be removed, so they are added to a copy.
    AddFleetCall("copy, AddPlugin, AddScore", [this] {
      Scheduler copy = scheduler_;
      Require(copy.AddPlugin({.name = "any", .filter = [](auto&, auto&) { return true; }}));
      copy.AddScore([](const auto&...) { return 0.F; });
    });
    AddFleetCall("assignment", [this] {
      Scheduler copy;
      copy = scheduler_;
    });
    const auto save = [this] {
      bytes_.clear();
      Require(Encode(scheduler_, bytes_));
    };
    AddFleetCall("Save", save);
    AddFleetCall("Load", [this] {
      Scheduler loaded;
      absl::string_view in = bytes_;
      Require(Decode(in, loaded));
    });
    calls.back().prepare = save;
  }

  void AddLoadCalls() {
    constexpr uint32_t kNow = TimedFleet::kNow;
    stage_ = Stage::kWithLoads;
    AddFleetCall("SetPlacementLoad", [this] {
      Require(scheduler_.SetPlacementLoad(scheduler::LoadOptions{.now = kNow}));
      Require(scheduler_.SetPlacementLoad(std::nullopt));
    });
    AddRebalance("load",
                 {.goal = RebalanceGoal::kLoad, .load = {.now = kNow, .threshold_percent = 70}});
    Add("RecordLoad",
        [this] { Require(scheduler_.RecordLoad(fleet_.AnyVm(), kNow, {.cpu_milli = 500})); });
  }

  void AddPreemptions() {
    stage_ = Stage::kFull;
    const std::vector<PlaceRequest> gang = {{.vm = {.resources = {12'000, 8192}}}};
    Add("PlanPreemption", [this, gang] { Require(scheduler_.PlanPreemption(gang, 1)); });
    Add("PlanPreemption, Preempt, Remove, Restore", [this, gang] {
      std::vector<Scheduler::VmRecord> victims;
      for (const PlacedVm& vm : Require(scheduler_.PlanPreemption(gang, 1)).victims)
        Require(scheduler_.GetRecord(vm, victims.emplace_back()));
      scheduler_.Remove(Require(scheduler_.Preempt(gang, 1)).placed.at(0));
      for (const Scheduler::VmRecord& victim : victims) Require(scheduler_.Restore(victim));
    });
    const auto refuse = [this] {
      CHECK(!scheduler_.PlanPreemption({{.vm = {.resources = {60'000, 8192}}}}, 1).ok());
    };
    Add("PlanPreemption, refused", refuse, Scope::kNodes);
  }

  TimedFleet& fleet_;
  Scheduler& scheduler_;
  Stage stage_ = Stage::kBuilt;  // of the calls that are added next
  const PlaceRequest small_ = {.vm = {.resources = {2000, 4096, 10}}};
  const PlaceRequest huge_ = {.vm = {.resources = {65'000, 4096}}};
  const std::vector<PlaceRequest> gang_ = std::vector(100, small_);
  Scheduler::VmRecord record_;
  Move move_;
  std::string bytes_;
};

}  // namespace

std::vector<TimedCall> ListTimedCalls(TimedFleet& fleet) {
  const auto list = std::make_shared<CallList>(fleet);
  std::vector<TimedCall> calls = std::move(list->calls);
  // Each call keeps the list's buffers alive.
  for (TimedCall& call : calls) call.run = [list, run = std::move(call.run)] { run(); };
  return calls;
}

}  // namespace blixard::bench
