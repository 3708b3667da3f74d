#include "rpc/server/memory_budget.h"

#include <malloc.h>

#include <algorithm>
#include <utility>

namespace blixard::rpc {

// Null unless the program links mimalloc, as blixardd does.
extern "C" [[gnu::weak]] void mi_collect(bool force);

void HeapTrimmer::Tick(const MemoryBudget& budget) {
  const size_t charges = budget.burst_charges;
  const bool is_quiet = std::exchange(seen_charges_, charges) == charges &&
                        budget.used_bytes <= MemoryBudget::kBurstBytes;
  if (!is_quiet || std::exchange(trimmed_charges_, charges) == charges) return;
  if (mi_collect != nullptr) {
    mi_collect(/*force=*/true);
  } else {
    malloc_trim(0);
  }
}

void MemoryAccount::Recharge(size_t& charged_bytes, size_t bytes) {
  const size_t change = bytes - std::exchange(charged_bytes, bytes);  // wraps for a refund
  if (change == 0) return;
  const size_t before = used_bytes_.fetch_add(change, std::memory_order_relaxed);
  const auto shared = static_cast<int64_t>(std::max(before + change, kConnectionAllowanceBytes) -
                                           std::max(before, kConnectionAllowanceBytes));
  if (shared == 0) return;
  const int64_t used = budget_.used_bytes += shared;
  if (shared > 0 && used > MemoryBudget::kBurstBytes) ++budget_.burst_charges;
}

bool MemoryAccount::ServerExceeds(size_t limit_bytes, size_t more_bytes) const {
  return used_bytes_ + more_bytes > kConnectionAllowanceBytes &&
         budget_.used_bytes + static_cast<int64_t>(more_bytes) > static_cast<int64_t>(limit_bytes);
}

bool MemoryAccount::IsOverLimit(size_t more_bytes) const {
  const MemoryLimits& limits = budget_.limits;
  const bool is_guaranteed = used_bytes_ + more_bytes <= limits.guaranteed_bytes;
  return IsOverConnectionLimit(more_bytes) ||
         ServerExceeds(is_guaranteed ? 2 * limits.server_bytes : limits.server_bytes, more_bytes);
}

bool MemoryAccount::IsOverHardLimit() const {
  return used_bytes_ > 2 * budget_.limits.connection_bytes ||
         ServerExceeds(2 * budget_.limits.server_bytes, 0);
}

}  // namespace blixard::rpc
