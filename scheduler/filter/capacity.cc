// A node must have enough free vCPU, memory and disk.

#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/filter/filters.h"
#include "scheduler/model/resources.h"

namespace blixard::scheduler {
namespace {

class Capacity final : public Constraint {
 public:
  Capacity(const FilterContext& context, Most feature)
      : Constraint(context),
        feature_(feature),
        wanted_(context.claim.demand.resources.*kDimensions[dimension()].amount) {}

  uint32_t Violations(size_t row) const override { return Measure(row).available < wanted_; }
  Shortfall Measure(size_t row) const override {
    return {.wanted = wanted_, .available = context_.fleet().room(row).free[dimension()]};
  }
  Stage stage() const override { return Stage::kBuiltIn; }
  void Require(Thresholds& thresholds) const override { thresholds.AtLeast(feature_, wanted_); }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override { return KeepRequired(set); }

 private:
  size_t dimension() const { return static_cast<size_t>(feature_); }

  const Most feature_;
  const uint32_t wanted_;
};

template <Misfit kReason, Most kFeature>
constexpr Filter MakeFilter(absl::string_view message) {
  return {.reason = kReason, .message = message, .add = [](Constraints& constraints) {
            constraints.AddHard<Capacity>(kReason, kFeature);
          }};
}

}  // namespace

constinit const Filter kVcpuFilter = MakeFilter<Misfit::kVcpu, Most::kVcpu>("insufficient vCPU");
constinit const Filter kMemoryFilter =
    MakeFilter<Misfit::kMemory, Most::kMemory>("insufficient memory");
constinit const Filter kDiskFilter = MakeFilter<Misfit::kDisk, Most::kDisk>("insufficient disk");

}  // namespace blixard::scheduler
