#include "rpc/server/memory_budget.h"

#include <malloc.h>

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

}  // namespace blixard::rpc
