// The handle that Scheduler gives out for each VM, also in its plans.
#ifndef BLIXARD_SCHEDULER_STATE_PLACED_VM_H_
#define BLIXARD_SCHEDULER_STATE_PLACED_VM_H_

#include <array>
#include <cstdint>

#include "scheduler/model/demand.h"
#include "scheduler/model/types.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/spec_table.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {

// The handle of a placed VM, 64 bytes. It names the VM until that is removed, and is stale from
// then on. The other fields are a snapshot: the scheduler goes by its own record. Do not store
// handles, moves or NodeIds, which are positions in one Scheduler: store `id` and node names.
struct PlacedVm {
  Holding holding{};
  ShapeId shape{};
  TenantTable::TenantId tenant{};
  uint32_t until = 0;
  uint32_t group_count = 0;
  std::array<GroupTable::GroupId, kMaxGroupsOfAVm + 1> groups{};
  uint32_t slot = 0;        // unique among the placed VMs; reused
  uint64_t generation = 0;  // never reused; in no order
  uint64_t id = 0;          // PlaceRequest::id

  NodeId node() const { return holding.node; }
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_PLACED_VM_H_
