// The leader's CPU time per write while operations are blocked, and the cost of dry runs in a large
// cluster. It drives the real planner and state machine in one thread, without Raft or gRPC.

#include <glog/logging.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "bench/cpu_time.h"
#include "bench/operations/leader.h"
#include "bench/result.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/operations/rebalance.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/leader/dry_run.h"
#include "scheduler/replicated/leader/lifecycle_driver.h"
#include "scheduler/replicated/leader/placement_planner.h"
#include "scheduler/replicated/leader/sandbox.h"
#include "tests/scheduler/lifecycle/calls.h"

namespace blixard::scheduler {
namespace {

using bench::CpuSecondsOf;
using bench::Result;
using namespace lifecycle::calls;
using lifecycle::Call;
using lifecycle::Size;

constexpr int kRounds = 21;

double MedianMs(absl::FunctionRef<void(int round)> work) {
  std::vector<double> times;
  for (int round = 0; round < kRounds; ++round)
    times.push_back(CpuSecondsOf([&] { work(round); }) * 1000);
  std::ranges::sort(times);
  return times[kRounds / 2];
}

// Both include all that the controllers do because of the write.
double UnrelatedWriteMs(Leader& leader, const std::string& vm) {
  return MedianMs([&](int round) {
    leader.Do(SetPriority(vm, round + 1));
    leader.Settle();
  });
}

double DeleteMs(Leader& leader, uint32_t last_node) {
  return MedianMs([&](int round) {
    leader.Do(Delete(absl::StrCat("v", last_node - round, "-1")));
    leader.Settle();
  });
}

Result MillisecondsRow(std::string subject, double ms) {
  return {.group = "operations", .subject = std::move(subject), .value = ms, .unit = "ms"};
}

// `block` starts the operations, after the same write was timed without them.
void MeasureBlocked(Leader& leader, uint32_t nodes, const std::string& name,
                    absl::FunctionRef<void()> block, std::vector<Result>& results) {
  const std::string unrelated = absl::StrCat("v", nodes / 2, "-1");
  const double idle = UnrelatedWriteMs(leader, unrelated);
  block();
  leader.Settle();
  const double busy = UnrelatedWriteMs(leader, unrelated);
  results.push_back({.group = "operations",
                     .subject = "unrelated write, " + name,
                     .value = busy,
                     .unit = "ms",
                     .peer = "idle cluster",
                     .peer_value = idle,
                     .ratio = idle / busy});
  results.push_back(MillisecondsRow("delete a VM, " + name, DeleteMs(leader, nodes - 1)));
}

void MeasureDrains(std::vector<Result>& results) {
  constexpr uint32_t kNodes = 1000;
  constexpr uint32_t kDrains = 20;
  Leader leader;
  leader.Do(AddGroup("web", {.kind = GroupRuleKind::kSpread, .required = false}));
  leader.Do(SetBudget("web", 1));
  leader.Fill(kNodes, 64, 30, "web");
  const auto block = [&] {
    leader.Do(Configure([](stored::Settings& all) { all.set_migrations_per_cluster(1000); }));
    for (uint32_t i = 0; i < kDrains; ++i) leader.Do(SetCordoned(absl::StrCat("n", i), true));
    for (uint32_t i = 0; i < kDrains; ++i) leader.Do(Drain(absl::StrCat("n", i)));
  };
  MeasureBlocked(leader, kNodes, "20 waiting drains", block, results);
  CHECK_EQ(leader.index().active.size(), kDrains);
}

// The other nodes are full, so each deletion lets one VM recover.
void MeasureRecoveries(uint32_t nodes, std::vector<Result>& results) {
  const uint32_t failed = nodes * 3 / 10;
  Leader leader;
  leader.Fill(nodes, 4, 4);
  const auto block = [&] {
    for (uint32_t i = 0; i < failed; ++i) leader.Do(Fence(absl::StrCat("n", i), 0));
  };
  MeasureBlocked(leader, nodes, absl::StrCat(failed, " blocked recoveries"), block, results);
  CHECK_EQ(leader.index().failed_vms.size(), 4 * failed - kRounds);
}

// A change of the settings makes the next placement compute a new forecast.
void MeasureHeldRoom(uint32_t nodes, uint32_t silent, std::vector<Result>& results) {
  Leader leader;
  leader.Fill(nodes, 32, 20);
  const auto configure = [&](int round) {
    leader.Do(Configure([&](stored::Settings& all) {
      all.set_mass_failure_percent(100);
      all.set_recovery_hold_seconds(1000 + round);
    }));
  };
  for (uint32_t i = 0; i < silent; ++i)
    leader.Do(Lifecycle(absl::StrCat("n", i), [](Body& body) { body.set_join(""); }));
  while (leader.index().silent.size() < silent) leader.Settle();
  const std::string name = absl::StrCat(silent, " of ", nodes, " nodes silent");
  const double first = MedianMs([&](int round) {
    configure(round);
    leader.Do(Place(absl::StrCat("first", round)));
  });
  const double later = MedianMs([&](int round) { leader.Do(Place(absl::StrCat("later", round))); });
  results.push_back(MillisecondsRow("forecast of held room, " + name, first));
  results.push_back(MillisecondsRow("place a VM, " + name, later));
}

void MeasureDryRuns(uint32_t nodes, std::vector<Result>& results) {
  Leader leader;
  leader.Fill(nodes, 64, 50);
  const auto measure = [&](const std::string& name, const Call& call, size_t effects) {
    const std::string request = call.Encode({1, 1});
    const double ms = MedianMs([&](int /*round*/) {
      const auto prediction =
          leader.planner().DryRun(DecodeRequest(request).value(), [] { return false; });
      CHECK_EQ(prediction.value().effects.size(), effects);
    });
    results.push_back(
        MillisecondsRow(absl::StrCat("dry run of ", name, ", ", nodes * 50, " VMs"), ms));
  };
  measure("one VM", Submit("new"), 1);
  measure("one drain", Drain("n0"), 50);
}

// The mean over the first ten waves, in each of which the owner confirms every started migration.
void MeasureConsolidation(std::vector<Result>& results) {
  constexpr int kWaves = 10;
  Leader leader;
  memory::SplitMix random(1);
  for (int i = 0; i < 500; ++i) {
    const std::string node = absl::StrCat("n", i);
    leader.Do(AddNode({.name = node, .capacity = Size(64)}));
    for (uint64_t j = 5 + random.Below(11); j > 0; --j)
      leader.Do(
          Place(absl::StrCat("v", i, "-", j), {.vcpus = 1U << random.Below(3), .node = node}));
  }
  Sandbox sandbox(leader.planner());
  const auto plan =
      PlanRebalance(sandbox.engine(), sandbox.ListResidents(Sandbox::Purpose::kRebalance),
                    {.max_moves = 600}, [] { return false; });
  std::vector<Step> steps;
  for (const Move& move : plan.value().moves)
    steps.push_back({move.vm, move.from.node, move.to.node, move.with_previous});
  leader.Do(ApplyPlan(steps));
  double total = 0;
  for (int wave = 0; wave < kWaves; ++wave) {
    leader.Settle();
    std::set<std::string> started;
    for (const auto& [node, vm] : leader.index().transfers_by_node)
      started.insert(leader.planner().planned().lifecycle().vm(vm).name());
    total += static_cast<double>(started.size());
    for (const std::string& vm : started) leader.Do(Confirm(vm));
  }
  results.push_back({.group = "operations",
                     .subject = "migrations at once in a consolidation, of 32",
                     .value = total / kWaves,
                     .unit = "migrations",
                     .target = ">= 24",
                     .reached = total / kWaves >= 24});
}

}  // namespace

int Main(int argc, char** argv) {
  CLI::App app("CPU use of the leader while operations are blocked, and of dry runs");
  std::string output = "text";
  bool quick = false;
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "A tenth of the nodes for recoveries and dry runs");
  CLI11_PARSE(app, argc, argv);
  std::vector<Result> results;
  MeasureDrains(results);
  MeasureRecoveries(quick ? 1000 : 10'000, results);
  for (const uint32_t silent : {1, 300}) MeasureHeldRoom(quick ? 1000 : 10'000, silent, results);
  MeasureDryRuns(quick ? 2000 : 20'000, results);
  MeasureConsolidation(results);
  (output == "json" ? bench::PrintJson : bench::PrintText)(results, stdout);
  return 0;
}

}  // namespace blixard::scheduler

int main(int argc, char** argv) { return blixard::scheduler::Main(argc, argv); }
