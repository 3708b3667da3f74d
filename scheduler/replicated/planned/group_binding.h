// Decides which group a name in a request means: the tenant's own if it has one, otherwise the
// shared one. The VM stores the qualified name, so groups created later do not affect it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_PLANNED_GROUP_BINDING_H_
#define BLIXARD_SCHEDULER_REPLICATED_PLANNED_GROUP_BINDING_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/planned/planned_state.h"

namespace blixard::scheduler {

// The most that binding adds to the encoded needs of one VM.
inline constexpr size_t kMaxBindingBytes = kMaxGroupsOfAVm * (kMaxNameBytes + 1);

// Qualifies the names of the tenant's own groups.
void BindGroups(const PlannedState& state, absl::string_view tenant,
                std::vector<std::string>& groups);

// Appends a copy of the valid batch that `reader` has just opened to `out`, with its groups bound.
// kInvalidArgument if that exceeds a size limit.
absl::Status BindBatch(PlannedState& state, absl::string_view tenant, VmBatchReader& reader,
                       std::string& out);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_PLANNED_GROUP_BINDING_H_
