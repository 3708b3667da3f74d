// Decodes the constraints of VMs, once for all VMs that have the same.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_SPEC_CACHE_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_SPEC_CACHE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "memory_optimization/arc_cache.h"
#include "memory_optimization/object_pool.h"
#include "scheduler/model/vm_config.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// Constraints and groups; the resources and the lifetime are placeholders. Null: none.
using SharedNeeds = std::shared_ptr<const VmNeeds>;

// One VM's request in a pooled VmConfig.
class DecodedVm {
 public:
  DecodedVm(const Resources& resources, SharedNeeds needs, uint32_t lifetime_s = 0);

  const VmConfig& config() const { return *config_; }
  std::vector<std::string>& mutable_groups() { return config_->groups; }  // not those of needs()
  std::string& mutable_storage_pool() { return config_->spec.storage_pool; }  // likewise
  const SharedNeeds& needs() const { return needs_; }

  // Points into this object.
  VmRequest For(absl::string_view tenant, uint32_t until = 0) const {
    return {.vm = config_->spec, .tenant = tenant, .groups = config_->groups, .until = until};
  }

 private:
  SharedNeeds needs_;
  memory::Pooled<VmConfig> config_;
};

// The applied and the planned state each have a SpecCache with this part of the cache budget.
constexpr size_t SpecCacheBytes(size_t budget_bytes) { return budget_bytes / 32; }

// Resources and lifetimes are not part of the key, so only new constraints allocate. Thread-safe.
class SpecCache {
 public:
  explicit SpecCache(size_t max_bytes);

  // `encoded` is from EncodeNeeds. Returns null if it is empty, or if DecodeNeeds rejects it.
  SharedNeeds Find(absl::string_view encoded);
  bool IsValid(absl::string_view encoded) { return encoded.empty() || Find(encoded) != nullptr; }

  // `resources` counts only if `encoded` is empty. Returns nullopt if it is invalid.
  std::optional<DecodedVm> Decode(const Resources& resources, absl::string_view encoded);

  // Appends the needs of `vm` with its NewVm::storage_pool. Returns false if they are invalid.
  bool EncodeInPool(const Resources& resources, const NewVm& vm, std::string& out);

 private:
  memory::ArcCache<std::string, VmNeeds> cache_;
};

// The lifetime in a result of EncodeNeeds.
uint32_t LifetimeOf(absl::string_view encoded);

// Replaces the resources in the non-empty result of EncodeNeeds.
void SetEncodedResources(const Resources& resources, std::string& encoded);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_SPEC_CACHE_H_
