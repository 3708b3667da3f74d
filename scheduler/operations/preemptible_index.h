// The preemptible VMs by node, with bounds on how much capacity evicting some of them can free.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_PREEMPTIBLE_INDEX_H_
#define BLIXARD_SCHEDULER_OPERATIONS_PREEMPTIBLE_INDEX_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/types/span.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/state/change_log.h"

namespace blixard::scheduler {

// Copyable. Not thread-safe.
class PreemptibleIndex {
 public:
  // Replaces any VM with the same ID. Neither keeps nor reads `vm.claim.vm`.
  void Add(const ResidentVm& vm);
  // Does nothing if the ID is unknown.
  void Remove(uint64_t id);
  size_t size() const { return row_of_.size(); }

  // The rest is for the planner.

  // Summarizes the VMs up to one priority, in columns by row.
  class Bounds {
   public:
    // At least as much as any `victims` VMs of the row hold together. `victims` is positive.
    Amounts MostFreed(size_t row, size_t victims) const {
      return victims <= kLevels ? largest_[victims - 1][row] : Extrapolate(row, victims);
    }
    // False if no VM of the row is in one of the claim's groups.
    bool MayShareGroup(size_t row, const Claim& claim) const;

   private:
    friend class PreemptibleIndex;
    static constexpr size_t kLevels = 8;

    Amounts Extrapolate(size_t row, size_t victims) const;
    void Resize(size_t rows);
    void Update(size_t row, absl::Span<const ResidentVm> vms);

    int32_t max_priority_ = 0;
    uint64_t changes_seen_ = 0;
    std::array<std::vector<Amounts>, kLevels> largest_;  // [k]: the k + 1 largest, per dimension
    std::vector<Amounts> total_;
    std::vector<uint64_t> group_bits_;
  };

  // The bounds for a preemptor, or null if no VM has a lower priority. Valid until the next call.
  // The kMaxBounds most recently used are updated incrementally; any other costs O(VMs).
  static constexpr size_t kMaxBounds = 8;
  const Bounds* ComputeBounds(int32_t priority);

  size_t rows() const { return by_row_.size(); }
  absl::Span<const ResidentVm> vms(size_t row) const { return by_row_[row]; }

 private:
  std::vector<std::vector<ResidentVm>> by_row_;
  memory::FlatMap<uint64_t, uint32_t> row_of_;
  std::map<int32_t, size_t> count_by_priority_;
  ChangeLog log_;
  std::vector<Bounds> bounds_;  // most recently used first
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_PREEMPTIBLE_INDEX_H_
