// An interned label key, label value, tenant, GPU model or resource name.
#ifndef BLIXARD_SCHEDULER_STATE_POOLED_NAME_H_
#define BLIXARD_SCHEDULER_STATE_POOLED_NAME_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "memory_optimization/counted_string_pool.h"

namespace blixard::scheduler {

// A counted reference into the scheduler's process-wide string pool, which frees a string with its
// last reference. Only the text is exposed, so pool IDs cannot reach the log, a digest or an
// ordering. Copies share the text: a view stays valid for as long as any copy lives.
class PooledName {
 public:
  PooledName() = default;
  explicit PooledName(absl::string_view text);

  absl::string_view view() const { return overflow_ ? *overflow_ : pooled_.view(); }

  static memory::CountedStringPool& Pool();

  // For monitoring only: how many constructions in this process found their text in the pool.
  struct Lookups {
    uint64_t hits = 0;
    uint64_t misses = 0;
  };
  static Lookups lookups();

 private:
  memory::CountedString pooled_;
  // Used when the pool is full, because a local limit must not change a replicated outcome.
  std::shared_ptr<const std::string> overflow_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_POOLED_NAME_H_
