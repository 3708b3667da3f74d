// What plug-ins know of a request beyond its spec. The built-in rules ignore it.
#ifndef BLIXARD_SCHEDULER_MODEL_VM_IDENTITY_H_
#define BLIXARD_SCHEDULER_MODEL_VM_IDENTITY_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/labels.h"

namespace blixard::scheduler {

// Why a VM is looking for a node.
enum class PlacementReason : uint8_t {
  kCreate,     // a new VM, or a query about one
  kReserve,    // a slot of a reservation
  kPreempted,  // a VM that was evicted
  kMigrate,    // somebody asked for this move
  kDrain,
  kRecovery,  // its node has failed or cannot start it, or a capacity check assumes so
  kRebalance,
};

// Owns nothing.
struct VmIdentity {
  absl::string_view name{};
  absl::Span<const LabelView> labels{};  // sorted by key
  absl::Span<const absl::string_view> groups{};
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_VM_IDENTITY_H_
