#include "memory_optimization/pool_budget.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace blixard::memory {

PoolConfig PoolBudget::Configure(PoolConfig config) const {
  const size_t total = Total();
  CHECK_GE(total, 1u) << "pool budget \"" << pool << "\": no limits are declared";
  CHECK_LE(config.min_size, total) << "pool budget \"" << pool << "\": min_size";
  config.max_size = total;
  return config;
}

absl::Status internal::SettablePoolSize::Set(size_t objects) {
  if (objects == 0 || objects > kMaxObjects) {
    return absl::InvalidArgumentError(absl::StrCat(
        "size of pool \"", std::string(pool_), "\": want 1 to ", kMaxObjects, ", got ", objects));
  }
  size_t before = state_.load();
  while ((before & kIsFinal) == 0) {
    if (state_.compare_exchange_weak(before, objects)) return absl::OkStatus();
  }
  if (objects == this->objects()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("pool \"", std::string(pool_), "\" is already in use with size ",
                   this->objects(), "; set its size before the first use"));
}

absl::Status internal::SettablePoolSize::SetMinimum(size_t min_size) {
  if (min_size > objects()) {
    return absl::InvalidArgumentError(absl::StrCat("minimum size of pool \"", std::string(pool_),
                                                   "\": want 0 to ", objects(), ", got ",
                                                   min_size));
  }
  const size_t actual = Finalize(min_size).min_size;
  if (actual == min_size) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("pool \"", std::string(pool_), "\" is already in use with minimum size ", actual,
                   "; set its minimum before the first use"));
}

PoolConfig internal::SettablePoolSize::Finalize(size_t min_size) {
  size_t state = state_.load();
  while ((state & kIsFinal) == 0) {
    const size_t finalized = state | kIsFinal | std::min(min_size, state) << kMinimumShift;
    if (state_.compare_exchange_weak(state, finalized)) state = finalized;
  }
  return {.min_size = state >> kMinimumShift, .max_size = objects()};
}

}  // namespace blixard::memory
