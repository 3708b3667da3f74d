// A resource that several nodes share: storage, a network or floating licences.
#ifndef BLIXARD_SCHEDULER_MODEL_POOL_SPEC_H_
#define BLIXARD_SCHEDULER_MODEL_POOL_SPEC_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "scheduler/model/labels.h"

namespace blixard::scheduler {

struct PoolSpec {
  std::string name;
  std::vector<LabelExpression> selector{};  // the nodes that reach it; empty: all
  std::optional<uint64_t> capacity{};       // in GiB for storage; nullopt: unlimited
  uint32_t overcommit = 1000;               // thousandths
  // New VMs on its nodes get their disks from it, unless they name another pool or have local
  // disks. A node that several such pools select has the first by name.
  bool is_default_storage = false;

  friend bool operator==(const PoolSpec&, const PoolSpec&) = default;
};

inline constexpr size_t kMaxPools = 4096;
inline constexpr size_t kMaxPoolsOfAVm = 8;  // besides its storage pool
inline constexpr uint64_t kMaxPoolCapacity = uint64_t{1} << 44;

// kInvalidArgument naming field, expectation and value.
absl::Status ValidatePool(const PoolSpec& pool);

// The capacity after overcommit; nullopt if it is unlimited.
inline std::optional<uint64_t> AllocatableOf(const PoolSpec& pool) {
  return pool.capacity ? std::optional(*pool.capacity * pool.overcommit / 1000) : std::nullopt;
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_POOL_SPEC_H_
