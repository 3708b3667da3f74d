// Lets a tenant's placements use its reserved capacity.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_RESERVATION_LOAN_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_RESERVATION_LOAN_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/planners/place.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Releases the tenant's reserved slots from the ledger, but not from the records.
void ReleaseSlots(PlannedState& state, absl::string_view tenant);

// A VM that matches a slot, in size, GPUs and selectors, goes to that slot's node and uses the slot
// up. Any other VM gets reserved capacity only if nothing else fits, and the slots shrink to what
// it leaves. Slots are lent within transactions, so a rollback returns them. O(the tenant's slots)
// per VM; for a tenant without any, it does not allocate.
class ReservationLoan {
 public:
  ReservationLoan(Editor& editor, absl::string_view tenant);

  // Prepares the placement of the VM at `position` of a batch, and may set its node. Reading the
  // same position again gets the same slot.
  void Lend(Transaction& transaction, size_t position, VmToPlace& vm);
  void LendAll(Transaction& transaction);
  void OnPlaced(Transaction& transaction, const VmSpec& vm, NodeId node);
  // Logs what has become of the slots. Call it once, after the transactions have ended.
  void Settle();

 private:
  struct Slot {
    uint64_t id = 0;
    size_t shape = 0;
  };

  uint32_t& mark(size_t slot) const { return editor_.controller_state().slot_marks[slot]; }
  const stored::Hold& hold(size_t slot) const { return editor_.table().hold(slots_[slot].id); }
  bool Matches(size_t slot, const VmSpec& vm) const;
  void Release(Transaction& transaction, size_t slot, uint32_t as);
  std::optional<stored::Hold> Shrink(stored::Hold slot) const;

  Editor& editor_;
  std::vector<Slot> slots_;
  std::vector<VmSpec> shapes_;  // one per reservation
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_RESERVATION_LOAN_H_
