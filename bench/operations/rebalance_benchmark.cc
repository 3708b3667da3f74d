// The quality and cost of rebalancing plans. An independent checker replays and measures each plan.
#include <sys/resource.h>

#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/cpu_time.h"
#include "bench/operations/states.h"
#include "bench/rows.h"
#include "benchmark/benchmark.h"
#include "glog/logging.h"
#include "scheduler/operations/rebalance.h"
#include "tests/scheduler/operations/plan_checker.h"

namespace blixard::bench {
namespace {

using enum scheduler::RebalanceGoal;
using enum State;

struct Case {
  scheduler::RebalanceGoal goal;
  State state;
  uint32_t max_moves;
  double bound;   // from an offline linear program; see scheduler/operations/README.md
  double target;  // at least the greedy baseline; for copies, that many times its result
};

constexpr Case kCases[] = {
    {kConsolidate, kAzureFirstFit, 150, 337, 329},
    {kConsolidate, kAzureFirstFit, 300, 344, 333},
    {kConsolidate, kAzureWorstFit, 150, 75, 58},
    {kConsolidate, kAzureWorstFit, 600, 237, 224},
    {kConsolidate, kHuawei, 600, 1063, 1042},
    {kConsolidate, kAzureWorstFitTimes14, 8400, 3327, 2900},
    {kDefragment, kAzureFirstFit, 150, 403, 402},
    {kDefragment, kAzureFirstFit, 600, 518, 503},
    {kDefragment, kAzureWorstFit, 600, 471, 457},
    {kDefragment, kHuawei, 150, 938, 920},
    {kBalance, kAzureFirstFit, 600, 11.53, 13.125},
    {kBalance, kAzureWorstFit, 150, 11.28, 11.425},
    {kBalance, kAzureWorstFit, 600, 8.29, 8.805},
    {kConsolidate, kAzureWorstFitTimes68, 10'000, 5000, 4900},
    {kConsolidate, kAzureWorstFitTimes68, 40'800, 68 * 237, 68 * 187},
    {kBalance, kAzureWorstFitTimes68, 40'800, 8.29, 8.805},
};

void BM_Rebalance(benchmark::State& state) {
  const Case& test = kCases[state.range(0)];
  scheduler::TestCluster cluster;
  BuildState(test.state, cluster);
  scheduler::VmSpec large_vm = {.resources = {32'000, 448 * 1024}};
  if (test.state == kHuawei) large_vm = {.resources = {32'000, 64 * 1024}, .cells = 2};
  const scheduler::RebalanceOptions options = {
      .goal = test.goal, .max_moves = test.max_moves, .large_vm = large_vm};
  scheduler::RebalancePlan plan;
  while (state.KeepRunning()) {
    state.counters["cpu"] = CpuSecondsOf([&] {
      plan =
          PlanRebalance(cluster.engine, cluster.vms, options, scheduler::kNeverCancelled).value();
    });
  }
  scheduler::PlanChecker checker(cluster);
  CHECK_LE(plan.moves.size(), test.max_moves);
  CHECK_EQ(checker.Replay(plan.moves), "");
  const double measure = checker.Measure(test.goal, large_vm);
  CHECK_NEAR(measure, plan.after, 1e-6);
  state.counters["measure"] = measure;
  state.counters["gap"] = 100 * std::abs(measure - test.bound) / test.bound;
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  state.counters["memory"] = static_cast<double>(usage.ru_maxrss) / 1024;
}
BENCHMARK(BM_Rebalance)->DenseRange(0, std::size(kCases) - 1)->Iterations(1);

std::vector<Row> MakeRows() {
  constexpr std::array kMeasures = {"empty nodes", "large VMs that fit", "load deviation"};
  constexpr std::array kStates = {"F", "W", "H", "20,440 nodes", "99,280 nodes"};
  std::vector<Row> rows;
  for (const Case& test : kCases) {
    const std::string subject =
        absl::StrCat(kMeasures[static_cast<size_t>(test.goal)], ", ",
                     kStates[static_cast<size_t>(test.state)], ", ", test.max_moves, " moves");
    const std::string name = absl::StrCat("BM_Rebalance/", &test - kCases, "/iterations:1");
    rows.push_back({subject, name, "measure", "", test.target, test.goal != kBalance});
    rows.push_back({absl::StrCat(subject, ": gap to ", test.bound), name, "gap", "%"});
    rows.push_back({subject + ": CPU time", name, "cpu", "s"});
    if (test.state == kAzureWorstFitTimes14) {
      rows.push_back({subject + ": peak RSS", name, "memory", "MiB", 1024});
    }
  }
  return rows;
}

const bool rows = Promise(MakeRows());

}  // namespace

}  // namespace blixard::bench
