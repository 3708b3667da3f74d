#include "scheduler/operations/node_loads.h"

#include <algorithm>
#include <cstring>
#include <functional>
#include <numeric>
#include <optional>
#include <utility>

#include "absl/container/inlined_vector.h"

namespace blixard::scheduler {
namespace {

using Series = LoadHistory::Series;

// The near future is likely to resemble both the present and the same time of the day before, which
// the oldest samples have. The rest of the day counts too, since a VM should stay for long.
constexpr size_t kHalfHour = 6;
constexpr Series kWeights = [] {
  Series weights{};
  weights.fill(0.6F / weights.size());
  for (size_t i = 0; i < kHalfHour; ++i) weights[i] += 0.1F / kHalfHour;
  for (size_t i = 1; i <= 2 * kHalfHour; ++i) weights[weights.size() - i] += 0.05F / kHalfHour;
  weights[weights.size() - 3] += 0.03F;
  weights[weights.size() - 2] += 0.03F;
  weights[weights.size() - 1] += 0.14F;
  return weights;
}();

constexpr float kScoreScale = 1000;
// Full memory then scores like full CPU at the default threshold.
constexpr float kMemoryWeight = 2.25F;

// A change of level tends to last in part.
float ComputeTrend(const Series& series, float mean) {
  return (std::reduce(series.end() - kHalfHour, series.end()) / kHalfHour - mean) / 2;
}

// Scoring takes most of a search's time. Explicit vectors also fix the order of the additions.
using Quad = float __attribute__((vector_size(16)));

Quad QuadAt(const Series& series, size_t first) {
  Quad quad;
  std::memcpy(&quad, &series[first], sizeof(quad));
  return quad;
}

Quad SquareIfPositive(Quad values) { return (values > 0 ? values : Quad{}) * values; }

float ComputeBusyLevel(const Series& series) {
  constexpr float kShareAbove = 0.05F;
  constexpr auto kMaxSamplesAbove =
      static_cast<size_t>(kShareAbove / std::ranges::min(kWeights)) + 1;
  // The least of the maxima of that many disjoint subsets is a lower bound, so only the samples
  // above it need sorting.
  std::array<float, 32> maxima;
  static_assert(maxima.size() >= kMaxSamplesAbove && LoadHistory::kIntervals % maxima.size() == 0);
  std::copy_n(series.begin(), maxima.size(), maxima.begin());
  for (size_t first = maxima.size(); first < series.size(); first += maxima.size()) {
    for (size_t i = 0; i < maxima.size(); ++i) maxima[i] = std::max(maxima[i], series[first + i]);
  }
  const auto [bound, peak] = std::ranges::minmax(maxima);
  if (bound == peak) return peak;
  absl::InlinedVector<std::pair<float, float>, LoadHistory::kIntervals> samples;
  for (size_t i = 0; i < series.size(); ++i) {
    if (series[i] > bound) samples.emplace_back(series[i], kWeights[i]);
  }
  const size_t sorted = std::min(samples.size(), kMaxSamplesAbove);
  std::ranges::partial_sort(samples, samples.begin() + sorted, std::greater());
  float above = 0;
  for (size_t i = 0; i < sorted; ++i) {
    above += samples[i].second;
    if (above >= kShareAbove || i + 1 == kMaxSamplesAbove) return samples[i].first;
  }
  return bound;
}

}  // namespace

Load Load::Of(const ResidentVm& vm, uint32_t now) {
  if (vm.is_stopped) return {};
  const Resources& size = vm.claim.demand.resources;
  const std::optional<LoadSample> latest =
      vm.load != nullptr ? vm.load->FindLatest(now) : std::nullopt;
  if (vm.load == nullptr || !latest) return Unknown(size);
  // Huge pages are not part of the node's ordinary memory.
  const bool counts_memory = latest->memory_mib && vm.claim.demand.huge_memory_mib == 0;
  const Series cores = vm.load->Replay(now);
  const float mean = std::reduce(cores.begin(), cores.end()) / LoadHistory::kIntervals;
  return {.cores = cores,
          .mean_cores = mean,
          .trend = ComputeTrend(cores, mean),
          .memory_mib = static_cast<float>(counts_memory ? latest->memory_mib.value_or(0) : 0),
          .unknown_memory_mib = static_cast<float>(counts_memory ? 0 : size.memory_mib),
          .booked_memory_mib = static_cast<float>(size.memory_mib)};
}

Load Load::Unknown(const Resources& size) {
  return {.unknown_cores = static_cast<float>(size.vcpu_milli) / 1000,
          .unknown_memory_mib = static_cast<float>(size.memory_mib),
          .booked_memory_mib = static_cast<float>(size.memory_mib)};
}

void Load::Add(const Load& other, float sign) {
  for (size_t i = 0; i < cores.size(); i += 4) {
    const Quad sum = QuadAt(cores, i) + sign * QuadAt(other.cores, i);
    std::memcpy(&cores[i], &sum, sizeof(sum));
  }
  mean_cores += sign * other.mean_cores;
  booked_memory_mib += sign * other.booked_memory_mib;
  trend += sign * other.trend;
  memory_mib += sign * other.memory_mib;
  unknown_cores += sign * other.unknown_cores;
  unknown_memory_mib += sign * other.unknown_memory_mib;
}

NodeLoad::NodeLoad(const Fleet& fleet, size_t row, const LoadOptions& options)
    : cores_(static_cast<float>(std::max(fleet.physical(row, 0), 1U)) / 1000),
      memory_mib_(static_cast<float>(std::max(fleet.physical(row, 1), 1U))),
      threshold_(static_cast<float>(options.threshold_percent) / 100),
      overcommits_memory_(fleet.physical_limit(row, 1) != kMaxAmount) {}

NodeLoad::Score NodeLoad::ComputeScore(const Load& other, float sign,
                                       const Constants& added) const {
  const float limit = threshold_ * cores_ - added.cores;
  const float trend = load_.trend + sign * other.trend;
  Quad weighted{};
  Quad shifted{};
  for (size_t i = 0; i < kWeights.size(); i += 4) {
    const Quad excess = QuadAt(load_.cores, i) + sign * QuadAt(other.cores, i) - limit;
    weighted += QuadAt(kWeights, i) * SquareIfPositive(excess);
    shifted += SquareIfPositive(excess + trend);
  }
  const Quad sums = weighted + shifted / float{LoadHistory::kIntervals};
  Score score = {.cpu = kScoreScale * (sums[0] + sums[1] + sums[2] + sums[3]) / 2 / cores_};
  const float used = load_.memory_mib + sign * other.memory_mib + added.memory_mib;
  const float booked = load_.booked_memory_mib + sign * other.booked_memory_mib;
  // Without overcommit, a node is overbooked by adopted VMs or by a change of its size or ratio.
  const bool can_run_out =
      overcommits_memory_ ? std::max(used, booked) >= memory_mib_ : booked > memory_mib_;
  if (!can_run_out) return score;
  const float excess = std::max(used / memory_mib_ - kMemoryThreshold, 0.0F);
  score.memory = kScoreScale * cores_ * kMemoryWeight * excess * excess;
  score.shortage_mib = std::max(used - memory_mib_, 0.0F);
  return score;
}

NodeLoad::Score NodeLoad::ComputeLeastScore() const { return ComputeScore(load_, 0, {}); }

NodeLoad::Score NodeLoad::ComputeLeastScoreWithout(const Load& leaving) const {
  return ComputeScore(leaving, -1, {});
}

NodeLoad::Score NodeLoad::ComputeHighestScore() const {
  return ComputeScore(load_, 0,
                      {.cores = load_.unknown_cores, .memory_mib = load_.unknown_memory_mib});
}

NodeLoad::Score NodeLoad::ComputeHighestScoreWith(const Load& arriving) const {
  return ComputeScore(arriving, 1,
                      {.cores = load_.unknown_cores + arriving.unknown_cores,
                       .memory_mib = load_.unknown_memory_mib + arriving.unknown_memory_mib});
}

bool NodeLoad::IsRunningOutOfMemory() const {
  constexpr float kSevereMemory = 0.95F;  // balancing stops a little above the threshold
  return memory() > kSevereMemory && ComputeLeastScore().memory > 0;
}

float NodeLoad::ComputeBurstVariance() const {
  float sum = 0;
  for (size_t i = kHalfHour; i < load_.cores.size(); ++i) {
    const float change = load_.cores[i] - load_.cores[i - kHalfHour];
    sum += change * change;
  }
  return sum / (2 * (LoadHistory::kIntervals - kHalfHour));
}

float NodeLoad::ComputeLowestCpu(size_t latest_intervals) const {
  return std::ranges::min(absl::MakeConstSpan(load_.cores).last(latest_intervals)) / cores_;
}

float NodeLoad::ComputePeakCpu() const {
  return std::max(std::ranges::max(load_.cores), 0.0F) / cores_;
}

std::vector<NodeLoad> SumNodeLoads(const Fleet& fleet, absl::Span<const ResidentVm> vms,
                                   const LoadOptions& options, VisitLoad visit) {
  std::vector<NodeLoad> nodes;
  nodes.reserve(fleet.rows());
  for (size_t row = 0; row < fleet.rows(); ++row) nodes.emplace_back(fleet, row, options);
  std::vector<Resources> listed(fleet.rows());
  for (const ResidentVm& vm : vms) {
    const size_t row = Fleet::RowOf(vm.holding.node);
    const Load load = Load::Of(vm, options.now);
    visit(vm, load);
    nodes[row].load().Add(load);
    listed[row] = listed[row] + vm.claim.demand.resources;
  }
  for (size_t row = 0; row < fleet.rows(); ++row) {
    if (!fleet.room(row).is_node()) continue;
    const Resources booked = fleet.view(Fleet::IdOfRow(row)).used;
    nodes[row].load().Add(Load::Unknown(
        {booked.vcpu_milli - listed[row].vcpu_milli, booked.memory_mib - listed[row].memory_mib}));
  }
  return nodes;
}

std::vector<Overload> FindOverloads(absl::Span<const NodeLoad> nodes) {
  constexpr size_t kLastingIntervals = 3;
  constexpr float kAllCores = 1.01F;  // histories are rounded
  std::vector<Overload> overloads;
  for (size_t row = 0; row < nodes.size(); ++row) {
    const NodeLoad& node = nodes[row];
    const bool is_of_memory = node.ComputeLeastScore().memory > 0;
    if (!is_of_memory && node.ComputeLowestCpu(1) <= node.threshold()) continue;
    const float lasting = node.ComputeLowestCpu(kLastingIntervals);
    overloads.push_back({.node = Fleet::IdOfRow(row),
                         .is_of_memory = is_of_memory,
                         .is_lasting = is_of_memory || lasting > node.threshold(),
                         .is_severe = node.IsRunningOutOfMemory() || lasting > kAllCores});
  }
  return overloads;
}

std::shared_ptr<LoadSummary> SummarizeLoad(const Fleet& fleet, absl::Span<const ResidentVm> vms,
                                           const LoadOptions& options) {
  const auto summary = std::make_shared<LoadSummary>();
  summary->threshold = static_cast<float>(options.threshold_percent) / 100;
  const auto is_measured = [&](const ResidentVm& vm) {
    return !vm.is_stopped && vm.load != nullptr && vm.load->FindLatest(options.now);
  };
  summary->has_samples = std::ranges::any_of(vms, is_measured);
  if (!summary->has_samples) return summary;
  std::vector<int32_t> listed_mib(fleet.rows());
  const auto add_vm = [&](const ResidentVm& vm, const Load& load) {
    listed_mib[Fleet::RowOf(vm.holding.node)] +=
        static_cast<int32_t>(vm.claim.demand.resources.memory_mib);
    if (!is_measured(vm)) return;
    summary->vms.push_back(
        {.id = vm.id,
         .load = {static_cast<uint32_t>(1000 * ComputeBusyLevel(load.cores)) + 1,
                  std::max(static_cast<uint32_t>(load.memory_mib + load.unknown_memory_mib), 1U)}});
  };
  const std::vector<NodeLoad> nodes = SumNodeLoads(fleet, vms, options, add_vm);
  summary->vms.shrink_to_fit();
  std::ranges::sort(summary->vms, {}, &LoadSummary::Vm::id);
  summary->nodes.resize(nodes.size());
  for (size_t row = 0; row < nodes.size(); ++row) {
    const NodeRoom& room = fleet.room(row);
    if (!room.is_node()) continue;
    const Load& load = nodes[row].load();
    // Held memory is left to count as booked since. Otherwise it would outlast its hold, and keep
    // out the very VM that it was held for.
    const int32_t held_mib = room.promised[1] - room.free[1] - listed_mib[row];
    summary->nodes[row] = {
        .registration = room.registration,
        .busy = {1000 * (ComputeBusyLevel(load.cores) + load.unknown_cores),
                 load.memory_mib + load.unknown_memory_mib - static_cast<float>(held_mib)},
        .booked = {room.promised[0] - room.free[0], listed_mib[row]},
        .has_memory_samples = load.memory_mib > 0};
    summary->expects_memory_samples |= load.memory_mib > 0;
  }
  return summary;
}

}  // namespace blixard::scheduler
