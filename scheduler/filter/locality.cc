// The NUMA cells that a VM gets must have its cell resources, and may have to have its GPUs.

#include <cstddef>
#include <cstdint>

#include "scheduler/filter/constraint.h"
#include "scheduler/filter/filters.h"
#include "scheduler/state/cell_locality.h"

namespace blixard::scheduler {
namespace {

class CellResources final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    Demand demand = context_.claim.demand;
    demand.device_locality = DeviceLocality::kAny;
    return CheckLocalParts(context_.fleet().parts(row), demand, DeviceLocality::kAny) !=
           Misfit::kNone;
  }
  void Require(Thresholds& thresholds) const override {
    const Demand& demand = context_.claim.demand;
    if (demand.cells == 0) return;
    for (const auto& [kind, amount] : absl::MakeSpan(demand.others).first(demand.other_count)) {
      const uint32_t share = (amount + demand.cells - 1) / demand.cells;
      thresholds.AtLeast(CellResourceLane(kind), share)
          .AtLeast(CellProductLane(kind),
                   ProductOf(demand.resources.vcpu_milli / demand.cells, share));
      if (demand.cells > 1) thresholds.AtLeast(SecondCellResourceLane(kind), amount / demand.cells);
    }
  }
};

class LocalGpus final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    return CheckLocalParts(context_.fleet().parts(row), context_.claim.demand,
                           DeviceLocality::kRequired) != Misfit::kNone;
  }
  float Penalty(uint32_t violations) const override {
    return violations > 0 ? kPreferencePenalty : 0;
  }
  bool is_checked_per_node() const override { return true; }
  void Require(Thresholds& thresholds) const override {
    const Demand& demand = context_.claim.demand;
    const auto share = [&](uint32_t amount) { return (amount + demand.cells - 1) / demand.cells; };
    thresholds.AtLeast(Lane::kGpuCellVcpu, ScaleVcpu(share(demand.resources.vcpu_milli)))
        .AtLeast(Lane::kGpuCellMemory, share(demand.resources.memory_mib))
        .AtLeast(Lane::kCellGpus, int64_t{share(demand.devices)} * demand.device_share);
  }
  void RequireWithin(uint32_t limit, Thresholds& thresholds) const override {
    if (limit == 0) Require(thresholds);
  }
};

void AddCellResourceConstraints(Constraints& constraints) {
  if (constraints.claim().demand.other_count == 0 ||
      !constraints.context().fleet().has_cell_resources())
    return;
  constraints.AddHard<CellResources>(Misfit::kCellResource);
}

void AddGpuLocalityConstraints(Constraints& constraints) {
  const DeviceLocality locality = constraints.claim().demand.device_locality;
  if (locality == DeviceLocality::kRequired)
    constraints.AddHard<LocalGpus>(Misfit::kDeviceLocality);
  if (locality == DeviceLocality::kPreferred) constraints.AddSoft<LocalGpus>();
}

}  // namespace

constinit const Filter kCellResourceFilter = {
    .reason = Misfit::kCellResource,
    .message = "insufficient extended resource in NUMA cells",
    .add = AddCellResourceConstraints};

constinit const Filter kGpuLocalityFilter = {.reason = Misfit::kDeviceLocality,
                                             .message = "insufficient GPUs on the VM's NUMA cells",
                                             .add = AddGpuLocalityConstraints};

}  // namespace blixard::scheduler
