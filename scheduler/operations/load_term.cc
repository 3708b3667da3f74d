#include "scheduler/operations/load_term.h"

#include <algorithm>

#include "scheduler/operations/rule_excess.h"
#include "scheduler/operations/work_costs.h"

namespace blixard::scheduler {
namespace {

// A move has a fixed share of the minimum gain as its price, and the rest for this much memory.
constexpr float kFixedPrice = 0.75F;
constexpr float kReferenceMemoryMib = 16 * 1024;
// Of one violation of a preferred rule. By default, that is the price of a VM with 272 GiB.
constexpr float kRuleWorth = 60;
// Far below any price. Among targets that stay below the thresholds, the least loaded wins.
constexpr float kMeanLoadWeight = 0.01F;
constexpr size_t kMaxDecoded = 1024;

// Where demand comes in bursts, a small gain mostly reflects which of them happened to coincide on
// the day before. So the price grows with their variance on the average busy node.
float ComputeBurstFactor(absl::Span<const NodeLoad> nodes) {
  constexpr float kUsualVariance = 3;  // in cores squared
  constexpr float kMaxFactor = 4;
  float sum = 0;
  float cores = 0;
  for (const NodeLoad& node : nodes) {
    sum += node.load().mean_cores * node.ComputeBurstVariance();
    cores += node.load().mean_cores;
  }
  return cores > 0 ? std::clamp(sum / cores / kUsualVariance, 1.0F, kMaxFactor) : 1;
}

}  // namespace

LoadTerm::LoadTerm(const Ledger& ledger, absl::Span<const ResidentVm> vms,
                   const LoadOptions& options, uint64_t& work)
    : ledger_(ledger),
      vms_(vms),
      options_(options),
      work_(work),
      nodes_(SumNodeLoads(ledger.fleet(), vms, options)),
      burst_factor_(ComputeBurstFactor(nodes_)),
      decoded_(std::min(vms.size(), kMaxDecoded)) {
  for (const NodeLoad& node : nodes_) highest_.push_back(node.ComputeHighestScore());
}

bool LoadTerm::HasHistory(uint32_t vm) const {
  const ResidentVm& resident = vms_[vm];
  return resident.is_stopped ||
         (resident.load != nullptr && resident.load->IsSufficient(options_.now));
}

float LoadTerm::Price(Vms vms) const {
  float price = 0;
  for (const uint32_t vm : vms) {
    const Demand& demand = vms_[vm].claim.demand;
    const auto memory =
        static_cast<float>(std::max(demand.resources.memory_mib, demand.huge_memory_mib));
    const bool is_raised =
        burst_factor_ > 1 && highest_[source(vm)].memory == 0 && ComputeMostRuleGain(vm) == 0;
    price += (is_raised ? burst_factor_ : 1) *
             (kFixedPrice + (1 - kFixedPrice) * memory / kReferenceMemoryMib);
  }
  return price * static_cast<float>(options_.min_gain);
}

float LoadTerm::least_price() const { return kFixedPrice * static_cast<float>(options_.min_gain); }

NodeLoad::Score LoadTerm::ComputeRelief(Vms leaving) {
  Load load;
  for (const uint32_t vm : leaving) {
    if (const Decoded& decoded = Decode(vm); decoded.has_history) load.Add(decoded.load);
  }
  work_ += 2 * kLoadScoreWork;
  const NodeLoad& node = nodes_[source(leaving[0])];
  const NodeLoad::Score before = node.ComputeLeastScore();
  const NodeLoad::Score after = node.ComputeLeastScoreWithout(load);
  return {.cpu = before.cpu - after.cpu,
          .memory = before.memory - after.memory,
          .shortage_mib = before.shortage_mib - after.shortage_mib};
}

float LoadTerm::ComputeMostRuleGain(uint32_t vm) const {
  return kRuleWorth * static_cast<float>(CountRestorable(ledger_, vms_[vm]));
}

LoadTerm::Arrival LoadTerm::Describe(Vms vms) {
  Arrival arrival = {.alone = vms.size() == 1 ? &vms_[vms[0]] : nullptr};
  for (const uint32_t vm : vms) {
    const Decoded& decoded = Decode(vm);
    arrival.load.Add(decoded.has_history ? decoded.load
                                         : Load::Unknown(vms_[vm].claim.demand.resources));
  }
  return arrival;
}

float LoadTerm::ComputeCost(const Arrival& arrival, size_t row, float limit) {
  float cost = ComputeBaseCost(arrival, row);
  if (cost >= limit || !HasMemory(arrival, row)) return kAnyCost;
  work_ += kLoadScoreWork;
  cost += nodes_[row].ComputeHighestScoreWith(arrival.load).total() - highest_[row].total();
  return cost < limit ? cost : kAnyCost;
}

float LoadTerm::ComputeCostAfter(const Arrival& arrival, size_t row, Vms leaving) {
  NodeLoad node = nodes_[row];
  for (const uint32_t vm : leaving) node.load().Add(Decode(vm).load, -1);
  if (node.spare_memory_mib() < arrival.memory_mib()) return kAnyCost;
  work_ += kLoadScoreWork;
  return ComputeBaseCost(arrival, row) + node.ComputeHighestScoreWith(arrival.load).total() -
         highest_[row].total();
}

float LoadTerm::ComputeCpuCost(const Arrival& arrival, size_t row) {
  work_ += kLoadScoreWork;
  return ComputeBaseCost(arrival, row) + nodes_[row].ComputeHighestScoreWith(arrival.load).cpu -
         highest_[row].cpu;
}

bool LoadTerm::HasMemory(const Arrival& arrival, size_t row) const {
  return arrival.memory_mib() <= std::max(nodes_[row].spare_memory_mib(), 0.0F);
}

void LoadTerm::Leave(uint32_t vm, float sign) { Change(source(vm), Decode(vm).load, -sign); }

void LoadTerm::Arrive(uint32_t vm, size_t row, float sign) {
  Change(row, Describe({vm}).load, sign);
}

void LoadTerm::Lift(uint32_t vm, float sign) {
  const Load& load = Decode(vm).load;
  Change(source(vm), {.cores = load.cores, .mean_cores = load.mean_cores, .trend = load.trend},
         -sign);
}

const LoadTerm::Decoded& LoadTerm::Decode(uint32_t vm) {
  Decoded& decoded = decoded_[vm % decoded_.size()];
  work_ += decoded.vm == vm ? kLoadScoreWork : kReplayWork;
  if (decoded.vm != vm)
    decoded = {.vm = vm, .has_history = HasHistory(vm), .load = Load::Of(vms_[vm], options_.now)};
  return decoded;
}

float LoadTerm::ComputeBaseCost(const Arrival& arrival, size_t row) {
  const NodeLoad& node = nodes_[row];
  const float cost =
      kMeanLoadWeight * std::max(node.mean_cpu(), node.overcommits_memory() ? node.memory() : 0);
  if (arrival.alone == nullptr || arrival.alone->claim.group_count == 0) return cost;
  work_ += kMemberWork;
  return cost - kRuleWorth * static_cast<float>(CountRestored(ledger_, *arrival.alone, row));
}

void LoadTerm::Change(size_t row, const Load& load, float sign) {
  work_ += kLoadScoreWork;
  nodes_[row].load().Add(load, sign);
  highest_[row] = nodes_[row].ComputeHighestScore();
}

}  // namespace blixard::scheduler
