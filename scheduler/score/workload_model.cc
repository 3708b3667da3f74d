#include "scheduler/score/workload_model.h"

#include <algorithm>
#include <cstddef>

#include "memory_optimization/split_mix.h"

namespace blixard::scheduler {
namespace {

// What all vCPUs of a node without GPUs are worth, in GPUs. Chosen on the traces of bench/quality.
constexpr float kValueOfAllVcpus = 0.045F;

}  // namespace

void WorkloadModel::Observe(const Demand& demand, const Fleet& fleet, Transaction& transaction) {
  const bool has_gpus = demand.devices > 0;
  const Size size = {.vcpu_milli = demand.resources.vcpu_milli,
                     .memory_mib = demand.resources.memory_mib,
                     .gpu_share = demand.device_share,
                     .gpus = demand.devices,
                     .cells = demand.cells,
                     .has_disk = demand.resources.disk_gib > 0,
                     .gpu_models = demand.device_models};
  Counter& counter = transaction.Save(FindCounter(size));
  if (counter.size != size) counter = {.size = size};
  ++counter.requests;
  counter.total_disk_gib += demand.resources.disk_gib;

  Progress& progress = transaction.Save(progress_[has_gpus]);
  if (++progress.requests < progress.next_update) return;
  progress.next_update = progress.requests + progress.requests / 2 + 1;
  Update(has_gpus, fleet, transaction);
}

float WorkloadModel::Fragmentation(const Demand& demand, const NodeRoom& room,
                                   const NodeParts& parts) const {
  const bool has_gpus = parts.device_count > 0;
  const RequestMix& mix = mixes_[has_gpus];
  const float increase = mix.UnusableAfter(demand, room, parts) - mix.UnusableOf(room, parts);
  return has_gpus ? increase : kValueOfAllVcpus * room.per_unit[0] * increase;
}

float WorkloadModel::LeastFragmentation(const ScoreInput& in, const NodeBounds& bounds) {
  if (in.gpus > 0) return -in.gpus;
  return kValueOfAllVcpus * std::max(in.wanted[0] * bounds.least(Least::kNegatedPerUnit), -1.0F);
}

WorkloadModel::Counter& WorkloadModel::FindCounter(const Size& size) {
  constexpr size_t kProbes = 16;
  const uint64_t amounts = uint64_t{size.vcpu_milli} << 32 | size.memory_mib;
  const uint64_t gpus = size.gpu_models << 16 ^ uint64_t { size.gpu_share } * size.gpus;
  const uint64_t hash = memory::SplitMix(memory::SplitMix(amounts).Next() ^ gpus).Next();
  Counter* rarest = &counters_[hash % counters_.size()];
  for (size_t i = 0; i < kProbes; ++i) {
    Counter& counter = counters_[(hash + i) % counters_.size()];
    if (counter.size == size || counter.requests == 0) return counter;
    if (counter.requests < rarest->requests) rarest = &counter;
  }
  return *rarest;
}

void WorkloadModel::Update(bool has_gpus, const Fleet& fleet, Transaction& transaction) {
  sizes_.clear();
  sizes_.reserve(counters_.size());
  bool names_models = false;
  for (const auto& [size, requests, total_disk_gib] : counters_) {
    if (requests == 0 || (size.gpus > 0) != has_gpus) continue;
    const auto disk_gib = static_cast<uint32_t>(total_disk_gib / requests);
    sizes_.push_back({.demand = {.resources = {size.vcpu_milli, size.memory_mib, disk_gib},
                                 .cells = size.cells,
                                 .devices = size.gpus,
                                 .device_share = size.gpu_share,
                                 .device_models = size.gpu_models},
                      .times = requests});
    names_models |= size.gpu_models != kAnyModel;
  }
  if (has_gpus && names_models) {
    const Scarcity by_model = FindScarcity(fleet, sizes_);
    ModelScarcity& folded = transaction.Save(scarcity_).emplace();
    for (size_t i = 0; i < folded.size(); ++i) {
      folded[i] = std::max(by_model[i], by_model[i + folded.size()]);
    }
  }
  transaction.Save(mixes_[has_gpus]).Learn(sizes_);
}

}  // namespace blixard::scheduler
