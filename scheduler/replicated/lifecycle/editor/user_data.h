// The records of user data, which only the node that starts a VM can read.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_USER_DATA_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_USER_DATA_H_

#include <cstddef>
#include <cstdint>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Checks the limits for storing `bytes` more of the request's tenant.
Result CheckUserData(const Editor& editor, size_t bytes);
// The ID for the next record. It stays free until one is stored.
uint64_t FindFreeUserDataId(const Editor& editor);
// Erases the record, if any, unless a VM or a pending request still names it.
void ReleaseUserData(Editor& editor, uint64_t id);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_USER_DATA_H_
