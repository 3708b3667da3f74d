// Measures how far group rules are violated. The filters judge only a VM's arrival, but
// its departure can break a spread rule too.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_RULE_EXCESS_H_
#define BLIXARD_SCHEDULER_OPERATIONS_RULE_EXCESS_H_

#include <cstdint>

#include "absl/container/inlined_vector.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// For each required rule, the number of members beyond what it allows.
using RuleExcess = absl::InlinedVector<uint32_t, 8>;

// The rules of the VM's groups, before or after the VM has left `vm.holding`.
RuleExcess MeasureExcess(const Ledger& ledger, const ResidentVm& vm);

// The sum over the required rules of one group.
uint32_t CountExcess(const Ledger& ledger, GroupTable::GroupId group);

// How many violations of its groups' preferred rules the VM would end by moving to the row, less
// those that it would cause. The VM must be booked at `vm.holding`.
int CountRestored(const Ledger& ledger, const ResidentVm& vm, size_t row);
// An upper bound of that for all rows.
int CountRestorable(const Ledger& ledger, const ResidentVm& vm);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_RULE_EXCESS_H_
