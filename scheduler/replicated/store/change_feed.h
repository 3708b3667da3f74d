// The latest changes of nodes and VMs, for those who watch them: the same on every replica, so that
// a watch goes on at another one.
#ifndef BLIXARD_SCHEDULER_REPLICATED_STORE_CHANGE_FEED_H_
#define BLIXARD_SCHEDULER_REPLICATED_STORE_CHANGE_FEED_H_

#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "raft/core/types.h"
#include "raft/runtime/sessions/shared_pages.h"
#include "scheduler/model/names.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"

namespace blixard::scheduler {

struct StateChange {
  enum class Kind : uint8_t {
    kNode = 1,  // it joined, or is another than before
    kNodeGone = 2,
    kVm = 3,  // it was placed, or is another than before
    kVmGone = 4,
    kVmLeft = 5,  // the VM left this node; a kVm with its new node follows
    kVmStatus = 6,
    kNodeStatus = 7,  // also its holds; without a node, any assignment may have changed
    kOperation = 8,   // `vm` is its ID, and `name` its subject
  };

  // What changed. Bit i is Change.Detail i of placement.proto.
  using Details = uint16_t;
  static constexpr Details kNoTenant = 1 << 0;  // a drain, recovery or plan; not shown
  static constexpr Details kAdded = 1 << 1;
  static constexpr Details kCordoned = 1 << 2;
  static constexpr Details kUncordoned = 1 << 3;
  static constexpr Details kLabels = 1 << 4;
  static constexpr Details kTaints = 1 << 5;
  static constexpr Details kResources = 1 << 6;
  static constexpr Details kTenants = 1 << 7;
  static constexpr Details kGroups = 1 << 8;
  static constexpr Details kNeeds = 1 << 9;
  static constexpr Details kPreempted = 1 << 10;

  // The object's state after the entry, for the last three kinds.
  struct Status {
    uint8_t state = 0;  // the observed stored::VmState, a NodeState, or stored::Operation::State
    uint8_t node_state = 0;  // of a VM: the NodeState of its node
    uint8_t operation_kind = 0;
    bool is_stopped = false;  // a VM's desired state
    bool is_blocked = false;  // an operation's, like the rest
    uint32_t done = 0;
    uint32_t total = 0;
  };

  Kind kind = Kind::kNode;
  bool is_superseded = false;  // by a later change of the entry; readers never see it
  Details details = 0;
  NodeId node = kNoNode;  // as users know it; of a VM where it is, or was
  VmId vm = kNoVm;
  raft::LogIndex index{};  // of the entry
  Resources resources{};   // of a node its capacity
  InlineName name{};       // of the node or VM
  InlineName node_name{};  // of a VM
  InlineName tenant{};     // of a VM; empty: the default one
  uint16_t devices = 0;    // of a VM, as in Holding
  uint8_t cells = 0;
  Status status{};
};

inline constexpr size_t kKeptChanges = size_t{1} << 17;

// Not thread-safe. Takes memory as it fills for the first time, 248 bytes a change.
class ChangeFeed {
 public:
  // CHECKs that `kept` is above 0. An entry with more changes than that is forgotten at once.
  explicit ChangeFeed(size_t kept = kKeptChanges);

  // A change of the entry that is being applied; of a VM or node that just changed the latest one
  // counts, with the details of both. Of an object's status, only the entry's last change counts.
  void Add(StateChange change);

  // What was added behind a mark did not happen after all.
  uint64_t mark() const { return pending_; }
  void Undo(uint64_t mark) { pending_ = mark; }

  // The entry was applied; its changes can be read.
  void EndEntry(raft::LogIndex index);

  // The state came from a snapshot: what led there is not known.
  void Restart(raft::LogIndex index);

  // Every change of a later entry than this is known.
  raft::LogIndex begin() const { return begin_; }

  // Calls `visit(change)` for the changes behind entry `after`, until it returns false. Only from
  // begin() on (CHECKed).
  template <class Visit>
  void ForEachAfter(raft::LogIndex after, const Visit& visit) const {
    for (uint64_t at = FindAfter(after); at < end_; ++at) {
      const StateChange& change = ring_[at % kept_];
      if (!change.is_superseded && !visit(change)) return;
    }
  }

 private:
  uint64_t FindAfter(raft::LogIndex after) const;

  const size_t kept_;
  raft::SharedPages<StateChange> ring_;
  uint64_t first_ = 0;    // changes are counted; those below are forgotten
  uint64_t end_ = 0;      // those from here on belong to the entry being applied
  uint64_t pending_ = 0;  // the next one
  raft::LogIndex begin_{};
  // The positions of this entry's status changes, by kind and object.
  absl::flat_hash_map<std::pair<StateChange::Kind, uint64_t>, uint64_t> statuses_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_STORE_CHANGE_FEED_H_
