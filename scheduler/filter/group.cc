// Affinity, anti-affinity and topology spread among the members of a placement group.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/state/groups.h"

namespace blixard::scheduler {
namespace {

using RuleView = GroupTable::RuleView;

class RuleConstraint : public Constraint {
 public:
  RuleConstraint(const FilterContext& context, const RuleView& rule)
      : Constraint(context), rule_(rule) {}

  Stage stage() const override { return Stage::kPrefilter; }

 protected:
  ~RuleConstraint() = default;

  uint32_t MembersAt(size_t row) const { return rule_.counts.at(rule_.DomainOf(row)); }
  Bitmap Crowded(uint32_t limit) const {
    return context_.sets.Crowded(rule_, limit, context_.arena);
  }

  const RuleView rule_;
};

// A node without the topology label satisfies no rule.
class HasDomain final : public RuleConstraint {
 public:
  using RuleConstraint::RuleConstraint;

  uint32_t Violations(size_t row) const override {
    return rule_.DomainOf(row) == NodePartition::kNoDomain;
  }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    if (limit > 0) return set;
    return Intersect(set, context_.sets.WithLabel(rule_.rule.key), context_.arena);
  }
};

// The domain must already have a member.
class Affinity final : public RuleConstraint {
 public:
  using RuleConstraint::RuleConstraint;

  uint32_t Violations(size_t row) const override { return MembersAt(row) == 0; }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    return limit > 0 ? set : Intersect(set, Crowded(0), context_.arena);
  }
};

// The domain may have only so many members already: none for anti-affinity, and fewer than the
// emptiest usable domain plus the skew for a spread rule. Each further member is one violation.
class MemberLimit final : public RuleConstraint {
 public:
  MemberLimit(const FilterContext& context, const RuleView& rule, uint32_t fewest)
      : RuleConstraint(context, rule) {
    if (rule.rule.kind != GroupRuleKind::kSpread) return;
    skew_ = std::min(rule.rule.max_skew, kMaxAmount);
    allowed_ = fewest + skew_ - 1;
  }

  uint32_t Violations(size_t row) const override {
    return std::max(MembersAt(row), allowed_) - allowed_;
  }
  float Penalty(uint32_t violations) const override {
    return violations == 0 ? 0 : static_cast<float>(violations + skew_);
  }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    if (rule_.counts.NextCountAbove(allowed_ + limit) == 0) return set;
    return Subtract(set, Crowded(allowed_ + limit), context_.arena);
  }
  uint32_t NextLevel(uint32_t violations) const override {
    const uint32_t members = allowed_ + violations;
    return std::max(rule_.counts.NextCountAbove(members), members + 1) - allowed_;
  }

 private:
  uint32_t skew_ = 0;
  uint32_t allowed_ = 0;
};

// The domains that a VM may use: those with a node that passes its cordon, selector, taint,
// reservation, pool and affinity constraints. As in Kubernetes, a domain that is merely full still
// counts.
class UsableDomains {
 public:
  // Takes the constraints added so far.
  explicit UsableDomains(const Constraints& constraints)
      : constraints_(constraints),
        context_(constraints.context()),
        end_(constraints.hard().size()) {}

  // The member count of the emptiest one, or a lower number that rejects the same nodes.
  uint32_t FewestMembers(const RuleView& rule) {
    const size_t all_nodes = context_.fleet().size();
    const uint32_t floor =
        rule.counts.Minimum(rule.topology ? rule.topology->domain_count() : all_nodes);
    const bool rejects_none = rule.counts.NextCountBelow(UINT32_MAX) - floor < rule.rule.max_skew;
    if (rejects_none) return floor;
    if (!nodes_) nodes_ = FindNodes();
    NodeSet nodes = *nodes_;
    if (nodes.count == all_nodes) return floor;
    if (rule.topology && rule.topology->row_count() < all_nodes) {
      nodes = Intersect(nodes, context_.sets.WithLabel(rule.rule.key), context_.arena);
    }
    return nodes.count == 0 ? floor : context_.sets.FewestMembers(rule, nodes, context_.arena);
  }

 private:
  NodeSet FindNodes() const {
    NodeSet nodes = context_.index.schedulable();
    for (const auto& [constraint, reason] : constraints_.hard().first(end_)) {
      if (reason == Misfit::kLabels || reason == Misfit::kTaint || reason == Misfit::kReserved ||
          reason == Misfit::kPoolReach || reason == Misfit::kGroup) {
        nodes = constraint->Keep(nodes, 0);
        context_.work += nodes.words.size() / 32;
      }
    }
    return nodes;
  }

  const Constraints& constraints_;
  const FilterContext& context_;
  const size_t end_;
  std::optional<NodeSet> nodes_;
};

template <class T, class... Args>
void AddAs(const RuleView& rule, Constraints& constraints, const Args&... args) {
  if (rule.rule.required) return constraints.AddHard<T>(Misfit::kGroup, rule, args...);
  constraints.AddSoft<T>(rule, args...);
}

void AddDomainConstraints(const RuleView& rule, Constraints& constraints) {
  const bool has_members = !rule.counts.occupied().empty();
  if (has_members && rule.rule.kind == GroupRuleKind::kTogether) {
    return AddAs<Affinity>(rule, constraints);
  }
  if (rule.topology && rule.topology->row_count() < constraints.context().fleet().size()) {
    AddAs<HasDomain>(rule, constraints);
  }
}

void AddGroupConstraints(Constraints& constraints) {
  const Ledger& ledger = constraints.context().ledger;
  ledger.ForEachRule(constraints.claim(),
                     [&](const RuleView& rule) { AddDomainConstraints(rule, constraints); });
  UsableDomains usable(constraints);
  ledger.ForEachRule(constraints.claim(), [&](const RuleView& rule) {
    if (rule.rule.kind == GroupRuleKind::kTogether || rule.counts.occupied().empty()) return;
    const bool is_spread = rule.rule.kind == GroupRuleKind::kSpread;
    AddAs<MemberLimit>(rule, constraints, is_spread ? usable.FewestMembers(rule) : 0);
  });
}

}  // namespace

constinit const Filter kGroupFilter = {
    .reason = Misfit::kGroup, .message = "group rule violation", .add = AddGroupConstraints};

}  // namespace blixard::scheduler
