// Groups of VMs, with rules on where their members may be beside each other. Counted for each group
// and domain: nobody ever looks for the other members.
#ifndef BLIXARD_SCHEDULER_STATE_GROUPS_H_
#define BLIXARD_SCHEDULER_STATE_GROUPS_H_

#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/flat_map.h"
#include "scheduler/state/change_log.h"
#include "scheduler/state/domain_counts.h"
#include "scheduler/state/fleet.h"
#include "scheduler/state/headroom.h"
#include "scheduler/state/node_partition.h"
#include "scheduler/state/pooled_name.h"
#include "scheduler/state/slot_set.h"

namespace blixard::scheduler {

enum class GroupRuleKind : uint8_t {
  kTogether = 1,  // all members in one domain; the first decides which
  kApart = 2,     // one member in a domain
  kSpread = 3,    // no domain has more than max_skew members more than the one that has fewest
};

struct GroupRule {
  GroupRuleKind kind = GroupRuleKind::kApart;
  std::string key{};      // domains are the values of this label of nodes; empty: the nodes
  uint32_t max_skew = 1;  // kSpread
  bool required = true;   // else a node that breaks the rule is taken when nothing else fits

  friend bool operator==(const GroupRule&, const GroupRule&) = default;
};

inline constexpr size_t kMaxGroupRules = 8;
inline constexpr size_t kMaxGroups = size_t{1} << 16;

absl::Status ValidateRules(absl::string_view field, const std::vector<GroupRule>& rules);

// Copyable. Not thread-safe.
class GroupTable {
 public:
  enum class GroupId : uint32_t {};

  // `name` may have a tenant; see group_name.h.
  // kInvalidArgument; kAlreadyExists; kResourceExhausted past kMaxGroups.
  absl::StatusOr<GroupId> Define(const Fleet& fleet, absl::string_view name,
                                 std::vector<GroupRule> rules);
  // Undoes Remove, also if implicit groups have used up kMaxGroups.
  void Restore(const Fleet& fleet, absl::string_view name, std::vector<GroupRule> rules) {
    Insert(fleet, name, std::move(rules));
  }
  // Replaces the rules. The members stay, even if they violate them. kInvalidArgument; kNotFound.
  absl::Status SetRules(const Fleet& fleet, absl::string_view name, std::vector<GroupRule> rules);
  // For groups of the program's own, whose names users cannot give: `rules()` makes them when there
  // is none, and DropIfEmpty undoes it.
  template <class Rules>
  GroupId FindOrDefine(const Fleet& fleet, const std::string& name, const Rules& rules) {
    const auto found = by_name_.find(name);
    if (found != by_name_.end()) return GroupId{found->second};
    const GroupId group = Insert(fleet, name, rules());
    groups_[Index(group)].is_own = true;
    return group;
  }
  void DropIfEmpty(GroupId group);
  // kFailedPrecondition while it has members; kNotFound.
  absl::Status Remove(absl::string_view name);
  absl::StatusOr<GroupId> Find(absl::string_view name) const;  // kNotFound
  absl::string_view name(GroupId group) const { return groups_[Index(group)].name; }
  uint32_t members(GroupId group) const { return groups_[Index(group)].members; }

  void AddMember(GroupId group, NodeId node);
  void RemoveMember(GroupId group, NodeId node);

  // Behind each node that joins, and before one goes. Around a change of labels both: the members
  // there move to the node's new domains.
  void AddNode(const Fleet& fleet, NodeId node);
  void RemoveNode(NodeId node);

  // What the rules of a group say of a further member on the node of `row`: 0 = nothing against it;
  // kForbidden = a required rule; else a penalty for those that are not, 1 and more.
  // Replicas replay entries of feature level 1 with it, so it must not change.
  static constexpr float kForbidden = std::numeric_limits<float>::infinity();
  float Judge(GroupId group, size_t row) const;

  // The rest is for the scheduler's internals and may change.

  // A rule with its counts. Valid until groups are defined, changed or removed.
  struct RuleView {
    const GroupRule& rule;
    const DomainCounts& counts;
    const NodePartition* topology;  // null: each node is a domain, numbered by its row
    uint32_t number;                // as in MemberLog; reused
    uint64_t serial;                // never reused

    uint32_t DomainOf(size_t row) const {
      return topology == nullptr ? static_cast<uint32_t>(row) : topology->DomainOf(row);
    }
  };
  size_t rule_count(GroupId group) const { return groups_[Index(group)].rules.size(); }
  RuleView rule(GroupId group, size_t position) const;

  // The groups that users defined, sorted by name: all, or those with a member on `node`.
  std::vector<GroupId> List(NodeId node = kNoNode) const;
  // The number of members on each row that has any, in no order.
  const memory::FlatMap<uint32_t, uint32_t>& members_by_row(GroupId group) const {
    return groups_[Index(group)].nodes;
  }
  std::vector<NodeId> MemberNodes(GroupId group) const;  // sorted
  // Whether any member has Demand::has_selector.
  bool has_selectors(GroupId group) const { return groups_[Index(group)].selectors > 0; }
  void CountSelectors(GroupId group, int32_t members) {
    groups_[Index(group)].selectors += members;
  }

  // The domains of a label, and how many required affinity groups each one hosts.
  struct TopologyView {
    const NodePartition& domains;
    absl::Span<const uint32_t> affinity_groups;  // by domain
    uint64_t serial;                             // changes when the domains are numbered again
  };
  TopologyView topology(const RuleView& rule) const;       // the rule must have a label
  const ChangeLog& node_log() const { return node_log_; }  // rows whose domains may have changed
  const Headroom& headroom() const { return headroom_; }

  // Two parallel logs of the counts that changed.
  struct MemberLog {
    ChangeLog rules;
    ChangeLog domains;
  };
  const MemberLog& member_log() const { return member_log_; }

 private:
  static constexpr uint32_t kNoDomain = NodePartition::kNoDomain;

  struct Topology {
    PooledName key{};    // empty: this slot is free
    uint32_t rules = 0;  // that use it
    NodePartition domains{};
    std::vector<uint32_t> affinity_groups{};
    uint64_t serial = 0;
  };

  struct Rule {
    GroupRule rule{};
    size_t topology = 0;
    uint32_t number = 0;
    uint64_t serial = 0;
    DomainCounts members{};
  };

  struct Group {
    std::string name{};
    std::vector<Rule> rules{};
    memory::FlatMap<uint32_t, uint32_t> nodes{};  // members on each row that has any
    uint32_t members = 0;
    int32_t selectors = 0;
    bool is_own = false;  // the program's
  };

  static size_t Index(GroupId group) { return static_cast<uint32_t>(group); }
  GroupId Insert(const Fleet& fleet, absl::string_view name, std::vector<GroupRule> rules);
  void AddRules(const Fleet& fleet, GroupId group, std::vector<GroupRule> rules);
  void ReleaseTopologies(const Group& group, const std::vector<Rule>& rules);
  void Erase(GroupId group);
  size_t UseTopology(const Fleet& fleet, absl::string_view key);
  void EnterNode(const Fleet& fleet, size_t row, Topology& topology);
  void AssignDomain(size_t row, std::optional<absl::string_view> value, Topology& topology);
  void CountAffinityGroup(const Rule& rule, uint32_t domain, int32_t sign);
  uint32_t DomainOf(const Rule& rule, size_t row) const;
  uint32_t Fewest(const Rule& rule) const;
  float JudgeRule(const Rule& rule, size_t row) const;
  void CountNode(size_t row, int32_t sign);
  void CountInDomains(Group& group, size_t row, int32_t by);

  std::vector<Topology> topologies_;
  std::vector<Group> groups_;
  SlotSet numbers_;
  memory::FlatMap<std::string, uint32_t> by_name_;
  uint32_t nodes_ = 0;
  std::vector<absl::InlinedVector<GroupId, 4>> groups_on_row_;  // those with a member there
  uint64_t last_serial_ = 0;
  MemberLog member_log_;
  ChangeLog node_log_;
  Headroom headroom_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_STATE_GROUPS_H_
