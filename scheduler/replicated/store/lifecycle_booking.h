// Keeps a ledger in step with the lifecycle records. The applied and the planned state share this.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_BOOKING_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_BOOKING_H_

#include <cstdint>

#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/spec_cache.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {

inline Holding HoldingOf(const stored::Hold& hold) {
  return {.node = NodeId{hold.node()},
          .devices = static_cast<uint16_t>(hold.gpus()),
          .cells = static_cast<uint8_t>(hold.cells())};
}

// Checks no placement rule. Returns false, with nothing changed, if the node cannot carry the hold.
bool BookHold(const stored::Hold& hold, SpecCache& specs, Transaction& transaction);
void ReleaseHold(const stored::Hold& hold, SpecCache& specs, Transaction& transaction);

// The last node of the disks' VM; kNoNode if it has been removed, whichever node has its ID now.
NodeId FindLastNode(const Fleet& fleet, const stored::Disks& disks);
// As Transaction::BookDisk.
bool BookDisks(const stored::Disks& disks, int32_t sign, Transaction& transaction);

// Applies the replacement of `before` by `after` to the journal's ledger; either may be null.
// Returns false, with nothing changed, if `after` does not match the fleet.
bool BookRecord(const stored::Record* before, const stored::Record* after, SpecCache& specs,
                Journal& journal);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_LIFECYCLE_BOOKING_H_
