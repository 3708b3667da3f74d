// Placement of VMs as a whole: nodes, groups, tenants and the choice of a node, for programs that
// decide by themselves. Pure: no clock, thread or file; what it decides follows from its calls.
//
//   Scheduler scheduler;
//   scheduler.AddNode({.name = "rack1-a", .capacity = {...}, .labels = {{"zone", "north"}}});
//   absl::StatusOr<PlacedVm> vm = scheduler.Place({.vm = {.resources = {...}}});
//   ...
//   scheduler.Remove(*vm);
#ifndef BLIXARD_SCHEDULER_CORE_SCHEDULER_H_
#define BLIXARD_SCHEDULER_CORE_SCHEDULER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/legacy/chooser.h"
#include "scheduler/legacy/inventory.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/ledger.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {

inline constexpr size_t kMaxBatch = 1000;

struct PlaceRequest {
  VmSpec vm;
  std::string tenant{};               // empty: "default"
  std::vector<std::string> groups{};  // of which the VM becomes a member; DefineGroup first
  std::string node{};                 // empty: any; else this one, if it will do
  uint32_t until = 0;  // when it is expected to end, in seconds of the caller's clock; 0: not known

  VmRequest view() const {
    return {.vm = vm, .tenant = tenant, .groups = groups, .node = node, .until = until};
  }

  friend bool operator==(const PlaceRequest&, const PlaceRequest&) = default;
};

// A VM that has its place. Whoever placed it keeps this, 44 bytes, to remove it later.
struct PlacedVm {
  Holding holding{};
  ShapeId shape{};
  TenantTable::TenantId tenant{};
  uint32_t until = 0;
  uint32_t group_count = 0;
  std::array<GroupTable::GroupId, kMaxGroupsOfAVm + 1> groups{};

  NodeId node() const { return holding.node; }
};

// Why no node took a VM: each node counts once, under the first reason that applies.
struct Refusal {
  uint32_t nodes = 0;
  std::array<uint32_t, kMisfits> reasons{};  // by Misfit
  NodeId nearest = kNoNode;  // the node that lacks least of an amount, where that is all it lacks
  double lacks = 0;          // as a share of what is wanted
};
// "0 of 2 nodes fit: insufficient vCPU (2); closest to fitting: rack1-a"
std::string Describe(const Refusal& refusal, const Fleet& fleet);
absl::string_view MisfitName(Misfit misfit);

// What one node lacks for a VM. Wanted and available are those of an amount: thousandths of vCPUs,
// MiB, GiB, of a named resource, or NUMA cells or devices with room; 0 for other reasons.
struct NodeVerdict {
  NodeId node = kNoNode;
  Misfit misfit = Misfit::kNone;
  int64_t wanted = 0;
  int64_t available = 0;
};

// Not thread-safe.
class Scheduler {
 public:
  explicit Scheduler(uint64_t seed = 1) : chooser_(ledger_.fleet(), seed) {}
  // Goes on from what others have placed.
  explicit Scheduler(Ledger ledger, uint64_t seed = 1)
      : ledger_(std::move(ledger)), chooser_(ledger_.fleet(), seed) {}
  Scheduler(const Scheduler&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;

  // As Fleet's.
  absl::StatusOr<NodeId> AddNode(const NodeSpec& node) { return ledger_.AddNode(node); }
  absl::Status UpdateNode(const NodeSpec& node) { return ledger_.UpdateNode(node); }
  void SetCordoned(NodeId node, bool cordoned) { ledger_.SetCordoned(node, cordoned); }
  absl::Status RemoveNode(NodeId node) { return ledger_.RemoveNode(node); }

  absl::Status DefineGroup(absl::string_view name, std::vector<GroupRule> rules) {
    return ledger_.DefineGroup(name, std::move(rules));
  }
  absl::Status RemoveGroup(absl::string_view name) { return ledger_.RemoveGroup(name); }
  absl::Status SetQuota(absl::string_view tenant, TenantQuota quota) {
    return ledger_.SetQuota(tenant, std::move(quota));
  }

  // kInvalidArgument, kNotFound (a group or node), kResourceExhausted: the tenant's quota, or no
  // node will do; the message counts the reasons, and Explain gives them as numbers.
  absl::StatusOr<PlacedVm> Place(const PlaceRequest& request);

  // At most kMaxBatch at once, in their order, each with its own result. None of them when fewer
  // than `at_least` can be placed; the error is then that of the first that could not.
  absl::StatusOr<std::vector<absl::StatusOr<PlacedVm>>> PlaceMany(
      absl::Span<const PlaceRequest> requests, size_t at_least = 0);

  // A VM that runs on `request.node` already, whether there is room or not.
  absl::StatusOr<PlacedVm> Adopt(const PlaceRequest& request);

  void Remove(const PlacedVm& vm);

  // The VM becomes another, on its node. kResourceExhausted, with everything as before, when there
  // is no room or quota for it.
  absl::Status Change(PlacedVm& vm, const VmSpec& to);

  // Queries. They allocate no resources, but may influence later choices: CountThatFit with `until`
  // set, for one, leaves the nodes' expected end times raised, which `lifetime_aware` reads.
  //
  // Find returns the node that Place would choose, ignoring quota, or why no node fits.
  struct Choice {
    NodeId node = kNoNode;
    Refusal refusal{};
  };
  absl::StatusOr<Choice> Find(const VmRequest& request);
  // For a claim of ledger(), which stays the caller's.
  absl::StatusOr<Choice> Find(const Claim& claim, absl::string_view node);
  absl::StatusOr<Refusal> Explain(const PlaceRequest& request);
  absl::StatusOr<NodeVerdict> ExplainNode(const PlaceRequest& request, NodeId node);
  struct NodeScore {
    NodeId node = kNoNode;
    float score = 0;  // lower is better
  };
  absl::StatusOr<std::vector<NodeScore>> BestNodes(const PlaceRequest& request, size_t count);
  absl::StatusOr<std::vector<ScorePiece>> ScorePieces(const PlaceRequest& request, NodeId node);
  // How many more such VMs would find a place, up to `at_most`.
  absl::StatusOr<size_t> CountThatFit(const PlaceRequest& request, size_t at_most);

  void AddScore(CustomScore score) {
    chooser_.AddScore(std::move(score));
    refused_ = {};
  }

  const Fleet& fleet() const { return ledger_.fleet(); }
  const TenantTable& tenants() const { return ledger_.tenants(); }
  const VmSpec& spec(const PlacedVm& vm) const { return chooser_.spec(vm.shape); }
  // For those who keep the claims of their VMs themselves.
  Ledger& ledger() { return ledger_; }
  const Ledger& ledger() const { return ledger_; }

 private:
  // A request whose names were looked up. Holds its shape until it is placed or dropped.
  absl::StatusOr<PlacedVm> Resolve(const VmRequest& request);
  absl::StatusOr<PlacedVm> HoldShape(const Claim& claim);
  absl::StatusOr<PlacedVm> PlaceResolved(const PlacedVm& vm, const Claim& claim,
                                         absl::string_view node);
  void Drop(const PlacedVm& vm);
  Claim ClaimOf(const PlacedVm& vm);
  template <class Answer>
  auto Ask(const VmRequest& request, const Answer& answer)
      -> absl::StatusOr<decltype(answer(std::declval<const PlacedVm&>()))>;

  size_t PlaceAlike(const PlaceRequest& request, size_t count,
                    std::vector<absl::StatusOr<PlacedVm>>& vms);
  absl::Status Undo(absl::Span<const absl::StatusOr<PlacedVm>> vms);

  // Neither groups nor lifetimes speak for or against a node.
  bool AsksForShapeAlone(const PlacedVm& vm) const {
    return vm.group_count == 0 && !chooser_.policy(vm.shape).by_lifetime;
  }
  float Penalty(const Claim& claim, size_t row) const;
  NodeId Choose(const PlacedVm& vm, absl::string_view node);
  Misfit Examine(const PlacedVm& vm, const Claim& claim, NodeId node);
  absl::Status Refuse(const PlacedVm& vm, absl::string_view node);
  Refusal CountReasons(const PlacedVm& vm);

  Ledger ledger_;
  Chooser chooser_;
  // The latest refusal of a VM without groups holds until a node changes: who asks for the
  // impossible asks again.
  struct Refused {
    ShapeId shape{};
    uint64_t numbers_version = 0;  // of shapes; 0: none yet
    uint64_t changes = 0;          // of nodes
    Refusal refusal{};
  };
  Refused refused_;
};

// How many nodes like this one `count` such VMs need, if they have them to themselves.
absl::StatusOr<size_t> CountNodesFor(const NodeSpec& node, const VmSpec& vm, size_t count);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_CORE_SCHEDULER_H_
