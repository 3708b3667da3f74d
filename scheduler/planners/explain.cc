#include "scheduler/planners/explain.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/search/select_node.h"

namespace blixard::scheduler {
namespace {

bool IsCapacity(Misfit reason) { return reason >= Misfit::kVcpu && reason <= Misfit::kDisk; }

void FindNearest(Engine& engine, NodeSet too_full, const Resources& want, Refusal& refusal) {
  // Leaves out the overcommitted nodes that have enough free but are physically too small.
  Thresholds enough;
  bool exceeds_a_host = false;
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const uint32_t wanted = want.*kDimensions[i].amount;
    if (wanted > 0) enough.AtLeast(static_cast<Most>(i), wanted);
    exceeds_a_host |= wanted > engine.ledger.fleet().least_physical_limit(i);
  }
  if (exceeds_a_host) {
    const NodeSet roomy = KeepMeeting(too_full, engine.index.columns(), enough, engine.scratch);
    too_full = Subtract(too_full, roomy.words, engine.scratch);
  }
  if (too_full.count == 0) return;
  const size_t row = FindSmallestShortfall(too_full, engine.index.columns(), want, engine.scratch);
  refusal.nearest = Fleet::IdOfRow(row);
  for (size_t i = 0; i < kDimensions.size(); ++i) {
    const double wanted = want.*kDimensions[i].amount;
    const double free = engine.ledger.fleet().room(row).free[i];
    if (wanted > 0 && wanted > free) refusal.lacks += (wanted - free) / wanted;
  }
}

// A plug-in's cache lets a node pass if its call has failed. The failure must still be reported.
void RepeatFailedPluginCalls(const Query& query, const NodeSet& fitting) {
  for (const auto& hard : query.constraints().hard()) {
    const Constraint& filter = *hard.constraint;
    if (hard.reason != Misfit::kFilter || filter.stage() != Constraint::Stage::kPrefilter) continue;
    fitting.ForEach([&](size_t row) { filter.Violations(row); });
  }
}

bool CanBeNamed(Misfit reason) {
  return (*std::ranges::find(kFilters, reason, &Filter::reason))->describe != nullptr;
}

void CountFilter(Misfit reason, absl::string_view name, size_t nodes, Refusal& refusal) {
  if (name.empty()) return;
  const auto place =
      std::ranges::upper_bound(refusal.filters, nodes, std::greater(), &FilterCount::nodes);
  refusal.filters.insert(
      place, {.name = std::string(name), .nodes = static_cast<uint32_t>(nodes), .reason = reason});
}

}  // namespace

Refusal CountReasons(Engine& engine, const Claim& claim, Nearest nearest) {
  const Query query(engine, claim);
  Refusal refusal = {.nodes = static_cast<uint32_t>(engine.ledger.fleet().size())};
  const auto count = [&](Misfit reason, size_t nodes) {
    refusal.reasons[static_cast<size_t>(reason)] += static_cast<uint32_t>(nodes);
  };
  NodeSet left = engine.index.schedulable();
  count(Misfit::kCordoned, refusal.nodes - left.count);
  NodeSet before_capacity;
  NodeSet after_capacity;
  for (const auto& [constraint, reason] : query.constraints().hard()) {
    if (left.count == 0) break;
    const NodeSet kept = constraint->Keep(left, 0);
    count(reason, left.count - kept.count);
    if (kept.count < left.count && CanBeNamed(reason)) {
      const size_t rejected = Subtract(left, kept.words, engine.scratch).FindFirst(0);
      CountFilter(reason, constraint->NameAt(rejected), left.count - kept.count, refusal);
    }
    if (IsCapacity(reason) && before_capacity.count == 0) before_capacity = left;
    if (IsCapacity(reason)) after_capacity = kept;
    left = kept;
    engine.work += left.words.size() / 32;
  }
  count(Misfit::kNone, left.count);
  RepeatFailedPluginCalls(query, left);
  if (nearest == Nearest::kFind && after_capacity.count < before_capacity.count) {
    FindNearest(engine, Subtract(before_capacity, after_capacity.words, engine.scratch),
                claim.demand.resources, refusal);
    engine.work += left.words.size() / 2;
  }
  return refusal;
}

Refusal AmongEligibleNodes(Refusal refusal) {
  for (const Misfit reason :
       {Misfit::kCordoned, Misfit::kLabels, Misfit::kTaint, Misfit::kReserved, Misfit::kPoolReach})
    refusal.nodes -= std::exchange(refusal.reasons[static_cast<size_t>(reason)], 0);
  return refusal;
}

Misfit MostCommonReason(const Refusal& refusal) {
  // Those nodes fit otherwise, so what the others lack does not matter.
  if (refusal.reasons[static_cast<size_t>(Misfit::kFailoverReserve)] > 0)
    return Misfit::kFailoverReserve;
  return static_cast<Misfit>(std::ranges::max_element(refusal.reasons) - refusal.reasons.begin());
}

std::string DescribeMainFilter(const Refusal& refusal, Misfit reason) {
  const auto own = std::ranges::find(refusal.filters, reason, &FilterCount::reason);
  const auto plugin = std::ranges::find(refusal.filters, Misfit::kFilter, &FilterCount::reason);
  std::string text = DescribeReason(reason, own == refusal.filters.end() ? "" : own->name);
  if (plugin == refusal.filters.end()) return own == refusal.filters.end() ? "" : text;
  const std::string filter = DescribeFilter(plugin->name);
  return reason == Misfit::kFilter || reason == Misfit::kNone ? filter
                                                              : absl::StrCat(text, ", or ", filter);
}

Explanation::Explanation(Engine& engine, const Claim& claim, NodeId node)
    : transaction_(engine.journal),
      chosen_(node != kNoNode ? node : SelectNode(engine, transaction_, claim)),
      query_(engine, claim) {}

std::vector<RankedNode> Explanation::BestNodes(size_t count) const {
  std::vector<RankedNode> nodes;
  if (count == 0 || chosen_ == kNoNode) return nodes;
  query_.engine().index.schedulable().ForEach([&](size_t row) {
    if (query_.constraints().FindViolated(row) != nullptr) return;
    nodes.push_back({.node = Fleet::IdOfRow(row), .score = query_.Score(row)});
  });
  const auto end = nodes.begin() + static_cast<std::ptrdiff_t>(std::min(count, nodes.size()));
  std::ranges::partial_sort(nodes, end, {}, [&](const RankedNode& each) {
    return std::tuple(each.node != chosen_, each.score, each.node);
  });
  nodes.erase(end, nodes.end());
  return nodes;
}

}  // namespace blixard::scheduler
