// The one definition of where a VM may go. Commands, controllers and predictions all build their
// placement requests here, so that they cannot disagree.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_REQUEST_BUILDER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_REQUEST_BUILDER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/string_view.h"
#include "memory_optimization/arena.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"
#include "scheduler/replicated/lifecycle/editor/move_blocker.h"

namespace blixard::scheduler::lifecycle {

// The rules whose cause passes. Clients see them as named filters.
inline constexpr absl::string_view kEarlierWorkRule = "blixard/earlier-work";
inline constexpr absl::string_view kMigratingGroupRule = "blixard/migrating-group";
inline constexpr absl::string_view kHeldRoomRule = "blixard/held-room";

// Why VMs look for nodes.
struct PlacementPurpose {
  MoveRules move = {PlacementReason::kCreate};  // VMs without a node use only its reason
  // If set, the VMs go after the waiting work that outranks this priority. The pending queue has
  // waited its turn, and gives none.
  std::optional<int32_t> yields_at_priority{};
  bool is_promised =
      false;  // the capacity was granted earlier, so the failover reserve is no limit
  const std::vector<uint64_t>* failed_rows = nullptr;  // a bitmap of nodes not to try again
  // Otherwise the VMs leave the room that is held for a higher rank, as of UpdateHeldRoom.
  bool ignores_held_room = false;
  // Stopped VMs then rank as running ones, or they would wait for the room of their own group.
  bool moves_running_vm = false;
};

inline PlacementPurpose PurposeOf(const stored::Submission& request) {
  return {.move = {request.vm() != 0 ? PlacementReason::kPreempted : PlacementReason::kCreate}};
}

// Serves one plan, and owns what its requests point to. It allocates nothing unless an agent is
// unfit, an affinity group is migrating, or room is held for an anti-affine VM. Not thread-safe.
//
// Callers may have released or booked VMs in a trial transaction. So a rule must not fill a cache
// of the controller state from the ledger's usage, which would outlive the rollback.
class RequestBuilder {
 public:
  RequestBuilder(const Editor& editor, const PlacementPurpose& purpose);
  RequestBuilder(const RequestBuilder&) = delete;
  RequestBuilder& operator=(const RequestBuilder&) = delete;

  // Adds every rule of the service to `booking`, a result of Ledger::Resolve. Unless that has an
  // identity for plug-ins, it gets one in `arena`. VMs with equal rules share their exclusions.
  Claim Build(memory::Arena& arena, const Claim& booking, const VmRef& vm);
  Claim Build(memory::Arena& arena, const Claim& booking, const PlacedVmRecord& guest);

  // The request without one rule, to learn whether only that rule is in the way. Returns nullopt if
  // the rule does not apply to it.
  std::optional<Claim> Without(absl::string_view rule, const Claim& request);

 private:
  void Add(Exclusion rule, Claim& claim);
  void ExcludeUnfitNodes(const HostNeeds& needs, Claim& claim);
  void FollowMigratingGroups(Claim& claim);
  void SpareHeldRoom(const VmRef& vm, Claim& claim);
  void AddRulesOfMove(const VmRef& vm, Claim& claim);

  const Editor& editor_;
  const PlacementPurpose purpose_;
  const std::vector<uint64_t>* const withheld_rows_;
  Exclusion first_;  // needs no allocation
  // By rows, next and rank.
  std::map<std::tuple<const void*, const void*, int64_t>, Exclusion> others_;
  std::set<UnfitRows::Rows> unfit_rows_;
  std::map<GroupTable::GroupId, std::vector<uint64_t>> rows_left_by_group_;
  std::map<std::vector<uint64_t>, HeldRoomAndDomains> held_by_domains_;
};

// Whether the request has a rule that can end without a change of any node, other than held room.
bool HasPassingRule(const Claim& request);

// Words the reason why `node`, or without one every node, rejects the VM. An unfit or unhealthy
// node is named, with its agent's message. O(nodes).
std::string ExplainMisfit(const Editor& editor, const BlockedVm& blocked, const VmRef& vm,
                          NodeId node = kNoNode);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_PLANNING_REQUEST_BUILDER_H_
