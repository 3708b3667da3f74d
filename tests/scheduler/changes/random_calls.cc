#include "tests/scheduler/changes/random_calls.h"

#include <glog/logging.h>

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/no_destructor.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/vm_config.h"
#include "tests/scheduler/changes/random_arguments.h"

namespace blixard::scheduler {
namespace {

// Many calls fail, which must change nothing.
void Try(const auto& result) { result.IgnoreError(); }

void PlaceRandomConfig(Scheduler& scheduler, RandomArguments& random) {
  VmConfig config;
  config.SetSpec(random.SpecOfVm());
  config.tenant = random.TenantName();
  config.lifetime_s = random.Below(3);
  Try(scheduler.PlaceConfig(config, {.id = random.NewId()}));
}

void PlaceRandomBatch(Scheduler& scheduler, RandomArguments& random) {
  const std::vector<PlaceRequest> requests = random.Requests();
  Try(scheduler.PlaceMany(requests, random.Below(requests.size() + 1)));
}

void AdoptRandomVm(Scheduler& scheduler, RandomArguments& random) {
  PlaceRequest request = random.Request();
  request.node = random.NodeName();
  Try(scheduler.Adopt(request));
}

void ChangeRandomVm(Scheduler& scheduler, RandomArguments& random) {
  PlacedVm vm = random.Vm(scheduler);
  Try(scheduler.Change(vm, random.SpecOfVm()));
}

void UpdateRandomVm(Scheduler& scheduler, RandomArguments& random) {
  PlacedVm vm = random.Vm(scheduler);
  const VmSpec to = random.SpecOfVm();
  Try(scheduler.Update(vm, to, random.Groups()));
}

void RestoreRandomVm(Scheduler& scheduler, RandomArguments& random) {
  Scheduler::VmRecord record;
  if (!scheduler.GetRecord(random.Vm(scheduler), record).ok()) return;
  if (!random.OneIn(4)) record.request.id = random.NewId();
  record.target_node = random.OneIn(2) ? "" : random.NodeName();
  record.restarts = random.OneIn(2);
  record.options.cpu_features = random.CpuFeatures();
  Try(scheduler.Restore(record));
}

RebalanceOptions ShortRebalance() {
  return {.goal = RebalanceGoal::kBalance, .max_moves = 3, .max_work = 20'000};
}

std::vector<Move> PlanRandomMoves(Scheduler& scheduler, RandomArguments& random) {
  if (random.OneIn(8)) return scheduler.PlanRebalance(ShortRebalance()).value().moves;
  const PlacedVm vm = random.Vm(scheduler);
  if (random.OneIn(2)) return scheduler.PlanMigration(vm).value_or(std::vector<Move>{});
  if (random.OneIn(2))
    return scheduler.PlanDrain(vm.node(), EvictionStrategy::kRestart).value_or(DrainPlan{}).moves;
  return scheduler.PlanRecovery({vm.node()}).value_or(RecoveryPlan{}).moves;
}

void BeginRandomMoves(Scheduler& scheduler, RandomArguments& random) {
  const std::vector<Move> plan = PlanRandomMoves(scheduler, random);
  for (absl::Span<const Move> rest = plan; !rest.empty() && !random.OneIn(4);) {
    Try(scheduler.BeginMoves(FirstStep(rest)));
    rest.remove_prefix(FirstStep(rest).size());
  }
}

void ConfirmRandomMoves(Scheduler& scheduler, RandomArguments& random) {
  for (const Move& move : scheduler.ListMoves()) {
    if (random.OneIn(2)) CHECK_EQ(scheduler.ConfirmMove(move).status(), absl::OkStatus());
  }
}

void AbortRandomMoves(Scheduler& scheduler, RandomArguments& random) {
  for (const Move& move : scheduler.ListMoves()) {
    if (random.OneIn(2)) CHECK_EQ(scheduler.AbortMove(move), absl::OkStatus());
  }
}

void ApplyChangesOfACopy(Scheduler& scheduler, RandomArguments& random) {
  Scheduler copy = scheduler;
  std::string bytes;
  {
    const Scheduler::Recording recording(copy);
    PlaceRandomBatch(copy, random);
    ConfirmRandomMoves(copy, random);
    CHECK_EQ(recording.Encode(bytes), absl::OkStatus());
  }
  absl::string_view in = bytes;
  CHECK_EQ(scheduler.ApplyChanges(in), absl::OkStatus());
}

}  // namespace

const std::vector<RandomCall>& MutatingCalls() {
  using S = Scheduler;
  using R = RandomArguments;
  static const memory::NoDestructor<std::vector<RandomCall>> calls(std::vector<RandomCall>{
      {"AddNode", [](S& s, R& r) { Try(s.AddNode(r.SpecOfNode(s))); }, 6},
      {"UpdateNode", [](S& s, R& r) { Try(s.UpdateNode(r.SpecOfNode(s))); }},
      {"ReconfigureNode", [](S& s, R& r) { Try(s.ReconfigureNode(r.SpecOfNode(s))); }},
      {"RemoveNode", [](S& s, R& r) { Try(s.RemoveNode(r.Node())); }},
      {"SetCordoned",
       [](S& s, R& r) {
         const NodeId node = r.Node();
         s.SetCordoned(node, r.OneIn(4));
       }},
      {"SetUnavailable",
       [](S& s, R& r) {
         const NodeId node = r.Node();
         Try(s.SetUnavailable(node, r.OneIn(4)));
       }},
      {"SetCpuFeatures",
       [](S& s, R& r) {
         const NodeId node = r.Node();
         Try(s.SetCpuFeatures(node, r.CpuFeatures()));
       }},
      {"SetPool", [](S& s, R& r) { Try(s.SetPool(r.Pool())); }},
      {"RemovePool", [](S& s, R& r) { Try(s.RemovePool(r.PoolName())); }},
      {"SetFailoverReserve",
       [](S& s, R& r) { Try(s.SetFailoverReserve(r.OneIn(9) ? 95 : r.Below(20))); }},
      {"DefineGroup",
       [](S& s, R& r) {
         const std::string name = r.GroupName();
         Try(s.DefineGroup(name, r.Rules()));
       }},
      {"SetGroupRules",
       [](S& s, R& r) {
         const std::string name = r.GroupName();
         Try(s.SetGroupRules(name, r.Rules()));
       }},
      {"RemoveGroup", [](S& s, R& r) { Try(s.RemoveGroup(r.GroupName())); }},
      {"SetQuota",
       [](S& s, R& r) {
         const std::string tenant = r.TenantName();
         Try(s.SetQuota(tenant, r.Quota()));
       }},
      {"Place", [](S& s, R& r) { Try(s.Place(r.Request())); }, 6},
      {"PlaceConfig", PlaceRandomConfig},
      {"PlaceMany", PlaceRandomBatch, 4},
      {"Adopt", AdoptRandomVm},
      {"TryRemove", [](S& s, R& r) { Try(s.TryRemove(r.Vm(s))); }},
      {"Remove", [](S& s, R& r) { s.Remove(r.Vm(s)); }},
      {"Change", ChangeRandomVm},
      {"Update", UpdateRandomVm},
      {"SetOptions",
       [](S& s, R& r) {
         const PlacedVm vm = r.Vm(s);
         Try(s.SetOptions(vm, r.Options()));
       },
       6},
      {"Restore", RestoreRandomVm},
      {"ApplyChanges", ApplyChangesOfACopy, 1},
      {"BeginMoves", BeginRandomMoves, 6},
      {"ConfirmMove", ConfirmRandomMoves},
      {"AbortMove", AbortRandomMoves},
      {"Preempt", [](S& s, R& r) { Try(s.Preempt(r.Gang(), 2)); }, 4},
  });
  return *calls;
}

const std::vector<RandomCall>& OtherCalls() {
  using S = Scheduler;
  using R = RandomArguments;
  static const memory::NoDestructor<std::vector<RandomCall>> calls(std::vector<RandomCall>{
      {"DryRun", [](S& s, R& r) { Try(s.DryRun(r.Requests())); }},
      {"Find", [](S& s, R& r) { Try(s.Find(r.Request().view())); }, 1},
      {"Explain", [](S& s, R& r) { Try(s.Explain(r.Request())); }, 1},
      {"ExplainNode", [](S& s, R& r) { Try(s.ExplainNode(r.Request(), NodeId{1})); }, 1},
      {"BestNodes", [](S& s, R& r) { Try(s.BestNodes(r.Request(), 3)); }, 1},
      {"ScorePieces", [](S& s, R& r) { Try(s.ScorePieces(r.Request(), NodeId{1})); }, 1},
      {"CountThatFit", [](S& s, R& r) { Try(s.CountThatFit(r.Request(), 5)); }, 1},
      {"RecordLoad", [](S& s, R& r) { Try(s.RecordLoad(r.Vm(s), 0, {.cpu_milli = 100})); }, 0},
      {"SetPlacementLoad", [](S& s, R&) { Try(s.SetPlacementLoad(LoadOptions{})); }, 0},
      {"PlanMigration", [](S& s, R& r) { Try(s.PlanMigration(r.Vm(s))); }, 1},
      {"PlanDrain", [](S& s, R& r) { Try(s.PlanDrain(r.Node())); }, 1},
      {"PlanDrain", [](S& s, R& r) { Try(s.PlanDrain(r.Node(), EvictionStrategy::kStop)); }, 1},
      {"PlanRebalance", [](S& s, R&) { Try(s.PlanRebalance(ShortRebalance())); }, 0},
      {"PlanFailover", [](S& s, R&) { s.PlanFailover("zone"); }, 0},
      {"PlanRecovery", [](S& s, R& r) { Try(s.PlanRecovery({r.Node()})); }, 1},
      {"PlanPreemption", [](S& s, R& r) { Try(s.PlanPreemption(r.Gang(), 2)); }, 1},
      {"AddPlugin",
       [](S& s, R&) {
         Try(s.AddPlugin({.name = "any", .filter = [](auto&&...) { return true; }}));
       },
       0},
      {"RefreshPlugins", [](S& s, R&) { s.RefreshPlugins(); }, 0},
      {"AddScore", [](S& s, R&) { s.AddScore([](auto&&...) { return 0.0F; }); }, 0},
  });
  return *calls;
}

const RandomCall& PickCall(RandomArguments& random) {
  static const memory::NoDestructor<std::vector<const RandomCall*>> weighted([] {
    std::vector<const RandomCall*> calls;
    for (const std::vector<RandomCall>* list : {&MutatingCalls(), &OtherCalls()}) {
      for (const RandomCall& call : *list) calls.insert(calls.end(), call.weight, &call);
    }
    return calls;
  }());
  return *(*weighted)[random.Below(weighted->size())];
}

}  // namespace blixard::scheduler
