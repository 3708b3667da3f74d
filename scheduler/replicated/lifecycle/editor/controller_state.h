// What the leader derives from the planned state, and how each change updates it. None of it is
// replicated.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_CONTROLLER_STATE_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_CONTROLLER_STATE_H_

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/strings/string_view.h"
#include "scheduler/operations/preemptible_index.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/lifecycle/editor/agenda.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/held_room.h"
#include "scheduler/replicated/lifecycle/editor/host_fit.h"
#include "scheduler/replicated/lifecycle/editor/pending_queue.h"
#include "scheduler/replicated/lifecycle/editor/restore.h"
#include "scheduler/replicated/planned/planned_state.h"
#include "scheduler/replicated/store/node_failures.h"

namespace blixard::scheduler::lifecycle {

// Per pass, and per second within clients' requests.
inline constexpr uint32_t kMaxFailedSearches = 256;

// The unavailable members of groups. A node is counted again only after it has changed.
struct DisruptionCounts {
  struct Count {
    int64_t in_progress = 0;  // migrating or starting
    int64_t lasting = 0;
  };
  absl::flat_hash_set<std::string> groups{};  // those whose nodes have all been counted
  absl::flat_hash_map<std::string, Count> by_group{};
  absl::flat_hash_map<NodeId, std::vector<std::pair<std::string, Count>>> by_node{};
  RowSet stale{};

  void Invalidate(NodeId node) {
    if (!groups.empty()) stale.Add(Fleet::RowOf(node));
  }
};

// These take long to build, so a dry run borrows the leader's.
struct VmIndexes {
  std::optional<PreemptibleIndex> preemptible{};  // built at the first preemption
  DisruptionCounts disruptions{};
};

// The VMs that a drain or recovery has yet to move.
struct Evacuation {
  struct Vm {
    Task task{};
    std::string tenant{};
    std::string name{};
    std::optional<Blocker> blocker{};
    bool changed_victims = false;  // only once, or it would never start where all stops are slow
  };
  std::map<uint64_t, Vm> vms{};
  std::optional<std::set<uint64_t>> changed{};  // VMs of the node, since they were last listed
  std::optional<Blocker> blocker{};  // of the operation itself; it hides those of the VMs
};

// Not thread-safe.
class ControllerState {
 public:
  // `state` must outlive this object.
  explicit ControllerState(const PlannedState& state) : state_(state) {}

  // The editor calls these after each change. They do not allocate unless something waits for it.
  void OnVmChange(const KnownVm& vm);
  void OnRelease(NodeId node);
  void OnNodeChange(NodeId node);
  void OnGroupChange(absl::string_view group);
  void OnRecordChange(const stored::Record& before, const stored::Record& after);
  void OnVictimsChange() { has_new_victims_ |= agenda.waits_for_capacity(); }
  // For a change of the pools that nodes reach, which decides whose disks count as local.
  void OnStorageChange();
  void OnReservation(absl::string_view tenant);
  // Before a VM is booked on `target`, to which it moves.
  void OnDeparture(uint64_t vm, NodeId target);
  // For a change of the node's VMs that a forecast has not foreseen.
  void OnSourceChange(NodeId node);
  // For a change that may affect any placement: of a definition, a plug-in or the measured load.
  void OnRulesChange() { OutdateHeldRoom(); }
  void ExpireHeldRoom() {
    if (held_room.HasExpired(state_.time().value)) OutdateHeldRoom();
  }

  // Until its agent has reported, a new node looks like one that an owner manages, and like one
  // without guests. The controllers leave it alone until then, or for a few seconds.
  void ExpectAgent(NodeId node);
  // Until when each is expected.
  const std::map<NodeId, uint64_t>& expected_agents() const { return expected_agents_; }
  bool HasOverdueAgent(uint64_t now) const;
  void ForgetOverdueAgents();

  void WakeOperation(uint64_t id);
  // Adds a pending request to the queue, or updates its place there.
  void Requeue(uint64_t id);
  // Something now waits for capacity, so releases that could hold `size` matter.
  void OnUnmetDemand(const Amounts& size);

  // Wakes what the changes so far may have unblocked.
  void BeginRound();
  bool has_new_capacity() const { return has_new_capacity_; }
  bool HasEvents() const { return has_new_capacity_ || has_new_victims_ || queue.has_events(); }

  // A failed search for capacity costs the most and logs nothing, so the size of a decision does
  // not limit these. The first counts all of them, and the second those of the controllers in the
  // current second of log time.
  uint64_t unmet_demands() const { return unmet_demands_; }
  uint64_t failed_retries() const;
  void CountFailedRetries(uint64_t count);
  // Whether a client's request may run a pass, and so go behind what waits already. A queue that
  // keeps failing loses that right for the rest of a second, or it would slow down every write.
  bool MayGoFirst() const { return failed_retries() < kMaxFailedSearches; }

  bool Advances(uint64_t operation) const {
    return only_operations.empty() || only_operations.contains(operation);
  }

  // A task whose change was refused is retried after a minute, and then with exponential backoff.
  void Suspend(const Task& task);
  uint64_t SuspendedUntil(const Task& task) const;  // 0 if it never was
  // Takes over what cannot be rebuilt from the records.
  void InheritFrom(ControllerState& outdated);

  // Cached until a node changes or a round begins.
  bool HasMassFailure();
  const NodeFailures& node_failures();

  // It has followed changes that were rolled back. No task may run until it is rebuilt.
  bool is_outdated = false;
  Agenda agenda;
  PendingQueue queue;
  ReleasedCapacity released;
  VmIndexes indexes;
  UnfitRows unfit_rows;
  HeldRoom held_room;
  std::optional<std::deque<AdaptedRecord>> unheld_records;  // what remains of a pending hold
  std::optional<std::vector<uint64_t>> unmaintained_rows;   // see FindUnmaintainedRows
  std::map<uint64_t, Evacuation> evacuations;               // by operation
  std::map<uint64_t, std::vector<uint64_t>> stalled_rows;   // by request: had overdue victims
  raft::Term term;                                          // in which leases count
  std::set<uint64_t> only_operations;  // in a dry run, which advances no others
  // For ReservationLoan. An enclosing transaction may still roll these back after the loan is gone.
  std::array<uint32_t, kMaxReservedSlots> slot_marks{};

 private:
  struct Suspension {
    uint64_t until = 0;
    uint32_t count = 0;
  };

  void OnNodeRecordChange(NodeId node, const stored::NodeRecord& before,
                          const stored::NodeRecord& after);
  void OnVmRecordChange(uint64_t id, const stored::VmRecord& before, const stored::VmRecord& after);
  void OnPoolRelease();  // perhaps
  void OnDisksChange(uint64_t vm, const stored::Disks& before, const stored::Disks& after);
  void OnHoldChange(const stored::Hold& hold);
  void OnBooking(NodeId node);
  // Also wakes what may be waiting for the held room.
  void OutdateHeldRoom(HeldRoom::Validity validity = HeldRoom::Validity::kStale);
  void OnOperationChange(const stored::Operation& before, const stored::Operation& after);

  const PlannedState& state_;
  std::map<Task, Suspension> suspensions_;
  std::map<NodeId, uint64_t> expected_agents_;
  std::optional<Amounts> least_demand_;  // no release of less can help anything
  bool has_new_capacity_ = false;
  bool has_new_victims_ = false;
  std::optional<NodeFailures> node_failures_;
  raft::LogTime failures_time_;
  uint64_t failures_ = 0;
  uint64_t unmet_demands_ = 0;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_CONTROLLER_STATE_H_
