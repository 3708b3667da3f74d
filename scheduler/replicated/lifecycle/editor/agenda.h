// Ranks the controllers' work, and retries each task only after a change that could unblock it.
// Only the leader has it, and rebuilds it from the records.
//
// While a task runs, every check that it fails names the topic that it waits for. The task then
// sleeps until the editor reports a change of one of those topics. A task that names none is done.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_AGENDA_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_AGENDA_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/hash/hash.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/vm_identity.h"
#include "scheduler/operations/amounts.h"
#include "scheduler/replicated/lifecycle/editor/released_capacity.h"

namespace blixard::scheduler::lifecycle {

// The one order in which work gets capacity, migration slots and the recovery rate limit.
enum class Tier : uint8_t {
  kFence,            // marks the VMs of a fenced node as down
  kFollow,           // one VM that another node runs, so that placements see the right bookings
  kOperation,        // advances migrations, and lists the VMs that must leave a node
  kRecovery,         // one VM of a failed node that should run
  kStoppedRecovery,  // one that should not
  kDrain,            // one VM of a drained node that should run
  kStoppedDrain,     // one that should not
  kNextDrain,        // has no tasks; it ranks the room for a rolling maintenance's next node
  kReservation,      // moves slots off a drained node
  kQueue,            // the pending queue, which orders its own requests (pending_queue.h)
  kRestart,          // one failed VM
  kRebalance,
  kStatus,  // sums up the VMs of a drain or recovery
};

// The tier of a VM's task, and through RankOf the rank of its placement request. A failed VM's
// request counts as a recovery.
constexpr Tier TierOf(PlacementReason reason, bool should_run) {
  if (reason == PlacementReason::kMigrate) return Tier::kOperation;
  if (reason == PlacementReason::kDrain) return should_run ? Tier::kDrain : Tier::kStoppedDrain;
  if (reason != PlacementReason::kRecovery) return Tier::kQueue;
  return should_run ? Tier::kRecovery : Tier::kStoppedRecovery;
}

struct Task {
  Tier tier = Tier::kOperation;
  Urgency urgency{};  // the highest goes first
  uint64_t id = 0;    // of the VM or node, if any
  uint64_t operation = 0;

  friend bool operator==(const Task&, const Task&) = default;
  friend bool operator<(const Task& left, const Task& right) {
    return std::tie(left.tier, right.urgency, left.id, left.operation) <
           std::tie(right.tier, left.urgency, right.id, right.operation);
  }
};

// Hashes differ between processes, but no decision depends on their order.
using Topic = uint64_t;
inline constexpr Topic kAnyNodeTopic = 1;       // the attributes or availability of any node
inline constexpr Topic kClusterSlotTopic = 2;   // a free migration slot
inline constexpr Topic kUnknownGuestTopic = 3;  // those of any node, and reports after a restore
inline constexpr Topic kRateLimitTopic = 4;     // never changes; it marks who waits for the limit
inline constexpr Topic kPoolTopic = 5;          // a pool may have more room
inline constexpr Topic kHeldRoomTopic = 6;      // the forecast of held_room.h may have changed
inline Topic VmTopic(uint64_t vm) { return absl::HashOf('v', vm); }
inline Topic NodeTopic(NodeId node) { return absl::HashOf('n', node); }    // attributes and state
inline Topic GuestsTopic(NodeId node) { return absl::HashOf('g', node); }  // VMs, holds, reports
// Those changes of GuestsTopic after which a guest of a fenced node may count as running.
inline Topic FenceTopic(NodeId node) { return absl::HashOf('f', node); }
inline Topic SlotTopic(NodeId node) { return absl::HashOf('s', node); }
inline Topic OperationTopic(uint64_t operation) { return absl::HashOf('o', operation); }
// Never changes; it marks the running VMs of that recovery which fit no node.
inline Topic NoRoomTopic(uint64_t recovery) { return absl::HashOf('r', recovery); }
// The group's members, rules and budget.
inline Topic GroupTopic(absl::string_view group) { return absl::HashOf('G', group); }

// Tasks that fit no node for the same reason: if one still does not fit, none does.
struct Shape {
  Topic topic = 0;
  Amounts size{};
  bool may_preempt = false;
};

// Not thread-safe.
class Agenda {
 public:
  void Wake(const Task& task);
  void Forget(const Task& task);
  void WakeAll();
  void WakeDue(uint64_t now);
  // Wakes every task that waits for the topic. Does not allocate if there is none.
  void Notify(Topic topic);
  // For something that can run out: wakes its tasks one by one, in order, until one waits for it
  // again.
  void Offer(Topic topic);
  // Offers each shape that may fit the released capacity, or for which `is_unblocked` holds.
  // O(shapes).
  void OfferCapacity(const ReleasedCapacity& released,
                     absl::FunctionRef<bool(const Shape&)> is_unblocked);

  // Returns the next task to run. It skips those whose offer of capacity has been used up.
  std::optional<Task> Next(const ReleasedCapacity& released);
  // Runs `work` for an awake task. If that returns true, the task stays awake.
  void Run(const Task& task, absl::FunctionRef<bool()> work);
  // For the running task. They do nothing outside of Run.
  void WaitFor(Topic topic);
  void WaitFor(const Shape& shape);
  void WaitUntil(uint64_t time) { waits_.due = std::min(waits_.due, time); }

  bool HasAwake(Tier last) const { return !awake_.empty() && awake_.begin()->tier <= last; }
  bool HasWork(uint64_t now) const {
    return !awake_.empty() || (!timers_.empty() && timers_.begin()->first <= now);
  }
  bool IsAwaited(Topic topic) const { return FindSleeper(topic) != sleepers_.end(); }
  bool waits_for_capacity() const { return !shapes_.empty(); }
  // In each dimension, of the shapes. O(shapes).
  std::optional<Amounts> ComputeLeastSize() const;

 private:
  using TasksByKey = std::set<std::pair<uint64_t, Task>>;
  struct Waits {
    std::vector<Topic> topics{};
    uint64_t due = UINT64_MAX;
  };
  struct Entry {
    Waits waits{};
    std::vector<Topic> offers{};  // to pass on after its turn
    bool is_tentative = false;    // awake only for the released capacity of offers[0]
  };
  struct ShapeEntry {
    Shape shape{};
    size_t tasks = 0;
    bool is_unblocked = false;  // by something other than released capacity
  };

  TasksByKey::const_iterator FindSleeper(Topic topic) const;
  void Register(const Task& task, Waits waits);
  void Unregister(const Task& task, const Waits& waits);

  std::map<Task, Entry> entries_;
  std::set<Task> awake_;
  TasksByKey sleepers_;  // by topic
  TasksByKey timers_;
  absl::flat_hash_map<Topic, ShapeEntry> shapes_;
  bool is_running_ = false;
  Waits waits_;                     // of the running task
  std::vector<Shape> shape_waits_;  // likewise
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_AGENDA_H_
