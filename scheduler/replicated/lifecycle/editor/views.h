// What clients and nodes see of the lifecycle. Call these within PlacementStateMachine::Read.
// Operations, node records, policies and settings are read from ClusterState::lifecycle() directly.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VIEWS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VIEWS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::scheduler::lifecycle {

struct Assignment {
  VmDetails vm{};  // with this node's cells and GPUs; for kDelete only the ID, name and tenant, and
                   // the size for a release
  uint64_t generation = 0;  // never falls for a VM; a node ignores an older one than it has seen
  Action action = Action::kObserve;
  std::string template_name{};
  // The other end of a migration.
  std::string peer{};
  std::string peer_address{};
  Holding peer_holding{};
  stored::Hold::Removal removal = stored::Hold::REMOVAL_UNSPECIFIED;  // of kDelete
  stored::GuestConfig config{};
  bool expects_guest = false;
  bool resumes = false;
  bool is_unblocked = false;
  UnmarkedClaims claims{};
};

// Every assignment of the node, by VM ID. It can change with any StateChange of that node, and with
// a StateChange::Kind::kNodeStatus that names no node.
std::vector<Assignment> ListAssignments(const ClusterState& state, NodeId node);

// Whether an agent that checks owners must join again before it follows its assignments: it has
// joined below feature level 6, or its second report after a restore is due.
bool MustJoinAgain(const ClusterState& state, NodeId node);

// kNotFound unless the node has an order to run the VM, and the VM has user data.
absl::StatusOr<std::string> FindUserData(const LifecycleTable& table, NodeId node, uint64_t vm);

// kFailedPrecondition if the incarnation was superseded or fenced, or predates a restore. The agent
// must then join again. Give assignments only to an agent that passes this check.
absl::Status CheckIncarnation(const LifecycleTable& table, NodeId node, uint64_t incarnation);

// The operations of a request that returned `id`: that one, or one per node of a request for
// several, in its order. It omits those that have left the history.
std::vector<uint64_t> ListOperationsOf(const stored::LifecycleRequest& request, uint64_t id,
                                       const LifecycleTable& table, const Fleet& fleet);

// By group, the nodes on which the ledger counts a hold as a member: the targets of migrations and
// the nominations of preemptors. O(holds).
using HeldMembers = std::map<std::string, std::vector<NodeId>, std::less<>>;
HeldMembers ListHeldMembers(const LifecycleTable& table);

struct VmStatus {
  stored::VmState desired = stored::VM_RUNNING;
  stored::VmState observed = stored::VM_RUNNING;
  uint64_t generation = 0;
  stored::VmOptions options{};
  std::string message{};  // may come from a node: any bytes
  uint32_t failures = 0;
  uint64_t operation = 0;  // that migrates, preempts or queues it
  std::string target{};    // of its migration
  Holding target_holding{};
  stored::GuestConfig config{};
  stored::GuestStatus guest{};
  bool is_unblocked = false;
  bool is_parked = false;
};

// Of a placed or pending VM.
std::optional<VmStatus> FindVmStatus(const ClusterState& state, const VmKey& key);

// The record of the disks with this VM ID, stored or derived; nullopt if they are not tracked.
std::optional<stored::Disks> FindDisks(const ClusterState& state, uint64_t vm);

// The VMs of a pending request. They have no node, and an ID only if they were preempted.
std::vector<VmDetails> ListPendingVms(const ClusterState& state, uint64_t operation);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_VIEWS_H_
