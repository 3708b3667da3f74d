#include "scheduler/search/memory_limit.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>

#include "scheduler/search/load_penalty.h"

namespace blixard::scheduler {
namespace {

// LoadPenalty ranks the violating nodes last, so a search rarely meets one.
class MemoryLimit final : public Constraint {
 public:
  MemoryLimit(const FilterContext& context, const Engine& engine)
      : Constraint(context), engine_(engine) {}

  uint32_t Violations(size_t row) const override {
    return ExceedsMemoryLimit(engine_, context_.claim, row);
  }
  absl::string_view name() const override { return kMemoryLimitName; }

 private:
  const Engine& engine_;
};

// A rebalancing plan has added up the use of its VMs, which is more exact (see Draft). The memory
// of a reservation counts as used already.
bool IsExemptFromMemoryLimit(const Claim& claim) {
  return claim.reason == PlacementReason::kRebalance || claim.demand.resources.memory_mib == 0 ||
         (claim.source == kNoNode && claim.may_use_failover_reserve);
}

// A move can wait for samples. A new VM that cannot is refused only on evidence.
bool NeedsSamples(const Claim& claim, const LoadSummary& summary) {
  const bool by_default = claim.source != kNoNode && summary.expects_memory_samples;
  return summary.awaits_samples ? claim.needs_samples.value_or(by_default) : by_default;
}

// `node` is the row's extrapolation. The VMs that have left since the summary may have been idle.
float EstimateMemoryUse(const LoadSummary& summary, size_t row, const LoadSummary::Node& node) {
  if (!node.has_memory_samples) return node.busy[1];
  return std::max(node.busy[1],
                  std::min(summary.nodes[row].busy[1], static_cast<float>(node.booked[1])));
}

}  // namespace

bool HasMemoryLimit(const Engine& engine) {
  return engine.policy_state.load != nullptr && engine.policy_state.limits_memory &&
         engine.ledger.fleet().least_physical_limit(1) != kMaxAmount;
}

int64_t ComputeMemoryInUse(const Engine& engine, size_t row) {
  const Fleet& fleet = engine.ledger.fleet();
  if (!HasMemoryLimit(engine) || fleet.physical_limit(row, 1) == kMaxAmount) return 0;
  const std::optional<int64_t> unused =
      engine.unused_memory.Find(engine.policy_state.load, Fleet::IdOfRow(row));
  const NodeRoom& room = fleet.room(row);
  return unused ? room.promised[1] - room.free[1] - *unused : 0;
}

bool ExceedsMemoryLimit(const Engine& engine, const Claim& claim, size_t row) {
  if (!HasMemoryLimit(engine) || IsExemptFromMemoryLimit(claim)) return false;
  const Fleet& fleet = engine.ledger.fleet();
  const LoadSummary& summary = *engine.policy_state.load;
  const LoadSummary::Node node = summary.Extrapolate(fleet, row);
  if (!node.has_memory_samples && !NeedsSamples(claim, summary)) return false;
  const float used = EstimateMemoryUse(summary, row, node);
  const float allowed = static_cast<float>(fleet.physical_limit(row, 1)) - ExpectedLoad(claim)[1];
  return used > allowed || (static_cast<float>(node.booked[1]) > allowed &&
                            static_cast<float>(ComputeMemoryInUse(engine, row)) > allowed);
}

std::optional<int64_t> FindSpareMemory(const Engine& engine, size_t row) {
  const Fleet& fleet = engine.ledger.fleet();
  if (!HasMemoryLimit(engine) || fleet.physical_limit(row, 1) == kMaxAmount) return std::nullopt;
  const LoadSummary& summary = *engine.policy_state.load;
  const LoadSummary::Node node = summary.Extrapolate(fleet, row);
  if (!node.has_memory_samples && !summary.expects_memory_samples) return std::nullopt;
  return int64_t{fleet.physical_limit(row, 1)} -
         std::max(static_cast<int64_t>(std::ceil(EstimateMemoryUse(summary, row, node))),
                  std::min<int64_t>(node.booked[1], ComputeMemoryInUse(engine, row)));
}

bool AwaitsMemorySamples(const Engine& engine) {
  return HasMemoryLimit(engine) && engine.policy_state.load->awaits_samples;
}

void AddMemoryLimit(const Engine& engine, Constraints& constraints) {
  if (HasMemoryLimit(engine)) constraints.AddHard<MemoryLimit>(Misfit::kFilter, engine);
}

bool LiftMemoryLimit(Engine& engine, Transaction& trial) {
  if (!HasMemoryLimit(engine)) return false;
  trial.Save(engine.policy_state.limits_memory) = false;
  return true;
}

}  // namespace blixard::scheduler
