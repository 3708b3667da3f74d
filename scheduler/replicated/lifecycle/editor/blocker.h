// Why an operation does not advance.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_BLOCKER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_BLOCKER_H_

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler::lifecycle {

struct Blocker {
  std::string tenant{};
  std::string vm{};
  std::string reason{};
  bool is_blocked = true;  // false: the operation only has to wait

  friend bool operator==(const Blocker&, const Blocker&) = default;
};

template <class... Parts>
Blocker BlockedBy(const stored::VmRecord& vm, const Parts&... reason) {
  return {.tenant = vm.tenant(), .vm = vm.name(), .reason = absl::StrCat(reason...)};
}

template <class... Parts>
Blocker WaitingFor(const stored::VmRecord& vm, const Parts&... what) {
  return {.tenant = vm.tenant(),
          .vm = vm.name(),
          .reason = absl::StrCat("waiting for ", what...),
          .is_blocked = false};
}

// Keeps the first blocker, or failing that the first wait.
inline void KeepWorst(std::optional<Blocker>& worst, std::optional<Blocker> other) {
  if (other && (!worst || (other->is_blocked && !worst->is_blocked))) worst = std::move(other);
}

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_BLOCKER_H_
