#include "rpc/daemon/pool_trimmer.h"

#include <algorithm>
#include <string_view>

#include "memory_optimization/pool_registry.h"

namespace blixard::rpc {
namespace {

constexpr uint64_t kBurstRatio = 4;
// Occasional calls to an otherwise idle replica are no burst.
constexpr uint64_t kMinBurstAcquisitions = 1000;

uint64_t CountAcquisitions() {
  uint64_t acquired = 0;
  memory::PoolRegistry::Global().ForEach(
      [&](std::string_view /*name*/, const memory::PoolStats& pool) { acquired += pool.acquired; });
  return acquired;
}

}  // namespace

void PoolTrimmer::Tick() {
  const uint64_t acquired = CountAcquisitions();
  const uint64_t load = acquired - std::min(acquired, acquired_);  // a pool may have been destroyed
  acquired_ = acquired;
  recent_[ticks_++ % recent_.size()] = load;
  peak_ = std::max(peak_, load);
  if (peak_ < kMinBurstAcquisitions || kBurstRatio * std::ranges::max(recent_) >= peak_) return;
  memory::PoolRegistry::Global().TrimIdle();
  peak_ = 0;
}

}  // namespace blixard::rpc
