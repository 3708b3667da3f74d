// Records the change of one object. Every method that changes what Scheduler::Save writes needs
// a scope for each such object:
//
//   const Parts::ChangeScope change(*parts_, {Type::kPool, pool.name});
//   return parts_->ledger->SetPool(pool);
#ifndef BLIXARD_SCHEDULER_CORE_CHANGE_SCOPE_H_
#define BLIXARD_SCHEDULER_CORE_CHANGE_SCOPE_H_

#include <cstdint>

#include "scheduler/core/change_journal.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/core/scheduler_parts.h"
#include "scheduler/model/types.h"

namespace blixard::scheduler {

// Compares the object's images at its construction and destruction, and adds a difference to the
// journal. Scopes within it do nothing. Without a recording, it only invalidates the digest.
class Scheduler::Parts::ChangeScope {
 public:
  ChangeScope(Parts& parts, const internal::ObjectKey& key)
      : ChangeScope(parts, key, Origin::kCurrent) {}
  // For the VM that is placed within the scope, if any.
  explicit ChangeScope(Parts& parts) : parts_(parts), pause_(parts.changes) {
    if (ShouldRecord()) Begin({.slot = parts.slots.LowestFree()}, Origin::kAbsent);
  }
  ChangeScope(const ChangeScope&) = delete;
  ChangeScope& operator=(const ChangeScope&) = delete;
  ~ChangeScope() {
    if (has_begun_) End();
  }

  // Records a VM that was placed without a scope, because a batch may place it several times.
  static void RecordPlaced(Parts& parts, const PlacedVm& vm) {
    const ChangeScope scope(parts, {.slot = vm.slot}, Origin::kAbsent);
  }

 private:
  enum class Origin : uint8_t { kCurrent, kAbsent };

  ChangeScope(Parts& parts, const internal::ObjectKey& key, Origin origin)
      : parts_(parts), pause_(parts.changes) {
    if (ShouldRecord()) Begin(key, origin);
  }

  bool ShouldRecord() {
    if (pause_.was_paused()) return false;
    if (parts_.changes.recordings == 0) parts_.digest.reset();
    return parts_.changes.recordings > 0;
  }
  void Begin(const internal::ObjectKey& key, Origin origin);
  void End();

  Parts& parts_;
  const internal::ChangeJournal::Pause pause_;
  bool has_begun_ = false;
  uint64_t vm_id_ = 0;  // at the beginning
  NodeId vm_node_ = kNoNode;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_CORE_CHANGE_SCOPE_H_
