// Lets a tenant's placements use its reserved capacity.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_RESERVATION_LOAN_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_RESERVATION_LOAN_H_

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor.h"

namespace blixard::scheduler::lifecycle {

// Releases the tenant's reserved slots from the ledger, but not from the records. Returns their
// IDs.
std::vector<uint64_t> ReleaseSlots(PlannedState& state, absl::string_view tenant);

// While it lives, the tenant's slots are free capacity. Afterwards each new VM uses up one slot of
// its own size, if there is one. The other slots shrink to what is left on their nodes.
// O(the tenant's slots).
class ReservationLoan {
 public:
  ReservationLoan(Editor& editor, absl::string_view tenant)
      : editor_(editor), slots_(ReleaseSlots(editor.state(), tenant)) {}
  ReservationLoan(const ReservationLoan&) = delete;
  ReservationLoan& operator=(const ReservationLoan&) = delete;
  ~ReservationLoan();

  void OnPlaced(const VmPlacement& vm);

 private:
  std::optional<stored::Hold> Shrink(stored::Hold slot) const;

  Editor& editor_;
  std::vector<uint64_t> slots_;
  std::set<NodeId> changed_nodes_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_RESERVATION_LOAN_H_
