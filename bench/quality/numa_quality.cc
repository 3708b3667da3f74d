// Small fleets of nodes with two NUMA cells, where VMs of Huawei's sizes arrive and depart. The
// result is the share of the requested vCPUs that is refused. Counting VMs instead would reward a
// policy for refusing the large ones. Every policy sees the same requests.
#include <benchmark/benchmark.h>
#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/quality/traces.h"
#include "bench/rows.h"
#include "memory_optimization/split_mix.h"
#include "rpc/parsing/csv_fields.h"
#include "rpc/parsing/csv_rows.h"
#include "scheduler/core/scheduler.h"

namespace blixard::bench {
namespace {

using scheduler::CellSpec;
using scheduler::VmSpec;

constexpr uint64_t kSeeds = 24;
constexpr size_t kArrivals = 3000;
constexpr double kOfferedLoad = 0.85;
// The two most common cells of Huawei's hosts, one short of memory, and one that the sizes divide.
constexpr std::array<CellSpec, 4> kCells = {
    {{60'000, 202 << 10}, {40'000, 120 << 10}, {40'000, 90 << 10}, {64'000, 256 << 10}}};

std::vector<VmSpec> ReadSizes(const std::string& policy) {
  std::vector<VmSpec> sizes;
  const auto add = [&](const rpc::traces::CsvRow& row) {
    const auto number = [&](size_t column) {
      return rpc::traces::ReadAmount(row, column, {.least = 0}).value();
    };
    sizes.push_back(
        {.resources = {number(0) * 1000, number(1) << 10}, .cells = number(2), .policy = policy});
    return absl::OkStatus();
  };
  for (const char* sequence : {"C1", "C2", "C4"}) {
    const absl::Status read = rpc::traces::ForEachCsvRow(
        TracePath(absl::StrCat("huawei-topology/VM_data_", sequence, ".csv")),
        {{"flavor_vcpus"}, {"flavor_ram"}, {"numa"}}, add);
    CHECK(read.ok()) << read;
  }
  return sizes;
}

// How many VMs of the mean size fill the scarcer resource of a node.
double VmsPerNode(const std::vector<VmSpec>& sizes, const scheduler::Resources& node) {
  double vcpu = 0;
  double memory = 0;
  for (const VmSpec& vm : sizes) {
    vcpu += vm.resources.vcpu_milli;
    memory += vm.resources.memory_mib;
  }
  return static_cast<double>(sizes.size()) *
         std::min(node.vcpu_milli / vcpu, node.memory_mib / memory);
}

// Returns the fraction of the requested vCPUs that were refused. One VM arrives per unit of time.
double Simulate(const std::vector<VmSpec>& sizes, int64_t nodes, uint64_t seed) {
  const CellSpec cell = kCells[seed % kCells.size()];
  scheduler::NodeSpec node = {
      .name = "", .capacity = {2 * cell.vcpu_milli, 2 * cell.memory_mib}, .cells = {cell, cell}};
  scheduler::Scheduler scheduler;
  for (int64_t i = 0; i < nodes; ++i) {
    node.name = absl::StrCat(i);
    CHECK(scheduler.AddNode(node).ok());
  }
  const double mean_lifetime =
      kOfferedLoad * static_cast<double>(nodes) * VmsPerNode(sizes, node.capacity);
  memory::SplitMix random(seed);
  std::multimap<double, scheduler::PlacedVm> running;
  double requested = 0;
  double refused = 0;
  for (size_t arrival = 0; arrival < kArrivals; ++arrival) {
    const auto now = static_cast<double>(arrival);
    for (; !running.empty() && running.begin()->first <= now; running.erase(running.begin())) {
      scheduler.Remove(running.begin()->second);
    }
    const VmSpec& vm = sizes[random.Below(sizes.size())];
    const double end = now - mean_lifetime * std::log1p(-random.NextUnit());
    requested += vm.resources.vcpu_milli;
    if (const auto placed = scheduler.Place({.vm = vm}); placed.ok()) {
      running.emplace(end, *placed);
    } else {
      refused += vm.resources.vcpu_milli;
    }
  }
  return refused / requested;
}

void BM_TwoCells(benchmark::State& state, const std::string& policy) {
  const std::vector<VmSpec> sizes = ReadSizes(policy);
  double refused = 0;
  for ([[maybe_unused]] auto _ : state) {
    for (uint64_t seed = 1; seed <= kSeeds; ++seed)
      refused += Simulate(sizes, state.range(0), seed);
  }
  state.counters["refused"] = 100 * refused / kSeeds;
}
BENCHMARK_CAPTURE(BM_TwoCells, balanced, "")->ArgsProduct({{3, 5, 10, 20, 50}})->Iterations(1);
BENCHMARK_CAPTURE(BM_TwoCells, best_fit, "least_available")
    ->ArgsProduct({{3, 5, 10, 20, 50}})
    ->Iterations(1);

Row TwoCellRow(int nodes) {
  const auto name = [&](const char* policy) {
    return absl::StrCat("BM_TwoCells/", policy, "/", nodes, "/iterations:1");
  };
  return {.subject = absl::StrCat("vCPUs refused, ", nodes, " nodes with two NUMA cells"),
          .benchmark = name("balanced"),
          .counter = "refused",
          .unit = "%",
          .peers = {{.name = "best fit", .benchmark = name("best_fit")}}};
}

const bool rows =
    Promise({TwoCellRow(3), TwoCellRow(5), TwoCellRow(10), TwoCellRow(20), TwoCellRow(50)});

}  // namespace
}  // namespace blixard::bench
