// Preemption among 100,000 full nodes of three sizes. VMs have 1 to 32 vCPUs and 2, 4 or 8 GiB per
// vCPU, and half of them are preemptible, at four priorities. Preemptors have 4 to 64 vCPUs.
// The baseline is an exhaustive search of every node, which also gives the fewest victims.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "bench/cpu_time.h"
#include "bench/rows.h"
#include "benchmark/benchmark.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/operations/preemption.h"
#include "tests/scheduler/operations/test_cluster.h"

namespace blixard::bench {
namespace {

using scheduler::Amounts;
using scheduler::Preemptor;

constexpr size_t kNodes = 100'000;
constexpr size_t kDecisions = 200;

// Whether at most `count` of the VMs free enough.
bool CanFree(absl::Span<const Amounts> vms, size_t count, const Amounts& free,
             const Amounts& wanted) {
  if (free.Covers(wanted)) return true;
  for (size_t i = 0; i < vms.size() && count > 0; ++i) {
    if (CanFree(vms.subspan(i + 1), count - 1, free + vms[i], wanted)) return true;
  }
  return false;
}

class FullCluster {
 public:
  FullCluster() {
    for (uint32_t vcpus = 1; vcpus <= 64; vcpus *= 2) {
      for (const uint32_t gib : {2, 4, 8}) {
        flavors_.push_back(
            cluster_.Resolve({.vm = {.resources = {vcpus * 1000, vcpus * gib * 1024}}}));
      }
    }
    for (uint32_t row = 0; row < kNodes; ++row) {
      const uint32_t vcpus = std::array{48U, 64U, 96U}[row % 3];
      Fill(cluster_.ledger
               .AddNode(
                   {.name = absl::StrCat("n", row), .capacity = {vcpus * 1000, vcpus * 6 * 1024}})
               .value());
    }
    cluster_.engine.index.Sync();
  }

  Preemptor NextPreemptor() { return {flavors_[6 + random_.Below(15)], 1 + NextPriority()}; }

  // Commits the decision, and returns the number of victims.
  size_t Preempt(const Preemptor& vm) {
    scheduler::Transaction transaction(cluster_.engine.journal);
    const auto result =
        PlanPreemption(cluster_.engine, transaction, index_, {vm}, [](auto) { return UINT32_MAX; });
    for (const uint64_t victim : result.victims) index_.Remove(victim);
    transaction.Commit();
    if (result.ok()) Fill(result.holdings[0].node);
    return result.victims.size();
  }

  // Zero if the VM fits nowhere.
  size_t FewestVictims(const Preemptor& vm) const {
    const Amounts wanted = AmountsOf(vm.claim.demand);
    size_t fewest = SIZE_MAX;
    std::vector<Amounts> sizes;
    for (size_t row = 0; row < index_.rows() && fewest > 1; ++row) {
      sizes.clear();
      for (const scheduler::ResidentVm& victim : index_.vms(row)) {
        if (victim.priority < vm.priority) sizes.push_back(AmountsOf(victim.claim.demand));
      }
      const Amounts free = AvailableAmounts(cluster_.ledger.fleet(), row);
      if (!std::accumulate(sizes.begin(), sizes.end(), free).Covers(wanted)) continue;
      for (size_t count = 1; count < fewest; ++count) {
        if (CanFree(sizes, count, free, wanted)) fewest = count;
      }
    }
    return fewest == SIZE_MAX ? 0 : fewest;
  }

 private:
  int32_t NextPriority() { return static_cast<int32_t>(random_.Below(4)); }

  // Until not even the smallest flavor fits. Small flavors are more common.
  void Fill(scheduler::NodeId node) {
    const scheduler::Fleet& fleet = cluster_.ledger.fleet();
    while (fleet.HasRoom(node, flavors_[0].demand)) {
      const scheduler::Claim& claim = flavors_[std::min(random_.Below(18), random_.Below(18))];
      if (!fleet.HasRoom(node, claim.demand)) continue;
      const scheduler::Holding holding = cluster_.ledger.Enter(claim, node);
      if (random_.Below(2) == 0) index_.Add({++last_id_, claim, holding, NextPriority()});
    }
  }

  scheduler::TestCluster cluster_;
  scheduler::PreemptibleIndex index_;
  std::vector<scheduler::Claim> flavors_;
  memory::SplitMix random_{1};
  uint64_t last_id_ = 0;
};

void BM_Preempt(benchmark::State& state) {
  const bool is_baseline = state.range(0) == 1;
  FullCluster cluster;
  std::vector<double> times_ms;
  size_t victims = 0;
  while (state.KeepRunning()) {
    const Preemptor vm = cluster.NextPreemptor();
    times_ms.push_back(1e3 * CpuSecondsOf([&] {
                         victims += is_baseline ? cluster.FewestVictims(vm) : cluster.Preempt(vm);
                       }));
    if (is_baseline) cluster.Preempt(vm);  // so that both see the same states
  }
  std::ranges::sort(times_ms);
  state.counters["mean"] = std::accumulate(times_ms.begin(), times_ms.end(), 0.0) / kDecisions;
  state.counters["p95"] = times_ms[kDecisions * 95 / 100];
  state.counters["max"] = times_ms.back();
  state.counters["victims"] = static_cast<double>(victims);
}
BENCHMARK(BM_Preempt)->DenseRange(0, 1)->Iterations(kDecisions);

Row MakeRow(const std::string& counter, const std::string& unit) {
  return {.subject = "preemption among 100,000 nodes, " + counter,
          .benchmark = absl::StrCat("BM_Preempt/0/iterations:", kDecisions),
          .counter = counter,
          .unit = unit,
          .peers = {{"exhaustive search", absl::StrCat("BM_Preempt/1/iterations:", kDecisions)}}};
}

// The maximum is the first decision at a priority, which builds its bounds.
const bool rows = Promise(
    {MakeRow("mean", "ms"), MakeRow("p95", "ms"), MakeRow("max", "ms"), MakeRow("victims", "")});

}  // namespace

}  // namespace blixard::bench
