// What a drain may do with a running VM.
#ifndef BLIXARD_SCHEDULER_MODEL_EVICTION_H_
#define BLIXARD_SCHEDULER_MODEL_EVICTION_H_

#include <cstdint>

namespace blixard::scheduler {

enum class EvictionStrategy : uint8_t {
  kMigrate = 0,  // live
  kRestart = 1,  // stop it, and start it on another node
  kStop = 2,     // stop it, and leave it on its node until the maintenance ends
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_EVICTION_H_
