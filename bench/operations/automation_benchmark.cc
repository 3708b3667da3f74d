// The cost of the balancer's history and rounds, the moves of a rolling maintenance, and the speed
// of placement with a failover reserve or measured load.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <chrono>
#include <cmath>
#include <fstream>
#include <map>
#include <numbers>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "bench/cpu_time.h"
#include "bench/operations/leader.h"
#include "bench/result.h"
#include "bench/wanted_rows.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/leader/maintenance_driver.h"

namespace blixard::scheduler {
namespace {

namespace calls = lifecycle::calls;
using bench::Result;
using Results = std::vector<Result>;
using Milliseconds = std::chrono::duration<double, std::milli>;

constexpr auto kNever = [] { return false; };

Result AtMost(const std::string& subject, double value, const std::string& unit, double target) {
  return {.group = "operations",
          .subject = subject,
          .value = value,
          .unit = unit,
          .target = absl::StrCat("<= ", target),
          .reached = value <= target};
}

double ResidentBytes() {
  double pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;
  return pages * static_cast<double>(getpagesize());
}

// A daily wave with noise, whose mean is about `mean_milli`.
std::vector<int32_t> DrawDay(memory::SplitMix& random, double mean_milli) {
  const double level = mean_milli * (0.2 + static_cast<double>(random.Below(1600)) / 1000);
  const auto phase = static_cast<double>(random.Below(100));
  std::vector<int32_t> day(LoadHistory::kIntervals);
  for (size_t i = 0; i < day.size(); ++i) {
    const double wave =
        std::sin(2 * std::numbers::pi * (static_cast<double>(i) + phase) / LoadHistory::kIntervals);
    day[i] = static_cast<int32_t>(
        level * (0.8 + 0.4 * wave + static_cast<double>(random.Below(400)) / 1000));
  }
  return day;
}

void Fill(const LoadClock& clock, uint64_t vms, double mean_milli, LoadStore& loads) {
  memory::SplitMix random(1);
  for (uint64_t vm = 1; vm <= vms; ++vm)
    CHECK(loads
              .Record(clock, VmId{vm}, lifecycle::Size(8),
                      {.cpu_milli = DrawDay(random, mean_milli), .memory_mib = 512})
              .ok());
}

// Call it first, while the process has no freed memory to reuse.
void MeasureHistory(uint64_t vms, Results& results) {
  const std::string subject = "balancer: history per VM";
  if (!bench::IsWanted(subject)) return;
  LoadStore loads;
  const double before = ResidentBytes();
  Fill({LifecycleTable().settings(), {}}, vms, 1000, loads);
  results.push_back(
      AtMost(subject, (ResidentBytes() - before) / static_cast<double>(vms), "bytes", 400));
}

// The times of the writes that `leader` makes while `work` runs on another thread, in order.
std::vector<double> TimeWritesDuring(Leader& leader, absl::FunctionRef<void()> work) {
  std::atomic<bool> is_done = false;
  const std::jthread thread([&] {
    work();
    is_done = true;
  });
  std::vector<double> times;
  do {
    const auto start = std::chrono::steady_clock::now();
    leader.Do(calls::Place("probe"));
    leader.Do(calls::Delete("probe"));
    times.push_back(Milliseconds(std::chrono::steady_clock::now() - start).count());
    std::this_thread::sleep_for(std::chrono::microseconds(200));
  } while (!is_done);
  std::ranges::sort(times);
  return times;
}

void MeasureRounds(uint32_t nodes, Results& results) {
  const auto subject_of = [&](int percent) {
    return absl::StrCat("balancer: CPU per round, ", nodes, " nodes at ", percent, " %");
  };
  if (!bench::IsWanted(subject_of(60))) return;
  Leader leader;
  leader.Fill(nodes, /*vcpus=*/16, /*vms=*/10);
  leader.Do(calls::Configure([](stored::Settings& settings) {
    settings.set_balancer_mode(stored::Settings::RECOMMEND);
    settings.set_load_aware_placement(true);
  }));
  for (const int percent : {60, 90}) {
    Balancer balancer(leader.planner());
    const LoadClock clock(LifecycleTable().settings(), leader.now());
    Fill(clock, uint64_t{10} * nodes, 16.0 * percent, balancer.loads());
    const double seconds = bench::CpuSecondsOf([&] { balancer.Poll(clock.now, kNever); });
    CHECK(!balancer.status().plan->steps.empty());
    results.push_back(
        {.group = "operations", .subject = subject_of(percent), .value = seconds, .unit = "s"});
    if (percent != 60) continue;
    while (balancer.Poll(clock.now, kNever)) {  // the marks of overloaded nodes
    }
    const std::vector<double> during = TimeWritesDuring(
        leader, [&] { balancer.Poll(clock.now + std::chrono::seconds(clock.seconds), kNever); });
    const std::vector<double> without = TimeWritesDuring(
        leader, [&] { std::this_thread::sleep_for(std::chrono::duration<double>(seconds)); });
    for (const auto& [name, rank] : {std::pair("p99", 0.99), std::pair("longest", 1.0)}) {
      const auto at = [share = rank](const std::vector<double>& times) {
        return times[static_cast<size_t>(share * static_cast<double>(times.size() - 1))];
      };
      results.push_back({.group = "operations",
                         .subject = absl::StrCat("create + delete during a round, ", name),
                         .value = at(during),
                         .unit = "ms",
                         .peer = "no round",
                         .peer_value = at(without),
                         .ratio = at(without) / at(during)});
    }
  }
}

// 200 nodes of 64 vCPUs, 70 % of which are booked by VMs of 1, 2, 4 or 8. The VMs are packed, or
// what remains of a full cluster after random deletions.
class MaintainedCluster {
 public:
  explicit MaintainedCluster(bool is_packed) {
    for (int i = 0; i < kNodes; ++i)
      leader_.Do(calls::AddNode({.name = NameOf(i), .capacity = lifecycle::Size(64)}));
    memory::SplitMix random(1);
    std::vector<std::string> names;
    while (names.size() < (is_packed ? kVms : 3300)) {
      names.push_back(absl::StrCat("v", names.size()));
      leader_.Do(calls::Place(names.back(), {.vcpus = 1U << random.Below(4)}));
    }
    for (; names.size() > kVms; names.pop_back()) {
      std::swap(names[random.Below(names.size())], names.back());
      leader_.Do(calls::Delete(names.back()));
    }
  }

  // Both return the moves per VM.
  double DrainInTurn() {
    for (int i = 0; i < kNodes; ++i) {
      leader_.Do(calls::Drain(NameOf(i)));
      while (!leader_.index().active.empty()) ConfirmMigrations();
      leader_.Do(calls::SetCordoned(NameOf(i), false));
    }
    return moves_ / kVms;
  }
  double Roll(uint32_t parallel) {
    MaintenanceDriver driver(leader_.planner(), leader_.driver());
    const auto is_running = [](absl::string_view) { return false; };
    const auto list_replicas = [] { return lifecycle::Replicas(); };
    const auto transfer = [] {};
    leader_.Do(calls::Maintain({.parallel = parallel, .runs_command = false}));
    const uint64_t id = table().FindMaintenance();
    while (table().FindMaintenance() != 0) {
      for (const MaintenanceDriver::Event& event : driver.Poll(
               leader_.now(), {false, is_running, list_replicas, transfer, kNever, kNever})) {
        leader_.Do({.name = event.node, .body = event.Encode()});
        if (event.kind == calls::Body::MaintenanceEvent::BEGIN)
          leader_.Do(calls::Steer(calls::Body::MaintenanceEvent::CONFIRM, event.node));
      }
      ConfirmMigrations();
    }
    CHECK_EQ(table().operation(id).done(), uint32_t{kNodes}) << table().operation(id).reason();
    return moves_ / kVms;
  }

 private:
  static constexpr int kNodes = 200;
  static constexpr size_t kVms = 2387;

  static std::string NameOf(int node) { return absl::StrCat("n", 1000 + node); }
  const LifecycleTable& table() { return leader_.planner().planned().lifecycle(); }

  void ConfirmMigrations() {
    std::set<std::string> names;
    for (const auto& [node, vm] : leader_.index().transfers_by_node)
      names.insert(table().vm(vm).name());
    for (const std::string& name : names) leader_.Do(calls::Confirm(name));
    moves_ += static_cast<double>(names.size());
    leader_.Settle();
  }

  Leader leader_;

  double moves_ = 0;
};

void MeasureMaintenance(bool is_packed, Results& results) {
  const auto subject_of = [&](uint32_t parallel) {
    return absl::StrCat("rolling maintenance: moves per VM, ",
                        is_packed ? "packed, " : "scattered, ", parallel, " at a time");
  };
  if (!bench::IsWanted(subject_of(1))) return;
  const double baseline = MaintainedCluster(is_packed).DrainInTurn();
  for (const uint32_t parallel : {1, 4}) {
    Result& result = results.emplace_back(
        AtMost(subject_of(parallel), MaintainedCluster(is_packed).Roll(parallel), "", 1.05));
    result.peer = "drains in turn";
    result.peer_value = baseline;
    result.ratio = baseline / result.value;
  }
}

// A step removes a random VM and places another, on nodes that are 60 % booked.
class Churn {
 public:
  enum class Memory : uint8_t { kAmple, kOverbooked };

  Churn(uint32_t nodes, Memory kind) : is_overbooked_(kind == Memory::kOverbooked) {
    for (uint32_t i = 0; i < nodes; ++i)
      CHECK(scheduler
                .AddNode({.name = absl::StrCat("n", i),
                          .capacity = {16'000, is_overbooked_ ? 16'384U : 65'536U},
                          .overcommit = {.vcpu = 2000, .memory = is_overbooked_ ? 2000U : 1000U}})
                .ok());
    while (vms.size() < size_t{5} * nodes) vms.push_back(Place());
  }

  double TimeStepUs() {
    constexpr int kSteps = 5000;
    return 1e6 / kSteps * bench::CpuSecondsOf([&] {
             for (int i = 0; i < kSteps; ++i) {
               PlacedVm& vm = vms[random_.Below(vms.size())];
               scheduler.Remove(vm);
               vm = Place();
             }
           });
  }

  void MeasureLoad(uint32_t interval) {
    for (const PlacedVm& vm : vms) {
      const Resources& size = scheduler.spec(vm).resources;
      LoadSample sample = {.cpu_milli =
                               static_cast<uint32_t>(size.vcpu_milli * random_.Below(60) / 100)};
      if (is_overbooked_)
        sample.memory_mib = static_cast<uint32_t>(size.memory_mib * (10 + random_.Below(50)) / 100);
      CHECK(scheduler.RecordLoad(vm, interval, sample).ok());
    }
    CHECK(scheduler.SetPlacementLoad(LoadOptions{.now = interval}).ok());
  }

  Scheduler scheduler;
  std::vector<PlacedVm> vms;

 private:
  PlacedVm Place() {
    return scheduler.Place({.vm = {.resources = lifecycle::Size(1U << random_.Below(4))}}).value();
  }

  const bool is_overbooked_;
  memory::SplitMix random_{1};
};

// Both sides use one fleet in turn, so that they have the same memory.
Result CompareSpeed(const std::string& subject, Churn& churn, absl::FunctionRef<void(bool)> set_on,
                    size_t rounds) {
  std::vector<double> on;
  std::vector<double> off;
  std::vector<double> ratios;
  while (ratios.size() < rounds) {
    for (const bool is_on : {ratios.size() % 2 == 0, ratios.size() % 2 != 0}) {
      set_on(is_on);
      (is_on ? on : off).push_back(churn.TimeStepUs());
    }
    ratios.push_back(off.back() / on.back());
  }
  for (std::vector<double>* values : {&on, &off, &ratios}) std::ranges::sort(*values);
  return {.group = "operations",
          .subject = subject,
          .value = on[rounds / 2],
          .range = bench::RangeOf(on),
          .unit = "us",
          .peer = "off",
          .peer_value = off[rounds / 2],
          .ratio = ratios[rounds / 2]};
}

Result CompareLoadAware(const std::string& subject, Churn& churn) {
  uint32_t interval = 0;
  const auto set_load = [&](bool is_on) {
    is_on ? churn.MeasureLoad(++interval)
          : churn.scheduler.SetPlacementLoad(std::nullopt).IgnoreError();
  };
  return CompareSpeed(subject, churn, set_load, 3);
}

void MeasurePlacement(uint32_t nodes, Results& results) {
  Churn churn(nodes, Churn::Memory::kAmple);
  const auto set_reserve = [&](bool is_on) {
    CHECK(churn.scheduler.SetFailoverReserve(is_on ? 20 : 0).ok());
  };
  results.push_back(
      CompareSpeed(absl::StrCat("remove + place with a failover reserve, ", nodes, " nodes"), churn,
                   set_reserve, 21));
  const std::string by_load = absl::StrCat("remove + place by measured load, ", nodes, " nodes");
  results.push_back(CompareLoadAware(by_load, churn));
  const std::string when_overbooked = by_load + ", overbooked memory";
  if (!bench::IsWanted(when_overbooked)) return;
  Churn overbooked(nodes, Churn::Memory::kOverbooked);
  results.push_back(CompareLoadAware(when_overbooked, overbooked));
}

}  // namespace

int RunAutomationBenchmark(int argc, char** argv) {
  CLI::App app("The cost of the balancer, rolling maintenance and the failover reserve");
  std::string output = "text";
  bool quick = false;
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "A tenth of the nodes");
  CLI11_PARSE(app, argc, argv);
  const uint32_t nodes = quick ? 1000 : 10'000;
  Results results;
  MeasureHistory(100'000, results);
  MeasureRounds(nodes, results);
  for (const bool is_packed : {true, false}) MeasureMaintenance(is_packed, results);
  MeasurePlacement(10 * nodes, results);
  (output == "json" ? bench::PrintJson : bench::PrintText)(results, stdout);
  return 0;
}

}  // namespace blixard::scheduler

int main(int argc, char** argv) { return blixard::scheduler::RunAutomationBenchmark(argc, argv); }
