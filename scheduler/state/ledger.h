// Who has what: the nodes, the groups and the tenants, and what the VMs that are placed have of
// them. Deterministic: the same calls in the same order allow the same, on every replica.
#ifndef BLIXARD_SCHEDULER_STATE_LEDGER_H_
#define BLIXARD_SCHEDULER_STATE_LEDGER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/demand.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/policies.h"
#include "scheduler/model/vm_identity.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/groups.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {

inline constexpr size_t kMaxGroupsOfAVm = 4;

// A VM as it is asked for. Nothing is owned.
struct VmRequest {
  const VmSpec& vm;
  absl::string_view tenant{};              // empty: "default"
  absl::Span<const std::string> groups{};  // of which it becomes a member
  absl::string_view node{};                // empty: any; else this one, if it will do
  uint32_t until = 0;  // when it is expected to end, in seconds of the caller's clock; 0: not known
  // For plug-ins only.
  absl::string_view name{};
  absl::Span<const Label> labels{};
};

// Free capacity that is set aside for VMs that the ledger still books elsewhere.
class HeldCapacity {
 public:
  // Whether a further VM on the row would take capacity that is held for a higher rank.
  virtual bool IsNeeded(const Fleet& fleet, size_t row, const Demand& demand,
                        int64_t rank) const = 0;
  // The vCPUs and memory of those VMs whose nodes are unschedulable.
  virtual std::array<int64_t, 2> displaced() const = 0;

 protected:
  ~HeldCapacity() = default;
};

// Rows that a rule outside of the ledger denies to a VM, as an element of a list. Owns nothing.
struct Exclusion {
  // kCordoned: the nodes are unsuitable however empty they are, and `name` is a phrase that says
  // why. kFilter: they are counted only if they have the capacity, as for a plug-in of that name.
  Misfit reason = Misfit::kFilter;
  absl::string_view name{};
  const std::vector<uint64_t>* rows = nullptr;  // a bitmap
  const Exclusion* next = nullptr;
  // If set, the rule denies only those of `rows` on which this capacity is needed.
  const HeldCapacity* held = nullptr;
  int64_t rank = 0;

  bool Contains(size_t row) const {
    return row / 64 < rows->size() && ((*rows)[row / 64] >> row % 64 & 1) != 0;
  }
};

// What a VM counts for, by number. `vm` points to the spec of the request.
struct Claim {
  const VmSpec* vm = nullptr;
  Demand demand{};
  TenantTable::TenantId tenant{};
  uint32_t until = 0;
  uint32_t group_count = 0;
  std::array<GroupTable::GroupId, kMaxGroupsOfAVm + 1> groups{};  // the last for its policy
  // False books the node and the groups, but neither uses nor checks the tenant's quota. For the
  // second end of a migration.
  bool counts_for_tenant = true;
  // A bitmap of the rows that a search must skip; null for none. Unlike cordoned nodes, they still
  // count as domains of spread rules. Not owned.
  const std::vector<uint64_t>* excluded_rows = nullptr;
  // For named plug-ins only. The identity is not owned, and is null while there are none.
  const VmIdentity* identity = nullptr;
  NodeId source = kNoNode;
  PlacementReason reason = PlacementReason::kCreate;
  // Like `counts_for_tenant`, for the amounts of its pools. The node must reach them in either
  // case.
  bool counts_for_pools = true;
  // Those of the running guest if it is to migrate live; see cpu_features.h. Not owned.
  absl::string_view cpu_features{};
  // True for a VM that exists already, or whose capacity has been promised to it.
  bool may_use_failover_reserve = false;
  // The measured CPU demand and memory use of a VM that moves. 0: unknown.
  std::array<uint32_t, 2> load{};
  // Like `excluded_rows`, but these get the VM if no other node suits it as well.
  const std::vector<uint64_t>* avoided_rows = nullptr;
  // Like `excluded_rows`, but each under its own reason. Planners compare the lists by address.
  const Exclusion* exclusions = nullptr;
  // True if a DiskBooking counts its disk already, so the tenant's disk quota is not checked.
  bool has_booked_disk = false;
  // True if it will get a disk of unknown size, so its storage pool must not be overfull.
  bool makes_unsized_disk = false;
  // While samples are awaited: whether it stays off unmeasured nodes whose memory it might exhaust.
  // By default only a move does.
  std::optional<bool> needs_samples{};
  // Scores the nodes if the spec names no policy. It must not be one that groups a tenant's VMs.
  const Policy* default_policy = kPolicies.data();
  // Like `excluded_rows`, but these get the VM if no other node fits, whatever the policy.
  const std::vector<uint64_t>* last_resort_rows = nullptr;

  const Policy& policy() const {
    return vm->policy.empty() ? *default_policy : *FindPolicy(vm->policy);
  }

  bool IsLastResort(NodeId node) const {
    return last_resort_rows != nullptr &&
           Exclusion{.rows = last_resort_rows}.Contains(Fleet::RowOf(node));
  }
  // The one exclusion for held capacity, or null.
  const Exclusion* FindHeldCapacity() const {
    const Exclusion* rule = exclusions;
    while (rule != nullptr && rule->held == nullptr) rule = rule->next;
    return rule;
  }
  bool must_spare_failover_reserve() const {
    return !may_use_failover_reserve && reason <= PlacementReason::kPreempted;
  }
};

// Copyable. Not thread-safe.
class Ledger {
 public:
  // As Fleet's.
  absl::StatusOr<NodeId> AddNode(const NodeSpec& node);
  absl::Status UpdateNode(const NodeSpec& node);
  absl::Status ReconfigureNode(const NodeSpec& node);
  void SetCordoned(NodeId node, bool cordoned) { fleet_.SetCordoned(node, cordoned); }
  // Also allowed within a Transaction, but only Transaction::SetUnavailable is rolled back.
  void SetUnavailable(NodeId node, bool unavailable) { fleet_.SetUnavailable(node, unavailable); }
  void SetCpuFeatures(NodeId node, absl::string_view features) {
    fleet_.SetCpuFeatures(node, features);
  }
  void SetFailoverReserve(uint32_t percent) { fleet_.SetFailoverReserve(percent); }
  absl::Status SetPool(const PoolSpec& pool) { return fleet_.SetPool(pool); }
  absl::Status RemovePool(absl::string_view name) { return fleet_.RemovePool(name); }
  absl::Status RemoveNode(NodeId node);
  absl::Status RestoreNode(const NodeSpec& node, const Fleet::Place& place);
  void RestoreLastRegistration(RegistrationId last) { fleet_.RestoreLastRegistration(last); }

  absl::Status DefineGroup(absl::string_view name, std::vector<GroupRule> rules) {
    return groups_.Define(fleet_, name, std::move(rules)).status();
  }
  absl::Status SetGroupRules(absl::string_view name, std::vector<GroupRule> rules) {
    return groups_.SetRules(fleet_, name, std::move(rules));
  }
  absl::Status RemoveGroup(absl::string_view name) { return groups_.Remove(name); }
  void RestoreGroup(absl::string_view name, std::vector<GroupRule> rules) {
    groups_.Restore(fleet_, name, std::move(rules));
  }
  absl::Status SetQuota(absl::string_view tenant, TenantQuota quota);

  // Looks names up. kInvalidArgument; kNotFound: a group or pool; kResourceExhausted: there are as
  // many tenants as may be. Whoever does not Enter it calls Drop. Group names are matched exactly,
  // and the groups of other tenants are not found.
  absl::StatusOr<Claim> Resolve(const VmRequest& request);
  // The same without `demand`, for those who know it.
  absl::StatusOr<Claim> ResolveNames(const VmRequest& request);
  void Drop(const Claim& claim);

  // What keeps the VM from the node: kNone, kVcpu to kDevices, or kGroup for a rule that is
  // required.
  Misfit Check(const Claim& claim, NodeId node) const;
  // What rules that are not required say against it.
  float GroupPenalty(const Claim& claim, size_t row) const {
    float penalty = 0;
    for (size_t i = 0; i < claim.group_count; ++i) penalty += groups_.Judge(claim.groups[i], row);
    return penalty;
  }

  // Calls `visit` with the GroupTable::RuleView of each rule of the claim's groups.
  template <class Visit>
  void ForEachRule(const Claim& claim, const Visit& visit) const {
    for (const auto group : absl::MakeSpan(claim.groups).first(claim.group_count)) {
      for (size_t i = 0; i < groups_.rule_count(group); ++i) visit(groups_.rule(group, i));
    }
  }

  // The VM is on the node from now on. CHECKs that its demand has room there.
  Holding Enter(const Claim& claim, NodeId node);
  // The same for one that runs there already; CHECK Fleet::CanAdopt.
  Holding Adopt(const Claim& claim, NodeId node);
  // Just what it had before.
  void Restore(const Claim& claim, const Holding& holding);
  // Undoes one of them. The claim must have the same `until`.
  void Leave(const Claim& claim, const Holding& holding);

  // The VM becomes another on its node, unless something keeps it from that: then all is as before.
  struct Changed {
    Misfit misfit = Misfit::kNone;
    std::optional<QuotaExcess> excess{};
    Holding holding{};  // from now on

    bool ok() const { return misfit == Misfit::kNone && !excess; }
  };
  Changed Change(const Claim& from, const Holding& holding, const Claim& to);

  const Fleet& fleet() const { return fleet_; }
  const GroupTable& groups() const { return groups_; }
  const TenantTable& tenants() const { return tenants_; }

 private:
  friend class Transaction;

  template <class Update>
  absl::Status Regroup(absl::string_view node, const Update& update);
  void CountForTenant(const Claim& claim, int64_t times);
  void CountPools(const Claim& claim, int32_t sign);
  void AddPolicyGroup(const Policy& policy, Claim& claim);
  void Count(const Claim& claim, const Holding& holding);
  void NoteOnNode(const Claim& claim, NodeId node) {
    if (claim.demand.uses_pools()) CountPools(claim, 1);
    if (claim.until > 0) fleet_.ends_.Add(Fleet::RowOf(node), claim.until);
    for (size_t i = 0; i < claim.group_count; ++i) {
      groups_.AddMember(claim.groups[i], node);
      if (claim.demand.has_selector) groups_.CountSelectors(claim.groups[i], 1);
    }
  }
  void Uncount(const Claim& claim, const Holding& holding);

  Fleet fleet_;
  GroupTable groups_;
  TenantTable tenants_;
  std::string group_name_;  // keeps its room
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_LEDGER_H_
