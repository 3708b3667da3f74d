// The memory that the VMs of each node have booked and are known not to use.
//
// A node's bookings do not show that a busy VM has replaced an idle one since the last LoadSummary,
// or that a stopped VM has started. So this sums over the VMs that the node has now.
#ifndef BLIXARD_SCHEDULER_SEARCH_UNUSED_MEMORY_H_
#define BLIXARD_SCHEDULER_SEARCH_UNUSED_MEMORY_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "scheduler/model/types.h"
#include "scheduler/search/load_penalty.h"

namespace blixard::scheduler {

// Caches one sum per node, so the owner of the VMs must report their changes. Not thread-safe.
class UnusedMemory {
 public:
  struct Guest {
    uint64_t id = 0;  // as in the summary
    uint32_t booked_mib = 0;
    bool is_stopped = false;

    // An unmeasured guest uses all of its memory, and a measured one may use more.
    int64_t FindUsedMib(const LoadSummary& summary) const;
    int64_t FindUnusedMib(const LoadSummary& summary) const {
      return booked_mib - FindUsedMib(summary);
    }
  };
  using Visit = absl::FunctionRef<void(const Guest&)>;
  // Placement calls it, so it must not allocate in steady state.
  using ListGuests = std::function<void(NodeId, Visit)>;

  explicit UnusedMemory(ListGuests list = nullptr) : list_(std::move(list)) {}

  // In MiB; nullopt if the VMs cannot be listed. Lists them once per node and summary.
  std::optional<int64_t> Find(const std::shared_ptr<const LoadSummary>& summary, NodeId node);

  // While this is true, changes need not be reported.
  bool empty() const { return sums_.empty(); }
  // The guest has arrived, or has left if `sign` is -1.
  void Count(NodeId node, const Guest& guest, int32_t sign);
  // For any other change.
  void Invalidate(NodeId node);

 private:
  ListGuests list_;
  std::shared_ptr<const LoadSummary> summary_;
  std::vector<std::optional<int64_t>> sums_;  // by node ID
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_SEARCH_UNUSED_MEMORY_H_
