// The balancer on a trace of CPU use, beside no balancing and a policy modelled on Proxmox's.
// docs/benchmarks.md has the protocol and the trace's format.
#include <glog/logging.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "bench/result.h"
#include "bench/wanted_rows.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kDay = LoadHistory::kIntervals;
constexpr size_t kStarts = 5;

struct TracedVm {
  Resources size{};
  std::vector<float> cores{};
};

struct Setup {
  std::vector<TracedVm> vms{};
  size_t nodes = 8;
  uint32_t cores = 16;
  uint32_t memory_gib = 768;
  uint32_t overcommit = 10;
  bool is_full = false;  // VMs of 16 GiB or more are placed first, so that all fit
};

absl::StatusOr<std::vector<TracedVm>> ReadTrace(const std::string& path) {
  std::ifstream file(path);
  std::vector<TracedVm> vms;
  std::string line;
  for (std::getline(file, line); std::getline(file, line);) {
    if (absl::StripAsciiWhitespace(line).empty()) continue;
    const std::vector<absl::string_view> fields = absl::StrSplit(line, ',');
    std::vector<float> numbers(fields.size());
    bool is_valid =
        fields.size() > 3 + kDay && (vms.empty() || fields.size() == 3 + vms[0].cores.size());
    for (size_t i = 1; is_valid && i < fields.size(); ++i)
      is_valid = absl::SimpleAtof(fields[i], &numbers[i]) && numbers[i] >= 0 &&
                 numbers[i] <= (i < 3 ? 1e5F : 100);
    if (!is_valid) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ": row ", vms.size() + 1, ": want a name, vCPUs, GiB and more than ",
                       kDay, " percentages, as many as in the other rows"));
    }
    TracedVm& vm = vms.emplace_back(TracedVm{.size = {static_cast<uint32_t>(1000 * numbers[1]),
                                                      static_cast<uint32_t>(1024 * numbers[2])}});
    for (size_t i = 3; i < numbers.size(); ++i) vm.cores.push_back(numbers[1] * numbers[i] / 100);
  }
  if (vms.empty()) return absl::NotFoundError(absl::StrCat(path, ": cannot read any row"));
  return vms;
}

class Replay {
 public:
  // Places each VM on the fitting node with the lowest mean of its booked shares.
  Replay(const Setup& setup, size_t first_row) : setup_(setup), placed_(setup.vms.size()) {
    for (size_t i = 0; i < setup.nodes; ++i) {
      CHECK(scheduler_
                .AddNode({.name = absl::StrCat("n", i),
                          .capacity = {setup.cores * 1000, setup.memory_gib * 1024},
                          .overcommit = {.vcpu = setup.overcommit * 1000}})
                .ok());
    }
    std::vector<size_t> order(placed_.size());
    for (size_t i = 0; i < order.size(); ++i) order[i] = (first_row + i) % order.size();
    if (setup.is_full) {
      std::ranges::stable_partition(
          order, [&](size_t vm) { return setup.vms[vm].size.memory_mib >= 16 * 1024; });
    }
    for (const size_t vm : order) {
      const size_t row = FindLowest(vm, [&](size_t each) { return BookedShare(each); });
      fits_ = row < setup.nodes;
      if (!fits_) return;
      placed_[vm] = scheduler_
                        .Place({.vm = {.resources = setup.vms[vm].size},
                                .node = absl::StrCat("n", row),
                                .id = vm + 1})
                        .value();
    }
  }

  bool fits() const { return fits_; }

  enum class Policy : uint8_t { kNone, kBestMove, kBalancer };
  struct Outcome {
    double overloaded_percent = 0;
    double moves_per_day = 0;
  };
  Outcome Run(Policy policy) {
    const size_t samples = setup_.vms[0].cores.size();
    size_t overloaded = 0;
    for (size_t next = 1; next < samples; ++next) {
      if (policy == Policy::kBalancer) Record(next - 1);
      if (next < kDay) continue;
      if (policy == Policy::kBalancer) Balance(next - 1);
      if (policy == Policy::kBestMove) MakeBestMove(next - 1);
      overloaded += std::ranges::count_if(
          SumByNode(next), [&](float cores) { return cores > static_cast<float>(setup_.cores); });
    }
    const auto measured = static_cast<double>(samples - kDay);
    return {.overloaded_percent = 100 * static_cast<double>(overloaded) / measured /
                                  static_cast<double>(setup_.nodes),
            .moves_per_day = static_cast<double>(moves_) * kDay / measured};
  }

 private:
  float BookedShare(size_t row) const {
    const NodeRoom& room = scheduler_.fleet().room(row);
    return 2 - static_cast<float>(room.free[0]) * room.per_unit[0] -
           static_cast<float>(room.free[1]) * room.per_unit[1];
  }

  // The first of the nodes with room for the VM whose key is lowest; `nodes` if there is none.
  size_t FindLowest(size_t vm, const auto& key) const {
    size_t best = setup_.nodes;
    for (size_t row = 0; row < setup_.nodes; ++row) {
      if (scheduler_.fleet().HasAmounts(row, setup_.vms[vm].size) &&
          (best == setup_.nodes || key(row) < key(best)))
        best = row;
    }
    return best;
  }

  std::vector<float> SumByNode(size_t sample) const {
    std::vector<float> cores(setup_.nodes);
    for (size_t vm = 0; vm < placed_.size(); ++vm)
      cores[Fleet::RowOf(placed_[vm].node())] += setup_.vms[vm].cores[sample];
    return cores;
  }

  void Apply(const Move& move) {
    const PlacedVm moved = scheduler_.ConfirmMove(scheduler_.BeginMoves({move}).value()[0]).value();
    placed_[moved.id - 1] = moved;
    ++moves_;
  }

  void Record(size_t sample) {
    for (size_t vm = 0; vm < placed_.size(); ++vm) {
      const auto cpu_milli = static_cast<uint32_t>(1000 * setup_.vms[vm].cores[sample]);
      CHECK(scheduler_
                .RecordLoad(placed_[vm], static_cast<uint32_t>(sample), {.cpu_milli = cpu_milli})
                .ok());
    }
  }

  void Balance(size_t sample) {
    const RebalancePlan plan = scheduler_
                                   .PlanRebalance({.goal = RebalanceGoal::kLoad,
                                                   .load = {.now = static_cast<uint32_t>(sample)}})
                                   .value();
    for (const Move& move : plan.moves) Apply(move);
  }

  // Modelled on the defaults of Proxmox VE 9.2: if the nodes' standard deviation exceeds 30 % of
  // their mean load, makes the best single move, provided that it lowers the deviation by 10 %.
  void MakeBestMove(size_t sample) {
    const std::vector<float> cores = SumByNode(sample);
    const auto nodes = static_cast<float>(cores.size());
    const float mean = std::accumulate(cores.begin(), cores.end(), 0.0F) / nodes;
    float variance = 0;
    for (const float each : cores) variance += (each - mean) * (each - mean) / nodes;
    if (std::sqrt(variance) <= 0.3F * mean) return;
    float lowest_variance = 0.9F * 0.9F * variance;
    std::optional<Move> best;
    for (size_t vm = 0; vm < placed_.size(); ++vm) {
      const size_t source = Fleet::RowOf(placed_[vm].node());
      const size_t target = FindLowest(vm, [&](size_t row) { return cores[row]; });
      if (target == setup_.nodes) continue;
      const float demand = setup_.vms[vm].cores[sample];
      const float after = variance + 2 * demand * (cores[target] + demand - cores[source]) / nodes;
      if (after >= lowest_variance) continue;
      lowest_variance = after;
      best = Move{.vm = placed_[vm].slot,
                  .from = placed_[vm].holding,
                  .to = {.node = Fleet::IdOfRow(target)},
                  .generation = placed_[vm].generation};
    }
    if (best.has_value()) Apply(*best);
  }

  const Setup& setup_;
  Scheduler scheduler_;
  std::vector<PlacedVm> placed_;
  size_t moves_ = 0;
  bool fits_ = true;
};

std::vector<Replay::Outcome> RunStarts(const Setup& setup, Replay::Policy policy) {
  std::vector<Replay::Outcome> outcomes;
  for (size_t start = 0; start < kStarts; ++start)
    outcomes.push_back(Replay(setup, 50 * start).Run(policy));
  return outcomes;
}

bool Fits(const Setup& setup) {
  for (size_t start = 0; start < kStarts; ++start) {
    if (!Replay(setup, 50 * start).fits()) return false;
  }
  return true;
}

// With as much memory as makes the VMs book 99 % of it.
Setup MakeFull(Setup setup) {
  double gib = 0;
  for (const TracedVm& vm : setup.vms) gib += vm.size.memory_mib / 1024.0;
  setup.memory_gib = static_cast<uint32_t>(
      std::max(1L, std::lround(gib / 0.99 / static_cast<double>(setup.nodes))));
  setup.is_full = true;
  return setup;
}

constexpr char kOverloaded[] = "balancer: overloaded node samples";
constexpr char kFullSuffix[] = ", 99 % of the memory booked";

std::vector<bench::Result> Measure(const Setup& setup) {
  using Outcome = Replay::Outcome;
  const std::vector<Outcome> ours = RunStarts(setup, Replay::Policy::kBalancer);
  const std::vector<Outcome> best_move = RunStarts(setup, Replay::Policy::kBestMove);
  const auto compare = [&](bench::Result result, double Outcome::* field,
                           const std::vector<Outcome>& baseline, double target) {
    const auto mean = [&](const std::vector<Outcome>& outcomes) {
      return std::accumulate(
          outcomes.begin(), outcomes.end(), 0.0,
          [&](double sum, const Outcome& each) { return sum + each.*field / kStarts; });
    };
    result.group = "operations";
    result.value = mean(ours);
    result.range = bench::RangeOf(ours, field);
    result.peer_value = mean(baseline);
    if (result.value > 0) result.ratio = mean(baseline) / result.value;
    result.target = absl::StrCat("<= ", target);
    result.reached = result.value <= target;
    return result;
  };
  const std::string suffix = setup.is_full ? kFullSuffix : "";
  const std::string overloaded = kOverloaded + suffix;
  const double target = setup.is_full ? 1.3 : 0.99;
  return {compare({.subject = overloaded, .unit = "%", .peer = "no balancing"},
                  &Outcome::overloaded_percent, RunStarts(setup, Replay::Policy::kNone), target),
          compare({.subject = overloaded, .unit = "%", .peer = "best single move"},
                  &Outcome::overloaded_percent, best_move, target),
          compare({.subject = "balancer: moves a day" + suffix, .peer = "best single move"},
                  &Outcome::moves_per_day, best_move, setup.is_full ? 85 : 63)};
}

}  // namespace

int RunLoadBenchmark(int argc, char** argv) {
  CLI::App app("Replays a trace of CPU use with the balancer's default settings");
  app.footer("Example: load_benchmark --trace cpu.csv --nodes 20");
  const char* const traces = std::getenv("BLIXARD_TRACES");
  std::string path = absl::StrCat(traces == nullptr ? "." : traces, "/utilization/azure_cpu.csv");
  std::string output = "text";
  Setup setup;
  app.add_option("--trace", path,
                 "CSV file: a header, then name, vCPUs, GiB and a percentage per five minutes")
      ->capture_default_str();
  app.add_option("--nodes", setup.nodes)->capture_default_str()->check(CLI::Range(1, 100'000));
  app.add_option("--cores", setup.cores, "Of each node")
      ->capture_default_str()
      ->check(CLI::Range(1, 4096));
  app.add_option("--memory-gib", setup.memory_gib, "Of each node")
      ->capture_default_str()
      ->check(CLI::Range(1, 1'000'000));
  app.add_option("--overcommit", setup.overcommit, "Of the vCPUs")
      ->capture_default_str()
      ->check(CLI::Range(1, 100));
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick")->description("No effect");
  CLI11_PARSE(app, argc, argv);
  absl::StatusOr<std::vector<TracedVm>> vms = ReadTrace(path);
  if (!vms.ok()) {
    std::cerr << vms.status().message() << "\n";
    return 1;
  }
  setup.vms = *std::move(vms);
  if (!Fits(setup)) {
    std::cerr << "the trace does not fit; raise --nodes\n";
    return 1;
  }
  std::vector<bench::Result> results = Measure(setup);
  if (const Setup full = MakeFull(setup); !Fits(full)) {
    std::cerr << "skipped 99 % of the memory booked: the trace does not fit\n";
  } else if (bench::IsWanted(absl::StrCat(kOverloaded, kFullSuffix))) {
    results.append_range(Measure(full));
  }
  (output == "json" ? bench::PrintJson : bench::PrintText)(results, stdout);
  return 0;
}

}  // namespace blixard::scheduler

int main(int argc, char** argv) { return blixard::scheduler::RunLoadBenchmark(argc, argv); }
