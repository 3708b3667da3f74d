#include "scheduler/score/request_mix.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <tuple>

namespace blixard::scheduler {
namespace {

// So that a quotient that is a whole number does not become the one below.
constexpr float kRounding = 1e-3F;
constexpr float kMostTimes = 1e6F;  // as whole numbers, exact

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

}  // namespace

void RequestMix::Learn(std::vector<Asked>& asked) {
  std::sort(asked.begin(), asked.end(),
            [](const Asked& left, const Asked& right) { return left.times > right.times; });
  if (asked.size() > kMaxParts) asked.resize(kMaxParts);
  const auto kind_of = [](const Asked& request) {
    return std::tuple(request.demand.device_models, request.demand.device_share);
  };
  std::sort(asked.begin(), asked.end(),
            [&](const Asked& left, const Asked& right) { return kind_of(left) < kind_of(right); });
  count_ = 0;
  parts_.clear();
  devices_.clear();
  kinds_.clear();
  float all = 0;
  for (const Asked& request : asked) all += static_cast<float>(request.times);
  for (const Asked& request : asked) Add(request, static_cast<float>(request.times) / all);
}

void RequestMix::Add(const Asked& request, float share) {
  const Demand& demand = request.demand;
  const size_t lane = count_++ % kLanes;
  if (lane == 0) parts_.emplace_back();
  Parts& parts = parts_.back();
  const float vcpu = static_cast<float>(demand.resources.vcpu_milli);
  parts.share[lane] = share;
  parts.per_vcpu[lane] = 1 / vcpu;
  parts.per_memory[lane] = 1 / static_cast<float>(demand.resources.memory_mib);
  if (demand.resources.disk_gib > 0) {
    parts.per_disk[lane] = 1 / static_cast<float>(demand.resources.disk_gib);
  } else {
    parts.without_disk[lane] = kMostTimes;
  }
  parts.size[lane] = vcpu;
  if (demand.devices == 0) return;
  parts.size[lane] = static_cast<float>(demand.devices * demand.device_share);
  devices_.push_back(demand.devices);
  if (kinds_.empty() || kinds_.back().models != demand.device_models ||
      kinds_.back().share != demand.device_share) {
    kinds_.push_back({.models = demand.device_models, .share = demand.device_share});
  }
  kinds_.back().end = count_;
}

RequestMix::Most RequestMix::FindMost(const NodeParts& parts) const {
  Most most{};
  size_t part = 0;
  for (const Kind& kind : kinds_) {
    int32_t usable = 0;
    uint8_t suitable = 0;
    for (size_t i = 0; i < parts.device_count; ++i) {
      const NodeParts::Device& device = parts.devices[i];
      const bool suits = device.free >= kind.share && (kind.models >> device.model & 1) != 0;
      usable += suits ? device.free : 0;
      suitable += suits;
    }
    for (; part < kind.end; ++part) {
      if (suitable < devices_[part]) continue;
      most[part / kLanes][part % kLanes] = static_cast<float>(usable);
    }
  }
  return most;
}

float RequestMix::UnusableOf(const NodeRoom& room, const NodeParts& parts) const {
  if (parts_.empty()) return 0;
  const float vcpu = static_cast<float>(std::max(room.free[0], 0));
  const float memory = static_cast<float>(std::max(room.free[1], 0));
  const float disk = static_cast<float>(std::max(room.free[2], 0));
  Most most;
  float free = vcpu;
  if (kinds_.empty()) {
    for (Lanes& lanes : most) lanes.fill(vcpu);
  } else {
    most = FindMost(parts);
    free = 0;
    for (size_t i = 0; i < parts.device_count; ++i) {
      free += static_cast<float>(std::max(parts.devices[i].free, 0));
    }
  }
  Lanes used{};
  for (size_t block = 0; block < parts_.size(); ++block) {
    const Parts& wanted = parts_[block];
    for (size_t i = 0; i < kLanes; ++i) {
      const float fits =
          std::min(std::min(vcpu * wanted.per_vcpu[i], memory * wanted.per_memory[i]),
                   disk * wanted.per_disk[i] + wanted.without_disk[i]);
      const float times =
          static_cast<float>(static_cast<int32_t>(std::min(fits + kRounding, kMostTimes)));
      used[i] += wanted.share[i] * std::min(times * wanted.size[i], most[block][i]);
    }
  }
  const float unusable = std::accumulate(used.begin(), used.end(), free, std::minus<>());
  return kinds_.empty() ? unusable : unusable / kWholeDevice;
}

float RequestMix::UnusableAfter(const Demand& demand, const NodeRoom& room,
                                const NodeParts& parts) const {
  NodeRoom room_after = room;
  room_after.free[0] -= static_cast<int32_t>(demand.resources.vcpu_milli);
  room_after.free[1] -= static_cast<int32_t>(demand.resources.memory_mib);
  room_after.free[2] -= static_cast<int32_t>(demand.resources.disk_gib);
  if (demand.devices == 0) return UnusableOf(room_after, parts);
  NodeParts parts_after = parts;
  TakeParts(parts_after, demand, PickParts(parts, demand));
  return UnusableOf(room_after, parts_after);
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
