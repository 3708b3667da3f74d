// How commands name a VM, and what they find.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_VM_KEY_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_VM_KEY_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/spec_cache.h"
#include "scheduler/replicated/store/vm_table.h"

namespace blixard::scheduler {

// Nothing is owned. A name alone is that of a VM of the default tenant.
struct VmKey {
  VmKey(absl::string_view name) : name(name) {}  // NOLINT: as it was before there were tenants
  VmKey(const char* name) : name(name) {}        // NOLINT
  VmKey(absl::string_view tenant, absl::string_view name) : tenant(tenant), name(name) {}

  absl::string_view tenant{};  // empty: the default one
  absl::string_view name;
};

struct KnownVm : VmPlacement {
  TextNumber needs_text = 0;  // of ClusterState
  SharedNeeds needs{};        // of PlannedState
  uint32_t lifetime_s = 0;    // of PlannedState
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_VM_KEY_H_
