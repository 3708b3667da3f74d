// The identity and usage of one node.
#ifndef BLIXARD_SCHEDULER_MODEL_NODE_VIEW_H_
#define BLIXARD_SCHEDULER_MODEL_NODE_VIEW_H_

#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"

namespace blixard::scheduler {

// Counts the registrations of a cluster from 1 and is never given twice. A NodeId may pass to
// another node, a registration cannot: a decision names both, so that it never lands on a namesake.
enum class RegistrationId : uint64_t {};

inline constexpr RegistrationId kNoRegistration{0};

// `name` points into the Fleet and is valid until its next change.
struct NodeView {
  NodeId id = kNoNode;
  RegistrationId registration = kNoRegistration;
  absl::string_view name{};
  Resources capacity{};
  Resources used{};
  uint32_t vm_count = 0;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_NODE_VIEW_H_
