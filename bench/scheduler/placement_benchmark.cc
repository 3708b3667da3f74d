// Choosing nodes among many: a cluster four fifths full, where each step places a VM of one of
// fifteen shapes and removes another one.
#include <benchmark/benchmark.h>
#include <glog/logging.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/rows.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/core/inventory.h"
#include "scheduler/core/placement.h"
#include "scheduler/core/scheduler.h"

namespace blixard::bench {
namespace {

using scheduler::PlacedVm;
using scheduler::PlaceRequest;
using scheduler::Scheduler;

enum class Asks : int64_t { kNothing, kLabels, kTaint, kApart, kDeviceShare, kCell, kAllOfThat };

constexpr std::array<uint32_t, 5> kVcpus = {1, 2, 4, 8, 16};
constexpr std::array<uint32_t, 3> kGibPerVcpu = {2, 4, 8};

scheduler::NodeSpec MakeNode(size_t number, Asks asks) {
  scheduler::NodeSpec node = {
      .name = absl::StrCat("node-", number),
      .capacity = {.vcpu_milli = 48'000, .memory_mib = 384 * 1024},
      .labels = {{.key = "zone", .value = absl::StrCat("zone-", number % 3)},
                 {.key = "generation", .value = absl::StrCat(number % 4)}},
      .taints = {{.key = "owner", .value = absl::StrCat(number % 5)}}};
  if (asks >= Asks::kDeviceShare) {
    const scheduler::CellSpec cell = {.vcpu_milli = 24'000, .memory_mib = 192 * 1024};
    node.cells = {cell, cell};
    node.devices = {{.model = "A100", .count = 4}};
  }
  return node;
}

scheduler::Resources RandomSize(memory::SplitMix& random) {
  const uint32_t vcpus = kVcpus[random.Below(random.Below(kVcpus.size()) + 1)];
  const uint32_t gib = vcpus * kGibPerVcpu[random.Below(kGibPerVcpu.size())];
  return {.vcpu_milli = vcpus * 1000, .memory_mib = gib * 1024};
}

PlaceRequest MakeRequest(Asks asks) {
  PlaceRequest request;
  const auto wants = [&](Asks one) { return asks == one || asks == Asks::kAllOfThat; };
  if (wants(Asks::kLabels)) {
    request.vm.required = {
        {.key = "generation", .op = scheduler::LabelOperator::kGreater, .values = {"1"}}};
  }
  if (wants(Asks::kTaint)) {
    request.vm.tolerations = {{.key = "owner", .value = "1"}, {.key = "owner", .value = "2"}};
  } else {
    request.vm.tolerations = {{.any_value = true}};
  }
  if (wants(Asks::kApart)) request.groups.emplace_back();
  if (wants(Asks::kDeviceShare)) request.vm.devices = {.count = 1, .share = 100};
  if (wants(Asks::kCell)) request.vm.cells = 1;
  return request;
}

class Cluster {
 public:
  Cluster(size_t nodes, Asks asks) : random_(nodes), request_(MakeRequest(asks)) {
    for (scheduler::Resources& size : sizes_) size = RandomSize(random_);
    for (size_t i = 0; i < nodes; ++i) CHECK(scheduler_.AddNode(MakeNode(i, asks)).ok());
    for (size_t i = 0; i < kGroups; ++i) {
      groups_.push_back(absl::StrCat("group-", i));
      CHECK(scheduler_
                .DefineGroup(
                    groups_.back(),
                    {{.kind = scheduler::GroupRuleKind::kSpread, .key = "zone", .max_skew = 2}})
                .ok());
    }
    for (size_t node = 0; node < nodes; ++node) {
      if (node / 60 % 5 != 0) Fill(node);  // of each kind of node a fifth stays free
    }
    for (size_t i = 0; i < vms_.size(); ++i) std::swap(vms_[i], vms_[random_.Below(i + 1)]);
    // What asks for more than a size comes and goes beside the others.
    if (asks != Asks::kNothing) first_replaced_ = oldest_ = vms_.size();
    for (int i = 0; i < 4096 && asks != Asks::kNothing; ++i) {
      vms_.push_back(scheduler_.Place(NextRequest()).value());
    }
    for (size_t i = 0; i < nodes; ++i) Replace();  // until the mix of requests is known
  }

  void Fill(size_t node) {
    PlaceRequest request = MakeRequest(Asks::kNothing);
    request.node = absl::StrCat("node-", node);
    for (int refused = 0; refused < 2;) {
      request.vm.resources = RandomSize(random_);
      const absl::StatusOr<PlacedVm> vm = scheduler_.Place(request);
      if (vm.ok()) {
        vms_.push_back(*vm);
      } else {
        ++refused;
      }
    }
  }

  // The one that is there longest goes, from any node.
  void Replace() {
    if (oldest_ >= vms_.size()) oldest_ = first_replaced_;
    scheduler_.Remove(vms_[oldest_]);
    const absl::StatusOr<PlacedVm> vm = scheduler_.Place(NextRequest());
    if (vm.ok()) {
      vms_[oldest_++] = *vm;
    } else {
      vms_[oldest_] = vms_.back();
      vms_.pop_back();
    }
  }

  // As one that was just read from a client.
  const PlaceRequest& NextRequest() {
    request_.vm.resources = sizes_[at_++ % sizes_.size()];
    if (!request_.groups.empty()) request_.groups.front() = groups_[random_.Below(kGroups)];
    return request_;
  }

  Scheduler& scheduler() { return scheduler_; }

 private:
  static constexpr size_t kGroups = 1000;

  memory::SplitMix random_;
  Scheduler scheduler_;
  std::vector<PlacedVm> vms_;
  PlaceRequest request_;
  std::array<scheduler::Resources, 1024> sizes_;  // of requests, in their order
  size_t at_ = 0;
  std::vector<std::string> groups_;
  size_t first_replaced_ = 0;
  size_t oldest_ = 0;
};

// One at a time: the large ones take long to fill.
Cluster& ClusterOf(size_t nodes, Asks asks) {
  static std::pair<size_t, Asks> made;
  static std::unique_ptr<Cluster> cluster;
  if (cluster == nullptr || made != std::pair(nodes, asks)) {
    cluster = nullptr;
    cluster = std::make_unique<Cluster>(nodes, asks);
    made = {nodes, asks};
  }
  return *cluster;
}

void BM_PlaceAndRelease(benchmark::State& state) {
  Cluster& cluster =
      ClusterOf(static_cast<size_t>(state.range(0)), static_cast<Asks>(state.range(1)));
  for (auto _ : state) cluster.Replace();
}
BENCHMARK(BM_PlaceAndRelease)->ArgsProduct({{1000, 10'000, 100'000, 1'000'000}, {0}});
BENCHMARK(BM_PlaceAndRelease)->ArgsProduct({{100'000}, benchmark::CreateDenseRange(1, 6, 1)});

// Nanoseconds that each of many steps took.
class StepTimes {
 public:
  template <class Step>
  void Measure(const Step& step) {
    auto before = std::chrono::steady_clock::now();
    for (std::chrono::nanoseconds& time : times_) {
      step();
      const auto now = std::chrono::steady_clock::now();
      time = now - std::exchange(before, now);
    }
  }

  double Percentile(size_t percent) {
    const auto at = times_.begin() + static_cast<std::ptrdiff_t>(times_.size() * percent / 100);
    std::nth_element(times_.begin(), at, times_.end());
    return static_cast<double>(at->count());
  }

 private:
  std::vector<std::chrono::nanoseconds> times_ = std::vector<std::chrono::nanoseconds>(10'000);
};

// Without the time that reading the clock takes.
void BM_PlaceAndReleaseLatency(benchmark::State& state) {
  Cluster& cluster = ClusterOf(100'000, Asks::kNothing);
  StepTimes times;
  times.Measure([] {});
  const double clock = times.Percentile(50);
  for (auto _ : state) times.Measure([&] { cluster.Replace(); });
  state.counters["p50"] = times.Percentile(50) - clock;
  state.counters["p99"] = times.Percentile(99) - clock;
}
BENCHMARK(BM_PlaceAndReleaseLatency);

// The scan that placement was before.
void BM_BestFitScan(benchmark::State& state) {
  scheduler::Inventory inventory;
  for (int64_t i = 0; i < state.range(0); ++i) {
    inventory.AddNode(absl::StrCat("node-", i), {.vcpu_milli = 48'000, .memory_mib = 192 * 1024});
  }
  const scheduler::Resources want = {.vcpu_milli = 2000, .memory_mib = 4096};
  for (auto _ : state) {
    const auto choice = std::get<scheduler::PlacementDecision>(PlaceBestFit(inventory, want));
    inventory.Reserve(choice.node, want);
    inventory.Release(choice.node, want);
  }
}
BENCHMARK(BM_BestFitScan)->Arg(100'000);

void BM_PlaceBatch(benchmark::State& state) {
  Cluster& cluster = ClusterOf(100'000, Asks::kNothing);
  PlaceRequest request = cluster.NextRequest();
  request.vm.resources = {.vcpu_milli = 2000, .memory_mib = 8192};
  const std::vector<PlaceRequest> batch(1000, request);
  for (auto _ : state) {
    const auto vms = cluster.scheduler().PlaceMany(batch).value();
    state.PauseTiming();
    for (const absl::StatusOr<PlacedVm>& vm : vms) {
      if (vm.ok()) cluster.scheduler().Remove(*vm);
    }
    // What follows from removals is part of them.
    CHECK(cluster.scheduler().Find(batch.front().view()).ok());
    state.ResumeTiming();
  }
  state.counters["ns_per_vm"] = benchmark::Counter(
      1000 * 1e-9, benchmark::Counter::kIsIterationInvariantRate | benchmark::Counter::kInvert);
}
BENCHMARK(BM_PlaceBatch);

void BM_Explain(benchmark::State& state) {
  Cluster& cluster = ClusterOf(100'000, Asks::kNothing);
  // In turn: the latest refusal is remembered.
  const std::array<PlaceRequest, 2> requests = {
      {{.vm = {.resources = {.vcpu_milli = 64'000, .memory_mib = 1024}}},
       {.vm = {.resources = {.vcpu_milli = 65'000, .memory_mib = 1024}}}}};
  size_t at = 0;
  for (auto _ : state) {
    benchmark::DoNotOptimize(cluster.scheduler().Explain(requests[at++ % requests.size()]));
  }
}
BENCHMARK(BM_Explain);

Row PlaceRow(const std::string& subject, Asks asks, double reach) {
  return {.subject = absl::StrCat("place + remove, 100,000 nodes", subject),
          .benchmark = absl::StrCat("BM_PlaceAndRelease/100000/", static_cast<int64_t>(asks)),
          .reach = reach};
}

const bool rows = Promise({
    {.subject = "place + remove, 100,000 nodes",
     .benchmark = "BM_PlaceAndRelease/100000/0",
     .reach = 660,
     .peers = {{.name = "1,000 nodes", .benchmark = "BM_PlaceAndRelease/1000/0"},
               {.name = "10,000 nodes", .benchmark = "BM_PlaceAndRelease/10000/0"},
               {.name = "1,000,000 nodes", .benchmark = "BM_PlaceAndRelease/1000000/0"},
               {.name = "linear scan", .benchmark = "BM_BestFitScan/100000"}}},
    {.subject = "place + remove, 100,000 nodes, p50",
     .benchmark = "BM_PlaceAndReleaseLatency",
     .counter = "p50",
     .reach = 500},
    {.subject = "place + remove, 100,000 nodes, p99",
     .benchmark = "BM_PlaceAndReleaseLatency",
     .counter = "p99",
     .reach = 5000},
    PlaceRow(", with a selector", Asks::kLabels, 1500),
    PlaceRow(", with taints", Asks::kTaint, 1500),
    PlaceRow(", in spread groups", Asks::kApart, 1500),
    PlaceRow(", with a share of a GPU", Asks::kDeviceShare, 1500),
    PlaceRow(", in one NUMA cell", Asks::kCell, 1500),
    PlaceRow(", with all constraints", Asks::kAllOfThat, 2500),
    {.subject = "place one of 1,000 equal VMs, 2 vCPU and 8 GiB",
     .benchmark = "BM_PlaceBatch",
     .counter = "ns_per_vm",
     .reach = 100},
    {.subject = "explain an unschedulable VM, 100,000 nodes",
     .benchmark = "BM_Explain",
     .reach = 2e6},
});

}  // namespace
}  // namespace blixard::bench
