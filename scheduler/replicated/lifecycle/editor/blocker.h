// Why an operation does not advance.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_BLOCKER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_BLOCKER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/model/demand.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler::lifecycle {

// What the operator has to change. planning/next_step.h turns it into a step.
struct Cause {
  enum Kind : uint8_t {
    kOther,  // the reason says what to do, if anything
    kFailedHost,
    kPinned,
    kLocalDisks,
    kNoLiveMigration,
    kNoFit,
  };

  Kind kind = kOther;
  Misfit misfit = Misfit::kNone;  // of kNoFit
  NodeId node = kNoNode;          // of kFailedHost
  // Of the other kinds. It can differ from the blocked VM, if affinity ties the two.
  std::string tenant{};
  std::string vm{};

  friend bool operator==(const Cause&, const Cause&) = default;
};

inline Cause FailedHost(NodeId node) { return {.kind = Cause::kFailedHost, .node = node}; }

struct Blocker {
  std::string tenant{};
  std::string vm{};
  std::string reason{};
  bool is_blocked = true;  // false: the operation only has to wait
  Cause cause{};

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

inline Blocker WithCause(Cause cause, Blocker blocker) {
  cause.tenant = blocker.tenant;
  cause.vm = blocker.vm;
  blocker.cause = std::move(cause);
  return blocker;
}

// Keeps the first blocker, or failing that the first wait.
inline void KeepWorst(std::optional<Blocker>& worst, std::optional<Blocker> other) {
  if (other && (!worst || (other->is_blocked && !worst->is_blocked))) worst = std::move(other);
}

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_BLOCKER_H_
