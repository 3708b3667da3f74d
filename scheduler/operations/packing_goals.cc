#include "scheduler/operations/packing_goals.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "scheduler/operations/work_costs.h"
#include "scheduler/search/query.h"
#include "scheduler/state/transaction.h"

namespace blixard::scheduler {
namespace {

class Consolidation final : public PackingGoal {
 public:
  explicit Consolidation(Draft& draft) : draft_(draft), is_closed_(draft.nodes().size()) {}

  uint32_t Protect(size_t row) override {
    const bool is_empty = draft_.fleet().room(row).vms == 0;
    if (is_empty && !is_closed_[row]) draft_.Close(row);
    if (!is_empty && is_closed_[row]) draft_.Reopen(row);
    is_closed_[row] = is_empty;
    return is_empty;
  }

  void ForEachGain(size_t row, const ChainSearch& chains, size_t max_cost,
                   absl::FunctionRef<void(const Ejection&)> visit) override {
    const Draft::Node& node = draft_.nodes()[row];
    const size_t bookings = draft_.fleet().room(row).vms;
    if (bookings == 0 || bookings > max_cost || bookings != node.residents.size()) return;
    Ejection all = {.usable = node.usable};
    for (const Draft::Resident& resident : node.residents) {
      all.vms.push_back(resident.vm);
      all.cost += chains.Estimate(resident);
      all.usable = all.usable + resident.size;
    }
    draft_.Charge(kEjectionStepWork * bookings);
    if (all.cost <= max_cost) visit(all);
  }

 private:
  Draft& draft_;
  std::vector<bool> is_closed_;
};

class Defragmentation final : public PackingGoal {
 public:
  // A node is eligible if the large VM passes its filters once the movable VMs are gone.
  Defragmentation(Draft& draft, const VmSpec& large_vm)
      : draft_(draft), is_eligible_(draft.nodes().size()) {
    Claim claim = {
        .vm = &large_vm, .demand = draft.fleet().Count(large_vm), .counts_for_pools = false};
    draft.fleet().DeferDisk(large_vm, claim.demand);
    draft.SetLargeVm(claim.demand);
    for (const uint32_t row : draft.schedulable_rows()) {
      Transaction trial(draft.engine().journal);
      for (const Draft::Resident& resident : draft.nodes()[row].residents) {
        // The large VM is in no group and has no quota, so only the amounts matter.
        const ResidentVm& vm = draft.vms()[resident.vm];
        trial.Release({.demand = vm.claim.demand, .counts_for_tenant = false}, vm.holding);
      }
      is_eligible_[row] = CheckNode(draft.engine(), claim, Fleet::IdOfRow(row),
                                    CheckFor::kPlacement) == Misfit::kNone;
    }
  }

  uint32_t Protect(size_t row) override { return is_eligible_[row] ? draft_.ProtectSlots(row) : 0; }

  void ForEachGain(size_t row, const ChainSearch& chains, size_t max_cost,
                   absl::FunctionRef<void(const Ejection&)> visit) override {
    if (!is_eligible_[row] || draft_.nodes()[row].protected_slots == Draft::kMaxSlots) return;
    const Demand& large = draft_.large_vm();
    const auto cost_of = [&](const Draft::Resident& resident) { return chains.Estimate(resident); };
    const auto is_enough = [&](size_t /*row*/, const Ejection& ejection) {
      if (large.needs_parts() &&
          !draft_.PartsHold(row, draft_.PartsWithout(row, ejection.vms), large)) {
        return false;
      }
      visit(ejection);
      return true;
    };
    // The largest residents, which the search tries first, may be on the wrong cells.
    EjectionSearch(draft_, AmountsOf(large), cost_of, is_enough)
        .Run(row, max_cost, kSpareSteps * (large.needs_parts() ? 16 : 1));
  }

 private:
  Draft& draft_;
  std::vector<bool> is_eligible_;
};

}  // namespace

std::unique_ptr<PackingGoal> MakeConsolidation(Draft& draft) {
  return std::make_unique<Consolidation>(draft);
}

std::unique_ptr<PackingGoal> MakeDefragmentation(Draft& draft, const VmSpec& large_vm) {
  return std::make_unique<Defragmentation>(draft, large_vm);
}

uint64_t ProtectAll(const Draft& draft, PackingGoal& goal) {
  uint64_t measure = 0;
  for (const uint32_t row : draft.schedulable_rows()) measure += goal.Protect(row);
  return measure;
}

}  // namespace blixard::scheduler
