// The cost of one placement under each workload.
#include <fmt/format.h>
#include <glog/logging.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "bench/result.h"
#include "bench/scheduler/workload.h"
#include "bench/wanted_rows.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_access.h"
#include "scheduler/model/cpu_features.h"
#include "scheduler/search/engine.h"
#include "scheduler/search/select_node.h"
#include "scheduler/state/transaction.h"

namespace blixard::bench {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kColdSteps = 1000;
constexpr size_t kRounds = 5;
constexpr size_t kGangSize = 64;
constexpr char kStepPrefix[] = "remove + place, ";

struct Options {
  size_t nodes = 100'000;
  uint64_t seed = 1;
  size_t steps = 20'000;  // of the warm-up and of each round
  std::vector<std::string> only;
  std::string output = "text";
};

double Mean(absl::Span<const double> values) {
  return std::accumulate(values.begin(), values.end(), 0.0) / static_cast<double>(values.size());
}

double Quantile(std::vector<double> values, double fraction) {
  std::ranges::sort(values);
  return values[static_cast<size_t>(fraction * static_cast<double>(values.size()))];
}

// Returns the microseconds of each step.
std::vector<double> Time(size_t steps, auto& subject) {
  std::vector<double> times(steps);
  Clock::time_point start = Clock::now();
  for (double& time : times) {
    subject.Step();
    const Clock::time_point end = Clock::now();
    time = std::chrono::duration<double, std::micro>(end - std::exchange(start, end)).count();
  }
  return times;
}

// A step removes one VM and places another. The first step also builds the index.
class BusyFleet {
 public:
  BusyFleet(const Workload& workload, const Options& options)
      : workload_(workload), generator_(workload, options.nodes, memory::SplitMix(options.seed)) {
    for (const scheduler::PoolSpec& pool : generator_.Pools()) CHECK(scheduler_.SetPool(pool).ok());
    while (nodes_ < options.nodes) AddNode();
    for (size_t group = 0; workload.Has(kNodeUpdates) && group < options.nodes / 2; ++group) {
      CHECK(scheduler_.DefineGroup(absl::StrCat(group), {{}}).ok());
    }
    for (size_t group = 0; workload.rule && 3 * group < (kRounds + 1) * options.steps; ++group) {
      CHECK(scheduler_.DefineGroup(absl::StrCat(group), {*workload.rule}).ok());
    }
    vms_ = FillFleet(workload, generator_, scheduler_);
    for (size_t i = 0; workload.Has(kOldestLeaves) && i < vms_.size(); ++i) {
      std::swap(vms_[i], vms_[generator_.Below(i + 1)]);
    }
    if (workload.Has(kCachedPlugin)) AddCachedPlugin();
    if (!workload.Has(kCustomScore)) return;
    scheduler_.AddScore(
        [](const scheduler::Fleet&, scheduler::NodeId node, const scheduler::VmSpec&) {
          return static_cast<float>(static_cast<uint32_t>(node) % 10);
        });
  }

  void Step() {
    if (workload_.Has(kNodeChurn) && step_ % 100 == 0) {
      scheduler_.RemoveNode(spare_).IgnoreError();  // it may have received VMs
      spare_ = AddNode();
    }
    if (workload_.Has(kNodeUpdates) && step_ % 10 == 0) UpdateNode();
    if (workload_.Has(kCpuModels)) return Migrate();
    scheduler::PlacedVm& vm =
        vms_[workload_.Has(kOldestLeaves) ? step_ % vms_.size() : generator_.Below(vms_.size())];
    if (vm.node() != scheduler::kNoNode) scheduler_.Remove(vm);
    vm = scheduler_.Place(generator_.Request(step_++)).value_or(scheduler::PlacedVm{});
    if (workload_.Has(kFullFleet))
      scheduler_.Place({.vm = {.resources = {32'000, 256 << 10}}}).IgnoreError();
  }

  // Changes a label, so that the node's group members are counted again.
  void UpdateNode() {
    scheduler::NodeSpec node =
        scheduler_.fleet().spec(scheduler::Fleet::IdOfRow(generator_.Below(nodes_)));
    node.labels = {{"zone", absl::StrCat(generator_.Below(3))}};
    CHECK(scheduler_.UpdateNode(node).ok());
  }

  // A rack has room for at most 40 of these.
  void RefuseGang() {
    const scheduler::PlaceRequest member = {.vm = {.resources = {32'000, 65'536}}, .groups = {"0"}};
    CHECK(!scheduler_.PlaceMany(std::vector(kGangSize, member), kGangSize).ok());
  }

  double ComputeCacheMib() const {
    return static_cast<double>(scheduler_.ComputeCacheBytes()) / (1 << 20);
  }

 private:
  scheduler::NodeId AddNode() {
    const scheduler::NodeId node = scheduler_.AddNode(generator_.Node(nodes_)).value();
    if (workload_.Has(kCpuModels))
      LedgerOf(scheduler_).SetCpuFeatures(node, cpus_[generator_.GenerationOf(nodes_)]);
    ++nodes_;
    return node;
  }

  // Moves a guest that has the CPU features of its host. Unlike PlanMigration, this lists no VMs.
  void Migrate() {
    scheduler::PlacedVm& vm = vms_[generator_.Below(vms_.size())];
    const scheduler::VmSpec spec = scheduler_.spec(vm);
    const scheduler::Claim claim = {
        .vm = &spec,
        .demand = scheduler_.fleet().Count(spec),
        .cpu_features = scheduler_.fleet().cpu_features(scheduler::Fleet::RowOf(vm.node()))};
    const scheduler::NodeId target = FindTarget(claim);
    if (target == scheduler::kNoNode) return;
    scheduler_.Remove(vm);
    vm = scheduler_.Place({.vm = spec, .node = std::string(scheduler_.fleet().name(target))})
             .value();
  }

  scheduler::NodeId FindTarget(const scheduler::Claim& claim) {
    scheduler::Engine& engine = scheduler::SchedulerAccess::EngineOf(scheduler_);
    scheduler::Transaction transaction(engine.journal);
    const scheduler::NodeId target = scheduler::SelectNode(engine, transaction, claim);
    transaction.Commit();
    return target;
  }

  static std::vector<std::string> ListCpus() {
    std::vector<std::string> cpus(5);
    for (uint32_t i = 0; i < cpus.size(); ++i)
      cpus[i] = scheduler::JoinCpuFeatures(WorkloadGenerator::CpuFeatures(i)).value();
    return cpus;
  }

  void AddCachedPlugin() {
    const auto score = [this](const scheduler::PluginRequest&, const scheduler::PluginNode& node) {
      const auto id = static_cast<uint32_t>(node.id());
      if (!workload_.Has(kDistinctScores)) return static_cast<float>(id % 10);
      return static_cast<float>(memory::SplitMix(id).Below(10'000'000)) / 1e6F;
    };
    const auto key = [](const scheduler::PluginRequest& request) {
      return std::string(request.tenant);
    };
    CHECK(scheduler_.AddPlugin({.name = "cost", .score = score, .cache_key = key}).ok());
  }

  const Workload& workload_;
  const std::vector<std::string> cpus_ = ListCpus();
  WorkloadGenerator generator_;
  scheduler::Scheduler scheduler_;
  std::vector<scheduler::PlacedVm> vms_;
  scheduler::NodeId spare_ = scheduler::kNoNode;
  size_t nodes_ = 0;
  size_t step_ = 0;
};

struct Measurement {
  std::string name;
  Result mean;
  double cold_us = 0;
  double tail_us = 0;
  double cache_mib = 0;
  double time_growth = 0;  // from a tenth of the nodes
  double memory_growth = 0;
};

Result Summarize(const std::string& subject, const std::vector<double>& means) {
  return {.group = "scheduler",
          .subject = subject,
          .value = Mean(means),
          .range = RangeOf(means),
          .unit = "us"};
}

Measurement Measure(const Workload& workload, const Options& options) {
  BusyFleet fleet(workload, options);
  const double cold = Mean(absl::MakeConstSpan(Time(options.steps, fleet)).first(kColdSteps));
  std::vector<double> steps, means;
  for (size_t round = 0; round < kRounds; ++round) {
    const std::vector<double> times = Time(options.steps, fleet);
    steps.insert(steps.end(), times.begin(), times.end());
    means.push_back(Mean(times));
  }
  return {.name = workload.name,
          .mean = Summarize(kStepPrefix + workload.name, means),
          .cold_us = cold,
          .tail_us = Quantile(steps, 0.999),
          .cache_mib = fleet.ComputeCacheMib()};
}

void MeasureNodeUpdates(const Options& options, std::vector<Result>& results) {
  const std::string subject = fmt::format("node update, {} groups", options.nodes / 2);
  if (!IsWanted(subject)) return;
  const Workload workload = {.name = "", .features = kGenerations | kNodeUpdates};
  struct {
    void Step() { fleet.UpdateNode(); }
    BusyFleet fleet;
  } updates = {BusyFleet(workload, options)};
  std::vector<double> means(kRounds);
  for (double& mean : means) mean = Mean(Time(options.steps / 10, updates));
  results.push_back(Summarize(subject, means));
}

void MeasureRefusedGang(const Workload& workload, const Options& options,
                        std::vector<Result>& results) {
  const std::string subject = fmt::format("refused gang of {} in one rack, per VM", kGangSize);
  if (!IsWanted(subject)) return;
  struct {
    void Step() { fleet.RefuseGang(); }
    BusyFleet fleet;
  } gangs = {BusyFleet(workload, options)};
  gangs.Step();  // builds the index
  std::vector<double> means(kRounds);
  for (double& mean : means) mean = Mean(Time(10, gangs)) / kGangSize;
  results.push_back(Summarize(subject, means));
}

std::vector<Result> MeasureAll(const Options& options) {
  Options tenth = options;
  tenth.nodes /= 10;
  tenth.steps = std::max(options.steps / 10, kColdSteps);
  // The subjects of these rows end with a workload's name, which only the run determines.
  const bool wants_worst = IsWanted("time for ten times the nodes, worst: ");
  std::vector<Measurement> all;
  std::vector<Result> results;
  for (const Workload& workload : AllWorkloads()) {
    if (!options.only.empty() && !std::ranges::contains(options.only, workload.name)) continue;
    if (!IsWanted(kStepPrefix + workload.name)) continue;
    Measurement& large = all.emplace_back(Measure(workload, options));
    results.push_back(large.mean);
    if (workload.Has(kNodeUpdates)) MeasureNodeUpdates(options, results);
    if (workload.name == "together_rack") MeasureRefusedGang(workload, options, results);
    if (!wants_worst) continue;
    const Measurement small = Measure(workload, tenth);
    large.time_growth = large.mean.value / small.mean.value;
    large.memory_growth = large.cache_mib / small.cache_mib;
  }
  if (!wants_worst) return results;
  const auto add_worst = [&](const char* subject, double Measurement::* field, const char* unit,
                             std::optional<double> limit = {}) {
    const Measurement& worst = *std::ranges::max_element(all, {}, field);
    results.push_back({.group = "scheduler",
                       .subject = fmt::format("{}, worst: {}", subject, worst.name),
                       .value = worst.*field,
                       .range = RangeOf(all, field),
                       .unit = unit});
    if (!limit.has_value()) return;
    results.back().target = fmt::format("<= {} {}", *limit, unit);
    results.back().reached = worst.*field <= *limit;
  };
  add_worst("mean time of the first 1,000 steps", &Measurement::cold_us, "us");
  add_worst("p99.9 time of a step", &Measurement::tail_us, "us");
  add_worst("index and caches", &Measurement::cache_mib, "MiB", 64);
  add_worst("time for ten times the nodes", &Measurement::time_growth, "x");
  add_worst("memory for ten times the nodes", &Measurement::memory_growth, "x", 10);
  return results;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  blixard::bench::Options options;
  std::vector<std::string> names;
  for (const auto& workload : blixard::bench::AllWorkloads()) names.push_back(workload.name);
  CLI::App app("Measures placement under several workloads.");
  app.footer("Example: placement_workloads --seed=2 --nodes=1000000 azure_zones");
  app.add_option("workloads", options.only, "default: all")->check(CLI::IsMember(names));
  app.add_option("--nodes", options.nodes, "fleet size")->check(CLI::Range(1000, 1'000'000));
  app.add_option("--seed", options.seed, "of the fleet and the requests");
  app.add_option("--output", options.output, "text or json")
      ->check(CLI::IsMember({"text", "json"}));
  app.add_flag_callback("--quick", [&] { options.steps /= 10; }, "a tenth of the steps");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const auto results = blixard::bench::MeasureAll(options);
  options.output == "json" ? PrintJson(results, stdout) : PrintText(results, stdout);
  return 0;
}
