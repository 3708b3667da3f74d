// How commands name a VM.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_VM_KEY_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_VM_KEY_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/shared_texts.h"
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

// Returns VmTable::kNoSlot if there is no such VM.
inline uint32_t FindSlot(const VmTable& vms, const SharedTexts& texts, const VmKey& key) {
  const TextNumber tenant = texts.Find(key.tenant);
  return tenant == SharedTexts::kNone ? VmTable::kNoSlot : vms.Find(key.name, tenant);
}

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_VM_KEY_H_
