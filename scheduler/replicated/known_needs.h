// What VMs need, decoded once for all that need the same.
#ifndef BLIXARD_SCHEDULER_REPLICATED_KNOWN_NEEDS_H_
#define BLIXARD_SCHEDULER_REPLICATED_KNOWN_NEEDS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/model/resources.h"
#include "scheduler/replicated/spec_codec.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// Null for a VM that needs its resources alone.
using SharedNeeds = std::shared_ptr<const VmNeeds>;

// Not thread-safe. Allocates for needs that it does not know.
class KnownNeeds {
 public:
  // Null also for bytes that are none (see IsValid).
  SharedNeeds Find(absl::string_view bytes) {
    if (bytes.empty()) return nullptr;
    const auto known = known_.find(bytes);
    if (known != known_.end()) return known->second;
    absl::StatusOr<VmNeeds> needs = DecodeNeeds(bytes);
    if (!needs.ok()) return nullptr;
    if (known_.size() >= kMaxKnown) known_.clear();
    return known_.emplace(std::string(bytes), std::make_shared<const VmNeeds>(*std::move(needs)))
        .first->second;
  }
  bool IsValid(absl::string_view bytes) { return bytes.empty() || Find(bytes) != nullptr; }

 private:
  static constexpr size_t kMaxKnown = 4096;
  memory::FlatMap<std::string, SharedNeeds> known_;
};

// A VM with what it needs, as the ledger wants to be asked. Requests point into it.
class CountedVm {
 public:
  CountedVm(const Resources& resources, SharedNeeds needs)
      : plain_{.vm = {.resources = resources}}, known_(std::move(needs)) {}

  const VmNeeds& needs() const { return known_ == nullptr ? plain_ : *known_; }

  struct Place {
    absl::string_view tenant{};
    absl::string_view node{};
    uint32_t until = 0;
  };
  VmRequest At(const Place& place) const {
    return {.vm = needs().vm,
            .tenant = place.tenant,
            .groups = needs().groups,
            .node = place.node,
            .until = place.until};
  }

 private:
  VmNeeds plain_;
  SharedNeeds known_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_KNOWN_NEEDS_H_
