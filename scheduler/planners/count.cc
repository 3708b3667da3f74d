// Counts how many copies of a VM fit, by placing them and rolling back.

#include <algorithm>
#include <utility>
#include <vector>

#include "scheduler/planners/affinity_domains.h"
#include "scheduler/planners/batch.h"
#include "scheduler/search/query.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kCopiesPerBudget = 1000;

struct Count {
  size_t copies = 0;
  bool lacks_room = false;  // false: it ended at the quota or at `at_most`
};

absl::StatusOr<Count> CountGreedily(Engine& engine, const VmToPlace& vm, size_t at_most,
                                    absl::FunctionRef<bool()> is_cancelled) {
  Transaction transaction(engine.journal);
  for (size_t count = 0; count < at_most;) {
    const WorkBudget budget(engine);
    for (size_t i = 0; i < kCopiesPerBudget && count < at_most; ++i, ++count) {
      if (is_cancelled()) return absl::CancelledError();
      if (budget.IsExhausted()) return BudgetExhaustedError();
      const Decision decision = PlanPlacement(engine, transaction, vm);
      if (decision.is_placed()) continue;
      if (decision.verdict == Decision::Verdict::kPluginFailed)
        return absl::FailedPreconditionError(engine.plugins.failure());
      return Count{.copies = count, .lacks_room = decision.verdict == Decision::Verdict::kNoFit};
    }
  }
  return Count{.copies = at_most};
}

// Pairs of an upper bound above `copies` and its domain, the highest bound first.
std::vector<std::pair<uint64_t, uint32_t>> FindLargerDomains(Engine& engine, const Claim& claim,
                                                             const GroupTable::RuleView& rule,
                                                             size_t copies) {
  const Query query(engine, claim);
  NodeSet nodes = engine.index.schedulable();
  for (const auto& [constraint, reason] : query.constraints().hard()) {
    // A spread rule can admit a node later that it rejects now.
    if (reason != Misfit::kGroup) nodes = constraint->Keep(nodes, 0);
  }
  const std::vector<DomainBound> bounds = ComputeDomainBounds(engine.ledger, rule, nodes, claim);
  std::vector<std::pair<uint64_t, uint32_t>> larger;
  for (uint32_t domain = 0; domain < bounds.size(); ++domain) {
    if (bounds[domain].copies > copies) larger.emplace_back(bounds[domain].copies, domain);
  }
  std::sort(larger.rbegin(), larger.rend());
  return larger;
}

// The rows outside `domain`, and those that the claim excludes already.
std::vector<uint64_t> RowsOutside(const Fleet& fleet, const Claim& claim,
                                  const GroupTable::RuleView& rule, uint32_t domain) {
  std::vector<uint64_t> inside(fleet.rows() / 64 + 1);
  AddDomainRows(rule, domain, inside);
  std::vector<uint64_t> rows;
  if (claim.excluded_rows != nullptr) rows = *claim.excluded_rows;
  rows.resize(inside.size());
  for (size_t i = 0; i < rows.size(); ++i) rows[i] |= ~inside[i];
  return rows;
}

}  // namespace

absl::StatusOr<size_t> CountPlacements(Engine& engine, const VmToPlace& vm, size_t at_most,
                                       absl::FunctionRef<bool()> is_cancelled) {
  absl::StatusOr<Count> count = CountGreedily(engine, vm, at_most, is_cancelled);
  if (!count.ok()) return count.status();
  size_t best = count->copies;
  const auto affinity = FindOpenAffinity(engine.ledger, vm.claim);
  if (!affinity || best == 0 || !count->lacks_room || vm.node != kNoNode) return best;
  const WorkBudget budget(engine);
  for (const auto& [bound, domain] : FindLargerDomains(engine, vm.claim, *affinity, best)) {
    if (bound <= best || !count->lacks_room) break;
    if (budget.IsExhausted()) return BudgetExhaustedError();
    const std::vector<uint64_t> outside =
        RowsOutside(engine.ledger.fleet(), vm.claim, *affinity, domain);
    VmToPlace confined = vm;
    confined.claim.excluded_rows = &outside;
    count = CountGreedily(engine, confined, at_most, is_cancelled);
    if (!count.ok()) return count.status();
    best = std::max(best, count->copies);
  }
  return best;
}

}  // namespace blixard::scheduler
