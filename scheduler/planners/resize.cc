// Changes a VM in place. Only what the change adds is checked, since the VM already has the rest.

#include <algorithm>
#include <optional>

#include "absl/types/span.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/planners/place.h"
#include "scheduler/search/query.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

using Verdict = Decision::Verdict;

// The node-wide amounts of `to` that are larger than in `from`.
Demand GrowingAmounts(const Demand& from, const Demand& to) {
  Demand growing;
  for (const Dimension& dimension : kDimensions) {
    const uint32_t wanted = to.resources.*dimension.amount;
    if (wanted > from.resources.*dimension.amount) growing.resources.*dimension.amount = wanted;
  }
  const auto had = absl::MakeSpan(from.others).first(from.other_count);
  for (const Demand::Other& other : absl::MakeSpan(to.others).first(to.other_count)) {
    const auto* old = std::ranges::find(had, other.kind, &Demand::Other::kind);
    if (old == had.end() || other.amount > old->amount) {
      growing.others[growing.other_count++] = other;
    }
  }
  return growing;
}

Misfit CheckNewNodeConstraints(const ProfileView& node, const VmSpec& from, const VmSpec& to) {
  for (const LabelExpression& expression : to.required) {
    const bool is_new = !std::ranges::contains(from.required, expression);
    if (is_new && !node.Matches(expression)) return Misfit::kLabels;
  }
  if (to.alternatives != from.alternatives && !node.MatchesAlternatives(to)) {
    return Misfit::kLabels;
  }
  const auto is_newly_untolerated = [&](const Taint& taint) {
    return taint.effect == TaintEffect::kNoSchedule && Tolerates(from.tolerations, taint) &&
           !Tolerates(to.tolerations, taint);
  };
  return std::ranges::any_of(node.taints(), is_newly_untolerated) ? Misfit::kTaint : Misfit::kNone;
}

Misfit CheckNewConstraints(Engine& engine, const Claim& from, size_t row, const Claim& to) {
  const Misfit misfit =
      CheckNewNodeConstraints(engine.ledger.fleet().attributes(row), *from.vm, *to.vm);
  Claim joining = to;
  joining.group_count = 0;
  const auto had = absl::MakeSpan(from.groups).first(from.group_count);
  for (const auto group : absl::MakeSpan(to.groups).first(to.group_count)) {
    if (!std::ranges::contains(had, group)) joining.groups[joining.group_count++] = group;
  }
  if (misfit != Misfit::kNone || joining.group_count == 0) return misfit;
  // Spread depends on the VM's other constraints, so this takes a whole query.
  const Query query(engine, joining);
  for (const auto& [constraint, reason] : query.constraints().hard()) {
    if (reason == Misfit::kGroup && constraint->Violations(row) > 0) return reason;
  }
  return Misfit::kNone;
}

// The VM must not be booked. It is checked against the pools that it joins or takes more of.
Decision CheckPools(const Fleet& fleet, const Demand& from, size_t row, const Demand& to) {
  Decision refusal;
  PoolTable::ForEachClaim(to, [&](PoolId id, uint64_t wanted) {
    std::optional<uint64_t> had;
    PoolTable::ForEachClaim(from, [&](PoolId old, uint64_t amount) {
      if (old == id) had = amount;
    });
    const PoolTable::Pool& pool = fleet.pools().at(id);
    if (wanted > had && !pool.HasRoom(wanted))
      refusal = {.misfit = Misfit::kPoolCapacity, .pool = id};
    if (!had && !fleet.attributes(row).MatchesAll(pool.spec.selector))
      refusal = {.misfit = Misfit::kPoolReach, .pool = id};
  });
  return refusal;
}

std::optional<QuotaExcess> FindExcess(const Ledger& ledger, const Claim& from, const Claim& to) {
  if (!to.counts_for_tenant) return std::nullopt;
  const bool was_counted = from.counts_for_tenant && from.tenant == to.tenant;
  return TenantTable::FindExcess(ledger.tenants().at(to.tenant), *to.vm,
                                 was_counted ? from.vm : nullptr);
}

}  // namespace

Decision PlanResize(Engine& engine, const Claim& from, const Holding& holding, const Claim& to,
                    NewConstraints constraints) {
  Transaction transaction(engine.journal);
  transaction.Release(from, holding);
  if (const auto excess = FindExcess(engine.ledger, from, to)) {
    return {.verdict = Verdict::kOverQuota, .excess = *excess};
  }
  const size_t row = Fleet::RowOf(holding.node);
  const Claim growth = {.vm = to.vm,
                        .demand = GrowingAmounts(from.demand, to.demand),
                        .tenant = to.tenant,
                        .exclusions = to.FindHeldCapacity()};
  const ResizedParts parts =
      ResizeParts(engine.ledger.fleet().parts(row), from.demand, holding, to.demand);
  Misfit misfit = CheckNode(engine, growth, holding.node, CheckFor::kResize);
  // The VM's cell resources were checked without its cells.
  if (misfit == Misfit::kNone || misfit == Misfit::kCellResource) misfit = parts.misfit;
  const Decision by_pools = CheckPools(engine.ledger.fleet(), from.demand, row, to.demand);
  if (misfit == Misfit::kNone && by_pools.misfit != Misfit::kNone) return by_pools;
  if (misfit == Misfit::kNone && constraints == NewConstraints::kEnforce) {
    misfit = CheckNewConstraints(engine, from, row, to);
  }
  if (misfit != Misfit::kNone) return {.verdict = Verdict::kNoFit, .misfit = misfit};
  transaction.Allocate(to, parts.holding);
  transaction.Commit();
  return {.verdict = Verdict::kPlaced, .holding = parts.holding};
}

}  // namespace blixard::scheduler
