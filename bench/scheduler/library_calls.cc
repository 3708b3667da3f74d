// The CPU time of every public method of Scheduler, and how it grows with the fleet.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "bench/cpu_time.h"
#include "bench/result.h"
#include "bench/scheduler/timed_calls.h"
#include "bench/scheduler/timed_fleet.h"

namespace blixard::bench {
namespace {

// For a call about one VM or host, against its time in the smallest fleet.
constexpr double kMaxGrowth = 5;

struct Options {
  std::vector<std::string> only;
  std::vector<uint32_t> nodes = {100, 2000, 20'000};
  size_t rounds = 3;
  std::string output = "text";
};

// Repeats the call in growing batches, because reading the clock costs more than some calls.
double MeasureMeanUs(const TimedCall& call) {
  constexpr double kRoundSeconds = 0.05;
  double seconds = 0;
  size_t calls = 0;
  for (size_t batch = 1; seconds < kRoundSeconds; calls += batch, batch = calls) {
    seconds += CpuSecondsOf([&] {
      for (size_t i = 0; i < batch; ++i) call.run();
    });
  }
  return 1e6 * seconds / static_cast<double>(calls);
}

Result Measure(const TimedCall& call, uint32_t nodes, size_t rounds) {
  if (call.prepare) call.prepare();
  if (call.scope != TimedCall::Scope::kFleet) call.run();  // updates the index and the caches
  std::vector<double> means(rounds);
  for (double& mean : means) mean = MeasureMeanUs(call);
  std::ranges::sort(means);
  return {.group = "scheduler",
          .subject = fmt::format("library, {} nodes: {}", nodes, call.name),
          .value = means[rounds / 2],
          .range = RangeOf(means),
          .unit = "us"};
}

// Sets the baseline and the target of a result in a larger fleet.
void Compare(const TimedCall& call, double smallest_us, uint32_t smallest_nodes, Result& result) {
  result.peer = fmt::format("{} nodes", smallest_nodes);
  result.peer_value = smallest_us;
  result.ratio = smallest_us / result.value;
  if (call.scope != TimedCall::Scope::kOne) return;
  const double limit_us = std::min(kMaxGrowth * smallest_us, call.limit_us.value_or(1e9));
  result.target = fmt::format("<= {:.3f} us", limit_us);
  result.reached = result.value <= limit_us;
}

std::vector<Result> MeasureAll(const Options& options) {
  std::vector<Result> results;
  std::map<std::string, double> smallest_us;
  for (const uint32_t nodes : options.nodes) {
    TimedFleet fleet(nodes);
    TimedCall::Stage stage = TimedCall::Stage::kBuilt;
    for (const TimedCall& call : ListTimedCalls(fleet)) {
      const auto names_call = [&](const auto& text) { return absl::StrContains(call.name, text); };
      if (!options.only.empty() && std::ranges::none_of(options.only, names_call)) continue;
      if (std::exchange(stage, call.stage) != call.stage)
        stage == TimedCall::Stage::kWithLoads ? fleet.RecordLoads() : fleet.Fill();
      Result& result = results.emplace_back(Measure(call, nodes, options.rounds));
      const auto [smallest, is_first] = smallest_us.emplace(call.name, result.value);
      if (!is_first) Compare(call, smallest->second, options.nodes[0], result);
    }
  }
  return results;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  blixard::bench::Options options;
  CLI::App app("Measures every public method of the scheduler library in fleets of several sizes.");
  app.footer("Example: library_calls PlanDrain PlanRecovery --nodes=100,50000");
  app.add_option("calls", options.only, "parts of their names; default: all");
  app.add_option("--nodes", options.nodes, "fleet sizes, smallest first; default: 100,2000,20000")
      ->delimiter(',')
      ->check(CLI::Range(100, 100'000));
  app.add_option("--output", options.output, "text or json")
      ->check(CLI::IsMember({"text", "json"}));
  app.add_flag_callback("--quick", [&] { options.rounds = 1; }, "one round instead of three");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const auto results = blixard::bench::MeasureAll(options);
  options.output == "json" ? PrintJson(results, stdout) : PrintText(results, stdout);
  return 0;
}
