// Azure's packing trace on servers of 48 vCPU and 768 GiB, days 0 to 14: how many are needed so
// that no VM is turned away, and how many stay empty on average in a fleet of 115% of the peak
// demand. VMs larger than a server are left out. lifetime_aware gets the exact end times.
#include <benchmark/benchmark.h>
#include <glog/logging.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <numeric>
#include <queue>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/quality/traces.h"
#include "bench/rows.h"
#include "rpc/replay/traces/azure_packing.h"
#include "rpc/replay/traces/trace.h"
#include "scheduler/core/scheduler.h"

namespace blixard::bench {
namespace {

using rpc::traces::VmArrival;
using scheduler::PlacedVm;

constexpr scheduler::Resources kServer = {.vcpu_milli = 48'000, .memory_mib = 768 * 1024};
constexpr double kDays = 14;

std::vector<VmArrival> ReadVms(const std::string& file) {
  std::vector<VmArrival> vms =
      rpc::traces::ReadAzurePacking(TracePath("azure-packing/" + file + ".csv")).value();
  std::erase_if(vms, [](const VmArrival& vm) {
    return vm.resources.vcpu_milli > kServer.vcpu_milli ||
           vm.resources.memory_mib > kServer.memory_mib || vm.arrives_days > kDays;
  });
  // By time; of equals, as those that were there before, in the order of the file.
  std::vector<size_t> order(vms.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::sort(order.begin(), order.end(), [&](size_t left, size_t right) {
    return std::pair(vms[left].arrives_days, left) < std::pair(vms[right].arrives_days, right);
  });
  std::vector<VmArrival> sorted;
  for (const size_t place : order) sorted.push_back(std::move(vms[place]));
  return sorted;
}

// Seconds since day 0, and at least 1, because 0 means unknown.
uint32_t EndOf(const VmArrival& vm) {
  return static_cast<uint32_t>(std::clamp(vm.departs_days * 86'400, 1.0, double{UINT32_MAX}));
}

struct Result {
  size_t rejected = 0;
  double empty = 0;  // servers, on average
};

class Fleet {
 public:
  // Consolidates with up to `moves` instant migrations every 12 hours.
  explicit Fleet(size_t servers, uint32_t moves = 0) : moves_(moves), empty_(servers) {
    for (size_t i = 0; i < servers; ++i) {
      CHECK(scheduler_.AddNode({.name = absl::StrCat("s", i), .capacity = kServer}).ok());
    }
  }

  Result Run(const std::vector<VmArrival>& vms, const std::string& policy) {
    for (const VmArrival& vm : vms) {
      for (; moves_ > 0 && next_consolidation_ <= vm.arrives_days; next_consolidation_ += 0.5) {
        RemoveUntil(next_consolidation_);
        Consolidate();
      }
      RemoveUntil(vm.arrives_days);
      const absl::StatusOr<PlacedVm> placed = scheduler_.Place(
          {.vm = {.resources = vm.resources, .policy = policy}, .until = EndOf(vm)});
      if (!placed.ok()) {
        ++result_.rejected;
        continue;
      }
      if (VmsOn(*placed) == 1) --empty_;
      placed_.push_back(*placed);
      departures_.emplace(vm.departs_days, placed_.size() - 1);
    }
    while (!departures_.empty() && departures_.top().first < kDays) RemoveNext();
    AdvanceTo(kDays);
    result_.empty = empty_days_ / kDays;
    return result_;
  }

 private:
  uint32_t VmsOn(const PlacedVm& vm) const {
    return scheduler_.fleet().room(scheduler::Fleet::RowOf(vm.node())).vms;
  }

  void AdvanceTo(double day) {
    if (day <= now_) return;
    empty_days_ += static_cast<double>(empty_) * (day - now_);
    now_ = day;
  }

  void RemoveUntil(double day) {
    while (!departures_.empty() && departures_.top().first <= day) RemoveNext();
    AdvanceTo(day);
  }

  void Consolidate() {
    const scheduler::RebalancePlan plan = scheduler_.PlanRebalance({.max_moves = moves_}).value();
    for (const scheduler::Move& move : plan.moves) {
      const PlacedVm before = scheduler_.FindBySlot(move.vm).value();
      const PlacedVm after =
          scheduler_.ConfirmMove(scheduler_.BeginMoves({move}).value()[0]).value();
      if (VmsOn(before) == 0) ++empty_;
      if (VmsOn(after) == 1) --empty_;
    }
  }

  void RemoveNext() {
    const auto [day, place] = departures_.top();
    departures_.pop();
    AdvanceTo(day);
    const PlacedVm vm = scheduler_.FindBySlot(placed_[place].slot).value();  // it may have moved
    scheduler_.Remove(vm);
    if (VmsOn(vm) == 0) ++empty_;
  }

  scheduler::Scheduler scheduler_;
  std::vector<PlacedVm> placed_;
  std::priority_queue<std::pair<double, size_t>, std::vector<std::pair<double, size_t>>,
                      std::greater<>>
      departures_;
  const uint32_t moves_;
  double next_consolidation_ = 0.5;
  size_t empty_;
  double now_ = 0;
  double empty_days_ = 0;
  Result result_;
};

struct Sample {
  const char* file = "";
  size_t too_few = 0;  // servers for the peak demand
  size_t enough = 0;
  size_t fixed_fleet = 0;
};
constexpr Sample kBernoulli = {
    .file = "bernoulli_0", .too_few = 1268, .enough = 1460, .fixed_fleet = 1460};
constexpr Sample kBatched = {
    .file = "batched_0", .too_few = 1505, .enough = 1760, .fixed_fleet = 1732};

void BM_Azure(benchmark::State& state, Sample sample, const std::string& policy) {
  const std::vector<VmArrival> vms = ReadVms(sample.file);
  Result fixed;
  for (auto _ : state) {
    CHECK_EQ(Fleet(sample.enough).Run(vms, policy).rejected, 0U) << "raise Sample::enough";
    while (sample.too_few + 1 < sample.enough) {
      const size_t servers = (sample.too_few + sample.enough) / 2;
      (Fleet(servers).Run(vms, policy).rejected == 0 ? sample.enough : sample.too_few) = servers;
    }
    fixed = Fleet(sample.fixed_fleet).Run(vms, policy);
  }
  state.counters["servers"] = static_cast<double>(sample.enough);
  // Rejecting VMs must not pass for keeping servers empty.
  state.counters["empty"] = fixed.rejected == 0 ? fixed.empty : 0;
}
BENCHMARK_CAPTURE(BM_Azure, bernoulli, kBernoulli, "")->Iterations(1);
BENCHMARK_CAPTURE(BM_Azure, batched, kBatched, "")->Iterations(1);
BENCHMARK_CAPTURE(BM_Azure, bernoulli_best_fit, kBernoulli, "least_available")->Iterations(1);
BENCHMARK_CAPTURE(BM_Azure, batched_best_fit, kBatched, "least_available")->Iterations(1);
BENCHMARK_CAPTURE(BM_Azure, bernoulli_lifetimes, kBernoulli, "lifetime_aware")->Iterations(1);
BENCHMARK_CAPTURE(BM_Azure, batched_lifetimes, kBatched, "lifetime_aware")->Iterations(1);

// What regular consolidation and exact lifetimes each add to the empty servers of `balanced`.
void BM_AzureGains(benchmark::State& state, Sample sample) {
  const std::vector<VmArrival> vms = ReadVms(sample.file);
  for (auto _ : state) {
    const Result plain = Fleet(sample.fixed_fleet).Run(vms, "");
    const auto gain = [&](const Result& other) {
      return other.rejected == 0 ? other.empty - plain.empty : 0;
    };
    state.counters["consolidated"] = gain(Fleet(sample.fixed_fleet, 10).Run(vms, ""));
    state.counters["lifetimes"] = gain(Fleet(sample.fixed_fleet).Run(vms, "lifetime_aware"));
  }
}
BENCHMARK_CAPTURE(BM_AzureGains, bernoulli_0, kBernoulli)->Iterations(1);
BENCHMARK_CAPTURE(BM_AzureGains, batched_0, kBatched)->Iterations(1);

Row GainRow(const Sample& sample, const std::string& counter) {
  return {.subject = absl::StrCat(
              "more empty servers, Azure ", sample.file,
              counter == "lifetimes" ? ", lifetime_aware" : ", 10 moves every 12 hours"),
          .benchmark = absl::StrCat("BM_AzureGains/", sample.file, "/iterations:1"),
          .counter = counter,
          .unit = "",
          .higher_is_better = true};
}

Row AzureRow(const char* subject, const char* run, const std::string& counter, double target) {
  return {.subject = subject,
          .benchmark = absl::StrCat("BM_Azure/", run, "/iterations:1"),
          .counter = counter,
          .unit = "",
          .reach = target,
          .higher_is_better = counter == "empty"};
}

Row ServersRow(const char* subject, const char* run, double target) {
  Row row = AzureRow(subject, run, "servers", target);
  row.peers = {
      {.name = "best fit", .benchmark = absl::StrCat("BM_Azure/", run, "_best_fit/iterations:1")}};
  return row;
}

const bool rows = Promise({
    ServersRow("servers for Azure bernoulli_0", "bernoulli", 1297),
    ServersRow("servers for Azure batched_0", "batched", 1715),
    AzureRow("empty servers of 1,460, Azure bernoulli_0", "bernoulli", "empty", 255),
    AzureRow("servers for Azure bernoulli_0, lifetime_aware", "bernoulli_lifetimes", "servers",
             1293),
    AzureRow("servers for Azure batched_0, lifetime_aware", "batched_lifetimes", "servers", 1723),
    AzureRow("empty servers of 1,460, Azure bernoulli_0, lifetime_aware", "bernoulli_lifetimes",
             "empty", 269),
    AzureRow("empty servers of 1,732, Azure batched_0, lifetime_aware", "batched_lifetimes",
             "empty", 532),
    GainRow(kBernoulli, "consolidated"),
    GainRow(kBernoulli, "lifetimes"),
    GainRow(kBatched, "consolidated"),
    GainRow(kBatched, "lifetimes"),
});

}  // namespace
}  // namespace blixard::bench
