#include "memory_optimization/text/string_pool_source.h"

#include <algorithm>

namespace blixard::memory::internal {

PoolStats StringPoolSource::Stats() const {
  const StringPoolStats table = table_->Stats();
  PoolStats stats;
  stats.exhausted = table.refused;
  (texts_ == TextsAre::kLive ? stats.live : stats.idle) = table.strings;
  (texts_ == TextsAre::kLive ? stats.live_bytes : stats.idle_bytes) = table.memory_bytes;
  if (released_ != nullptr) {
    stats.idle = std::min<uint64_t>(released_->waiting(), stats.live);
    stats.live -= stats.idle;
  }
  return stats;
}

}  // namespace blixard::memory::internal
