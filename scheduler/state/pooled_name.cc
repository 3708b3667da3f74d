#include "scheduler/state/pooled_name.h"

#include <utility>

#include "absl/status/statusor.h"

namespace blixard::scheduler {

PooledName::PooledName(absl::string_view text) {
  absl::StatusOr<memory::CountedString> pooled = Pool().Intern(text);
  if (pooled.ok()) {
    pooled_ = *std::move(pooled);
  } else {
    overflow_ = std::make_shared<const std::string>(text);
  }
}

memory::CountedStringPool& PooledName::Pool() {
  // Never destroyed, because static schedulers may hold names until the process exits.
  static auto& pool = *new memory::CountedStringPool({.name = "scheduler_names"});
  return pool;
}

}  // namespace blixard::scheduler
