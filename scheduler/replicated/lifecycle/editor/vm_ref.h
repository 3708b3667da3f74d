// A VM as the rules for placements and moves see it, whether it is new, pending or placed.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_REF_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_REF_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/model/types.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/replicated/format/lifecycle.pb.h"

namespace blixard::scheduler::lifecycle {

// Owns nothing.
struct VmRef {
  const VmSpec* spec = nullptr;  // may be null for a VM without constraints
  // Of a VM that was submitted and has no node.
  const stored::Submission* submission = nullptr;
  // Of a placed VM. The record may be the empty one that the table returns if it has none.
  const stored::VmRecord* record = nullptr;
  uint64_t id = 0;
  NodeId node = kNoNode;  // that it is to leave
  // Only plug-ins need these.
  absl::string_view name{};
  absl::string_view labels{};  // EncodeLabels
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VM_REF_H_
