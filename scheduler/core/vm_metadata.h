// The names, labels and CPU features of placed VMs, which count again when a VM moves.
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
#include "scheduler/state/pooled_name.h"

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

// The joined CPU features of each slot's guest. Takes no memory until a VM has some. Copyable.
class VmCpuFeatures {
 public:
  void Set(uint32_t slot, const PooledName& features);
  void Erase(uint32_t slot) {
    if (slot < by_slot_.size()) by_slot_[slot] = {};
  }
  // Valid until the slot's features change.
  absl::string_view Find(uint32_t slot) const {
    return slot < by_slot_.size() ? by_slot_[slot].view() : absl::string_view();
  }
  PooledName Share(uint32_t slot) const {
    return slot < by_slot_.size() ? by_slot_[slot] : PooledName();
  }

 private:
  std::vector<PooledName> by_slot_;
};

}  // namespace blixard::scheduler::internal

#endif  // BLIXARD_SCHEDULER_CORE_VM_METADATA_H_
