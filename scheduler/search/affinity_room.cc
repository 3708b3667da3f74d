#include "scheduler/search/affinity_room.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/types/span.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/search/roomiest_domain.h"
#include "scheduler/state/groups.h"

namespace blixard::scheduler {
namespace {

using RuleView = GroupTable::RuleView;

// For starting a group without room. It outweighs the packing scores, which are larger for GPUs,
// but not unneeded hardware or a preferred group rule.
float NoRoomPenalty(const Claim& claim) { return claim.demand.devices > 0 ? 0.8F : 0.08F; }

// For the first member of a group that shares a label domain.
class InRoomiestDomain final : public Constraint {
 public:
  InRoomiestDomain(const FilterContext& context, const RuleView& rule, const Constraints& others)
      : Constraint(context), rule_(rule), others_(others), preferences_(others.soft().size()) {}

  uint32_t Violations(size_t row) const override { return rule_.DomainOf(row) != Roomiest(); }
  float Penalty(uint32_t violations) const override {
    return violations > 0 ? NoRoomPenalty(context_.claim) : 0;
  }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    if (limit > 0) return set;
    const absl::Span<uint64_t> words = PadBitmap({}, set.words.size(), context_.arena);
    if (Roomiest() != NodePartition::kNoDomain) {
      for (const auto& [index, bits] : rule_.topology->words(Roomiest())) words[index] = bits;
    }
    return Intersect(set, words, context_.arena);
  }

 private:
  uint32_t Roomiest() const {
    if (!roomiest_) roomiest_ = FindRoomiest();
    return *roomiest_;
  }

  NodeSet FindAllowed() const {
    NodeSet nodes = context_.index.schedulable();
    Thresholds thresholds;
    for (const auto& [constraint, reason] : others_.hard()) {
      if (constraint->stage() == Stage::kPrefilter) nodes = constraint->Keep(nodes, 0);
      constraint->Require(thresholds);
    }
    // The totals of the domains say nothing about GPU models and extended resources.
    if (thresholds.any_gpu_model == 0 && thresholds.all_extended == 0) return nodes;
    context_.work += nodes.words.size() / 4;
    return KeepMeeting(nodes, context_.index.columns(), thresholds, context_.arena);
  }

  // Looks among the nodes that the VM prefers, and then among all that it may use.
  uint32_t FindRoomiest() const {
    const NodeSet allowed = FindAllowed();
    NodeSet preferred = allowed;
    for (const Constraint* constraint : others_.soft().first(preferences_)) {
      if (const NodeSet kept = constraint->Keep(preferred, 0); kept.count > 0) preferred = kept;
    }
    const uint32_t domain = FindRoomiestDomain(context_, rule_, preferred);
    if (domain != NodePartition::kNoDomain || preferred.count == allowed.count) return domain;
    return FindRoomiestDomain(context_, rule_, allowed);
  }

  const RuleView rule_;
  const Constraints& others_;
  const size_t preferences_;  // the soft constraints before this one
  mutable std::optional<uint32_t> roomiest_;
};

// For the first member of a group that shares a node. Room for 16 such VMs is enough, so small
// groups do not use up the empty nodes. Each halving of that is one violation.
class OnRoomyNode final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    uint32_t level = 0;
    while (level < kLevels && !context_.index.tree().node(row).MayMeet(RoomAt(level))) ++level;
    return level;
  }
  float Penalty(uint32_t violations) const override {
    return NoRoomPenalty(context_.claim) * static_cast<float>(violations) / kLevels;
  }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    if (limit >= kLevels) return set;
    context_.work += set.words.size() / 4;
    return KeepMeeting(set, context_.index.columns(), RoomAt(limit), context_.arena);
  }
  void RequireWithin(uint32_t limit, Thresholds& thresholds) const override {
    if (limit >= kLevels) return;
    std::ranges::transform(thresholds.amounts, RoomAt(limit).amounts, thresholds.amounts.begin(),
                           std::ranges::max);
  }

 private:
  static constexpr uint32_t kLevels = 4;

  Thresholds RoomAt(uint32_t level) const {
    const Demand& demand = context_.claim.demand;
    const auto times = [&](uint64_t amount) {
      return static_cast<uint32_t>(std::min<uint64_t>(amount << (kLevels - level), INT32_MAX));
    };
    Thresholds room;
    room.AtLeast(Most::kVcpu, times(demand.resources.vcpu_milli))
        .AtLeast(Most::kMemory, times(demand.resources.memory_mib));
    if (demand.resources.disk_gib > 0) room.AtLeast(Most::kDisk, times(demand.resources.disk_gib));
    if (demand.devices > 0)
      room.AtLeast(Most::kWholeGpus, times(demand.devices) * demand.device_share / kWholeDevice);
    return room;
  }
};

// For a VM that is free to go elsewhere.
class OutsideHeadroom final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override { return headroom().Contains(row); }
  float Penalty(uint32_t violations) const override {
    return violations > 0 ? NoRoomPenalty(context_.claim) / 4 : 0;
  }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    if (limit > 0) return set;
    return Subtract(set, PadBitmap(headroom().words(), set.words.size(), context_.arena),
                    context_.arena);
  }
  bool is_rarely_violated() const override { return true; }

 private:
  const Headroom& headroom() const { return context_.ledger.groups().headroom(); }
};

}  // namespace

void AddAffinityRoom(Constraints& constraints) {
  const Ledger& ledger = constraints.context().ledger;
  bool has_domain = false;
  ledger.ForEachRule(constraints.claim(), [&](const RuleView& rule) {
    if (rule.rule.kind != GroupRuleKind::kTogether || !rule.rule.required) return;
    const bool is_first = rule.counts.occupied().empty();
    if (is_first && rule.topology == nullptr) return constraints.AddSoft<OnRoomyNode>();
    if (is_first) constraints.AddSoft<InRoomiestDomain>(rule, constraints);
    has_domain = true;
  });
  const size_t claimed = ledger.groups().headroom().size();
  if (!has_domain && claimed > 0 && claimed < ledger.fleet().size())
    constraints.AddSoft<OutsideHeadroom>();
}

}  // namespace blixard::scheduler
