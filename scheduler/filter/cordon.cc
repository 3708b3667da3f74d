// A cordoned node takes no new VMs. Neither does one that is unavailable, or that the claim
// excludes.

#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {
namespace {

class NotCordoned final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override { return context_.fleet().room(row).cordoned; }
  Stage stage() const override { return Stage::kBuiltIn; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return Intersect(set, context_.index.schedulable().words, context_.arena);
  }
};

class NotListed final : public Constraint {
 public:
  NotListed(const FilterContext& context, Bitmap rows, absl::string_view name = {},
            float penalty = 0)
      : Constraint(context), rows_(rows), name_(name), penalty_(penalty) {}

  absl::string_view name() const override { return name_; }

  uint32_t Violations(size_t row) const override {
    return row / 64 < rows_.size() && (rows_[row / 64] >> row % 64 & 1) != 0;
  }
  float Penalty(uint32_t violations) const override { return violations > 0 ? penalty_ : 0; }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    if (limit > 0) return set;
    return Subtract(set, PadBitmap(rows_, set.words.size(), context_.arena), context_.arena);
  }

 private:
  const Bitmap rows_;
  const absl::string_view name_;
  const float penalty_;
};

class SparesHeldCapacity final : public Constraint {
 public:
  SparesHeldCapacity(const FilterContext& context, const Exclusion* rule)
      : Constraint(context), rule_(*rule) {}

  absl::string_view name() const override { return rule_.name; }
  uint32_t Violations(size_t row) const override {
    if (!rule_.Contains(row)) return 0;
    const Fleet& fleet = context_.fleet();
    const Demand& demand = context_.claim.demand;
    // The capacity filter rejects such a row anyway.
    if (fleet.room(row).free[0] < int64_t{demand.resources.vcpu_milli}) return 0;
    return rule_.held->IsNeeded(fleet, row, fleet.BindDisk(demand, Fleet::IdOfRow(row)),
                                rule_.rank);
  }

  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    const absl::Span<uint64_t> denied = PadBitmap({}, set.words.size(), context_.arena);
    const NodeSet listed =
        Intersect(set, PadBitmap(*rule_.rows, set.words.size(), context_.arena), context_.arena);
    listed.ForEach([&](size_t row) { SetBit(denied, row, Violations(row) > 0); });
    context_.work += listed.count;
    return Subtract(set, denied, context_.arena);
  }

 private:
  const Exclusion& rule_;
};

void AddCordonConstraints(Constraints& constraints) {
  constraints.AddHard<NotCordoned>(Misfit::kCordoned);
  const Claim& claim = constraints.claim();
  if (claim.excluded_rows)
    constraints.AddHard<NotListed>(Misfit::kCordoned, Bitmap(*claim.excluded_rows));
  AddExclusions(constraints, Misfit::kCordoned);
  // An avoided node loses against a better packing score, but not against measured overload or the
  // VM's own preferences.
  if (claim.avoided_rows) constraints.AddSoft<NotListed>(Bitmap(*claim.avoided_rows), "", 1.9F);
  // A search tries these nodes last anyway. The penalty is for rebalancing and explanations.
  if (claim.last_resort_rows)
    constraints.AddSoft<NotListed>(Bitmap(*claim.last_resort_rows), "", 10 * kPreferencePenalty);
}

}  // namespace

void AddExclusions(Constraints& constraints, Misfit reason) {
  for (const Exclusion* rule = constraints.claim().exclusions; rule != nullptr; rule = rule->next) {
    if (rule->reason != reason) continue;
    if (rule->held != nullptr) {
      // The reserve rejects every node, so it is the reason to report.
      if (!FindExceededReserve(constraints.context()))
        constraints.AddHard<SparesHeldCapacity>(reason, rule);
    } else {
      constraints.AddHard<NotListed>(reason, Bitmap(*rule->rows), rule->name);
    }
  }
}

constinit const Filter kCordonFilter = {
    .reason = Misfit::kCordoned,
    .message = "cordoned",
    .add = AddCordonConstraints,
    .limits_resize = false,
    .describe = [](absl::string_view phrase) { return std::string(phrase); }};

}  // namespace blixard::scheduler
