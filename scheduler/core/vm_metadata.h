// The names and labels of placed VMs, which plug-ins see again when a VM moves.
#ifndef BLIXARD_SCHEDULER_CORE_VM_METADATA_H_
#define BLIXARD_SCHEDULER_CORE_VM_METADATA_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/labels.h"

namespace blixard::scheduler::internal {

// Keeps one buffer per slot, which the slot's next VM reuses. Copyable. Not thread-safe.
class VmMetadata {
 public:
  struct View {
    absl::string_view name{};
    absl::InlinedVector<LabelView, kMaxLabels> labels{};
  };

  // The slot must be empty, and `labels` valid.
  void Insert(uint32_t slot, absl::string_view name, absl::Span<const Label> labels);
  void Erase(uint32_t slot);
  // Empty if the VM has neither. Valid until the next change.
  View Find(uint32_t slot) const;

 private:
  // The number of labels, each key and value after its length, and the name. Numbers take one byte.
  std::vector<std::string> encoded_;
};

}  // namespace blixard::scheduler::internal

#endif  // BLIXARD_SCHEDULER_CORE_VM_METADATA_H_
