#include "scheduler/operations/trial.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/node_set.h"
#include "scheduler/planners/batch.h"
#include "scheduler/planners/explain.h"
#include "scheduler/search/memory_limit.h"
#include "scheduler/state/cell_locality.h"

namespace blixard::scheduler {
namespace {

struct ListBatch final : Batch {
  explicit ListBatch(absl::Span<const VmToPlace> list) : vms(list) {}

  std::optional<VmToPlace> Next(Transaction& /*transaction*/) override { return vms[next++]; }
  void OnDecision(Transaction& /*transaction*/, const VmToPlace& /*vm*/,
                  const Decision& decision) override {
    decisions.push_back(decision);
  }
  bool Restart() override {
    next = 0;
    decisions.clear();
    return true;
  }

  const absl::Span<const VmToPlace> vms;
  size_t next = 0;
  std::vector<Decision> decisions;
};

}  // namespace

std::vector<Decision> PlaceAll(Engine& engine, absl::Span<const VmToPlace> vms) {
  ListBatch batch(vms);
  PlanBatch(engine, {.vms = vms.size(), .at_least = vms.size()}, batch);
  return std::move(batch.decisions);
}

BlockedVm ExplainSearch(Engine& engine, uint64_t vm, const Claim& claim, const Decision& decision) {
  if (decision.verdict == Decision::Verdict::kPluginFailed)
    return {vm, Misfit::kFilter, engine.plugins.failure()};
  Refusal refusal = CountReasons(engine, claim, Nearest::kSkip);
  refusal.reasons[static_cast<size_t>(Misfit::kNone)] = 0;
  refusal.reasons[static_cast<size_t>(Misfit::kCordoned)] = 0;
  Misfit reason = MostCommonReason(AmongEligibleNodes(refusal));
  if (reason == Misfit::kNone) reason = MostCommonReason(refusal);
  if (reason == Misfit::kNone) reason = Misfit::kCordoned;
  return {vm, reason, DescribeMainFilter(refusal, reason)};
}

BlockedVm ExplainCheck(const Engine& engine, uint64_t vm, Misfit misfit) {
  return {vm, misfit, misfit == Misfit::kFilter ? engine.plugins.DescribeRejection() : ""};
}

BlockedVm ExplainCheck(Engine& engine, uint64_t vm, const Claim& claim,
                       const NodeVerdict& verdict) {
  const Misfit misfit = verdict.misfit;
  for (const Exclusion* rule = claim.exclusions; rule != nullptr; rule = rule->next) {
    if (rule->reason == misfit && rule->Contains(Fleet::RowOf(verdict.node)))
      return {vm, misfit, DescribeReason(misfit, rule->name)};
  }
  if (misfit == Misfit::kFilter && ExceedsMemoryLimit(engine, claim, Fleet::RowOf(verdict.node)))
    return {vm, misfit, DescribeFilter(kMemoryLimitName)};
  if (misfit != Misfit::kPoolReach && misfit != Misfit::kPoolCapacity && misfit != Misfit::kCpu) {
    return ExplainCheck(engine, vm, misfit);
  }
  return {vm, misfit, DescribeReason(misfit, Query(engine, claim).Check(verdict.node).filter)};
}

BlockedVm ExplainImmovable(const ResidentVm& vm) {
  const bool has_local_disks = vm.claim.vm != nullptr && vm.claim.vm->local_disks;
  return {.vm = vm.id, .message = has_local_disks ? "it has local disks" : ""};
}

void Exclude(std::vector<uint64_t>& rows, size_t row) {
  rows.resize(std::max(rows.size(), row / 64 + 1));
  SetBit(absl::MakeSpan(rows), row, true);
}

bool FitsAsGiven(const Fleet& fleet, const Demand& demand, const Holding& holding) {
  const NodeParts& parts = fleet.parts(Fleet::RowOf(holding.node));
  if (!fleet.HasRoom(holding.node, demand) || !CanHave(parts, demand, holding)) return false;
  for (size_t i = 0; i < parts.device_count; ++i) {
    if ((holding.devices >> i & 1) != 0 && parts.devices[i].free < demand.device_share) {
      return false;
    }
  }
  return FitsLocally(parts, demand, holding) &&
         (demand.cells == 0 || (holding.cells & ~CellsThatFit(parts, demand)) == 0);
}

bool PartsFit(const NodeParts& parts, const Demand& demand) {
  if (CheckParts(parts, demand) != Misfit::kNone) return false;
  return demand.cells == 0 || parts.cell_count == 0 ||
         std::popcount(CellsThatFit(parts, demand)) >= demand.cells;
}

}  // namespace blixard::scheduler
