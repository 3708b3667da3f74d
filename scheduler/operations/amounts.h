// Resource vectors for the planners' quick capacity bounds. The filters make the final decision.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_AMOUNTS_H_
#define BLIXARD_SCHEDULER_OPERATIONS_AMOUNTS_H_

#include <algorithm>
#include <array>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include "scheduler/model/demand.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// vCPU, memory and disk in the units of Resources, and thousandths of GPUs.
struct Amounts {
  static constexpr size_t kSize = 4;
  std::array<int32_t, kSize> of{};

  // An overfull disk does not reject a VM that needs none.
  bool Covers(const Amounts& wanted) const {
    const auto lacks = std::bit_cast<std::array<uint64_t, 2>>((vector() < wanted.vector()) &
                                                              (wanted.vector() != 0));
    return (lacks[0] | lacks[1]) == 0;
  }

  // The VMs of one node use at most kMaxAmount, so sums within a node do not overflow.
  friend Amounts operator+(const Amounts& left, const Amounts& right) {
    return std::bit_cast<Amounts>(left.vector() + right.vector());
  }
  friend Amounts operator-(const Amounts& left, const Amounts& right) {
    return std::bit_cast<Amounts>(left.vector() - right.vector());
  }
  friend Amounts Max(Amounts left, const Amounts& right) {
    for (size_t i = 0; i < kSize; ++i) left.of[i] = std::max(left.of[i], right.of[i]);
    return left;
  }
  friend Amounts Min(Amounts left, const Amounts& right) {
    for (size_t i = 0; i < kSize; ++i) left.of[i] = std::min(left.of[i], right.of[i]);
    return left;
  }
  friend auto operator<=>(const Amounts&, const Amounts&) = default;

 private:
  // Searches spend most of their time on these operations, which g++ does not vectorize by itself.
  using Vector = int32_t __attribute__((vector_size(sizeof(of))));
  Vector vector() const { return std::bit_cast<Vector>(of); }
};

inline Amounts AmountsOf(const Demand& demand) {
  return {{static_cast<int32_t>(demand.resources.vcpu_milli),
           static_cast<int32_t>(demand.resources.memory_mib),
           static_cast<int32_t>(demand.resources.disk_gib), demand.devices * demand.device_share}};
}

// Orders VMs by how hard they are to place.
inline auto SizeRank(const Amounts& size) {
  return std::tuple(size.of[3], int64_t{size.of[0]} * size.of[1], size);
}

// Drains and recoveries take the VM with the highest urgency first: by priority, and then the
// largest, while the most destinations are left.
using Urgency = std::tuple<int32_t, decltype(SizeRank({}))>;
inline Urgency UrgencyOf(int32_t priority, const Demand& demand) {
  return {priority, SizeRank(AmountsOf(demand))};
}

inline Amounts AvailableAmounts(const Fleet& fleet, size_t row) {
  const NodeRoom& room = fleet.room(row);
  const NodeParts& parts = fleet.parts(row);
  int32_t gpus = 0;
  for (size_t i = 0; i < parts.device_count; ++i) gpus += std::max(parts.devices[i].free, 0);
  return {{room.free[0], room.free[1], room.free[2], gpus}};
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_AMOUNTS_H_
