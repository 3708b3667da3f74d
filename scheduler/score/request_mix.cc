#include "scheduler/score/request_mix.h"

#include <algorithm>

#include "scheduler/state/cell_locality.h"

namespace blixard::scheduler {
namespace {

Scarcity CountDevices(const Fleet& fleet) {
  Scarcity devices{};
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeParts& parts = fleet.parts(row);
    for (size_t i = 0; i < parts.device_count; ++i) ++devices[parts.devices[i].model];
  }
  return devices;
}

// Adds what a request that names models wants of each device of them.
void AddInsistence(const RequestMix::Asked& asked, const Scarcity& devices, Scarcity& insistence) {
  const auto is_wanted = [&](size_t model) {
    return (asked.demand.device_models >> model & 1) != 0;
  };
  float suitable = 0;
  for (size_t model = 0; model < devices.size(); ++model) {
    suitable += is_wanted(model) ? devices[model] : 0;
  }
  if (asked.demand.device_models == kAnyModel || suitable == 0) return;
  const float wanted = static_cast<float>(asked.times * asked.demand.devices) *
                       static_cast<float>(asked.demand.device_share);
  for (size_t model = 0; model < devices.size(); ++model) {
    if (is_wanted(model)) insistence[model] += wanted / suitable;
  }
}

std::array<int32_t, 3> FreeAfter(const Demand& demand, const NodeRoom& room) {
  return {room.free[0] - static_cast<int32_t>(demand.resources.vcpu_milli),
          room.free[1] - static_cast<int32_t>(demand.resources.memory_mib),
          room.free[2] - static_cast<int32_t>(demand.resources.disk_gib)};
}

// The bit of the cell with the fewest free vCPUs among the bits of `cells`.
uint32_t FullestCell(const NodeParts& parts, uint32_t cells) {
  uint32_t fullest = 0;
  int64_t least = INT64_MAX;
  for (size_t i = 0; i < parts.cell_count; ++i) {
    if ((cells >> i & 1) == 0 || parts.cells[i].free_vcpu_milli >= least) continue;
    least = parts.cells[i].free_vcpu_milli;
    fullest = uint32_t{1} << i;
  }
  return fullest;
}

}  // namespace

void RequestMix::Learn(std::vector<Asked>& asked) {
  std::sort(asked.begin(), asked.end(),
            [](const Asked& left, const Asked& right) { return left.times > right.times; });
  if (asked.size() > kMaxParts) asked.resize(kMaxParts);
  *this = {};
  float all = 0;
  for (const Asked& request : asked) all += static_cast<float>(request.times);
  for (const Asked& request : asked) Add(request.demand, static_cast<float>(request.times) / all);
}

void RequestMix::Add(const Demand& demand, float weight) {
  internal::MixLanes& lanes = lanes_[count_ / kLanes];
  const size_t lane = count_++ % kLanes;
  const auto [vcpu, memory, disk] = demand.resources;
  wants_gpus_ |= demand.devices > 0;
  wants_cells_ |= demand.cells > 0;
  lanes.cells[lane] = demand.cells;
  lanes.weight[lane] = weight;
  lanes.per_vcpu[lane] = 1 / static_cast<float>(vcpu);
  lanes.per_memory[lane] = 1 / static_cast<float>(memory);
  lanes.per_disk[lane] = disk > 0 ? 1 / static_cast<float>(disk) : 0;
  lanes.diskless[lane] = disk > 0 ? 0 : internal::kUnlimitedCopies;
  lanes.size[lane] = static_cast<float>(
      demand.devices > 0 ? uint32_t{demand.devices} * demand.device_share : vcpu);
  lanes.gpus[lane] = demand.devices;
  lanes.gpu_share[lane] = demand.device_share;
  lanes.gpu_models[0][lane] = static_cast<uint32_t>(demand.device_models);
  lanes.gpu_models[1][lane] = static_cast<uint32_t>(demand.device_models >> 32);
}

float RequestMix::Unusable(const std::array<int32_t, 3>& free, const NodeParts& parts) const {
  if (count_ == 0) return 0;
  const float usable =
      internal::ComputeUsable({lanes_.data(), (count_ + kLanes - 1) / kLanes}, free,
                              {parts.cells.data(), wants_cells_ ? parts.cell_count : size_t{0}},
                              wants_gpus_ ? &parts : nullptr);
  if (!wants_gpus_) return static_cast<float>(std::max(free[0], 0)) - usable;
  int32_t free_gpus = 0;
  for (size_t i = 0; i < parts.device_count; ++i) free_gpus += std::max(parts.devices[i].free, 0);
  return (static_cast<float>(free_gpus) - usable) / kWholeDevice;
}

float RequestMix::UnusableOf(const NodeRoom& room, const NodeParts& parts) const {
  return Unusable(room.free, parts);
}

float RequestMix::UnusableAfter(const Demand& demand, const NodeRoom& room,
                                const NodeParts& parts) const {
  if (demand.devices > 0 || (demand.cells > 0 && parts.cell_count > 0)) {
    return ChooseCells(demand, room, parts).unusable;
  }
  return Unusable(FreeAfter(demand, room), parts);
}

// Slides a window over the cells that fit, from the fullest to the emptiest. That tries every cell
// for a VM in one cell, and at most five of the 70 subsets for a VM in four of eight.
RequestMix::CellChoice RequestMix::ChooseCells(const Demand& demand, const NodeRoom& room,
                                               const NodeParts& parts) const {
  Holding holding = PickFittingParts(parts, demand);
  const auto evaluate = [&] {
    NodeParts after = parts;
    TakeParts(after, demand, holding);
    return CellChoice{.cells = holding.cells, .unusable = Unusable(FreeAfter(demand, room), after)};
  };
  CellChoice best = evaluate();
  uint32_t untried = wants_cells_ && !NeedsLocalParts(parts, demand)
                         ? CellsThatFit(parts, demand) & ~uint32_t{holding.cells}
                         : 0;
  while (untried != 0) {
    const uint32_t next = FullestCell(parts, untried);
    untried ^= next;
    holding.cells = static_cast<uint8_t>(holding.cells ^ FullestCell(parts, holding.cells) ^ next);
    if (const CellChoice choice = evaluate(); choice.unusable < best.unusable) best = choice;
  }
  return best;
}

Scarcity FindScarcity(const Fleet& fleet, const std::vector<RequestMix::Asked>& asked) {
  const Scarcity devices = CountDevices(fleet);
  Scarcity scarcity{};
  for (const RequestMix::Asked& request : asked) AddInsistence(request, devices, scarcity);
  const float most = *std::max_element(scarcity.begin(), scarcity.end());
  for (float& each : scarcity) each /= most > 0 ? most : 1;
  return scarcity;
}

}  // namespace blixard::scheduler
