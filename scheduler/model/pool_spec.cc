#include "scheduler/model/pool_spec.h"

#include <cstddef>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "scheduler/model/names.h"
#include "scheduler/model/node_spec.h"

namespace blixard::scheduler {

absl::Status ValidatePool(const PoolSpec& pool) {
  absl::Status status = ValidateName({.field = "name", .value = pool.name});
  const auto refuse = [&](const auto&... parts) {
    status.Update(absl::InvalidArgumentError(absl::StrCat(parts...)));
  };
  if (pool.selector.size() > kMaxLabels) {
    refuse("selector: want at most ", kMaxLabels, " expressions, got ", pool.selector.size());
  }
  for (size_t i = 0; status.ok() && i < pool.selector.size(); ++i) {
    status = ValidateExpression(absl::StrCat("selector[", i, "]"), pool.selector[i]);
  }
  if (pool.capacity && *pool.capacity > kMaxPoolCapacity) {
    refuse("capacity: want at most ", kMaxPoolCapacity, ", got ", *pool.capacity);
  }
  if (pool.overcommit < kMinOvercommit || pool.overcommit > kMaxOvercommit) {
    refuse("overcommit: want ", kMinOvercommit, " to ", kMaxOvercommit, " thousandths, got ",
           pool.overcommit);
  }
  return status;
}

}  // namespace blixard::scheduler
