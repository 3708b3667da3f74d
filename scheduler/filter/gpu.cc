// A node needs enough GPUs of an accepted model, each with the requested share free.

#include <cstddef>
#include <cstdint>

#include "scheduler/filter/filters.h"
#include "scheduler/state/node_parts.h"

namespace blixard::scheduler {
namespace {

class Gpus final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    const Shortfall gpus = Measure(row);
    return gpus.available < gpus.wanted;
  }
  Shortfall Measure(size_t row) const override {
    const Demand& demand = context_.claim.demand;
    const size_t with_room = CountDevicesWithRoom(context_.fleet().parts(row), demand);
    return {.wanted = demand.devices, .available = static_cast<int64_t>(with_room)};
  }
  void Require(Thresholds& thresholds) const override {
    const Demand& demand = context_.claim.demand;
    if (demand.device_models == 0) {  // no node has any of the models
      thresholds.AtLeast(Most::kWholeGpus, kMaxDevices + 1);
    } else if (demand.device_share == kWholeDevice) {
      thresholds.AtLeast(Most::kWholeGpus, demand.devices);
    } else {
      thresholds.AtLeast(Most::kGpuShare, demand.device_share);
    }
    if (demand.device_models != kAnyModel)
      thresholds.any_gpu_model = FoldBits(demand.device_models);
  }
};

void AddGpuConstraints(Constraints& constraints) {
  if (constraints.claim().demand.devices > 0) constraints.AddHard<Gpus>(Misfit::kDevices);
}

}  // namespace

constinit const Filter kGpuFilter = {
    .reason = Misfit::kDevices, .message = "insufficient matching GPUs", .add = AddGpuConstraints};

}  // namespace blixard::scheduler
