// A node that is reserved for tenants takes only their VMs. No toleration overrides this.

#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {
namespace {

class Admitted final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override {
    return !context_.fleet().attributes(row).AdmitsTenant(tenant());
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return Intersect(set, context_.sets.Admitting(tenant(), context_.arena), context_.arena);
  }

 private:
  absl::string_view tenant() const {
    return context_.ledger.tenants().at(context_.claim.tenant).name;
  }
};

void AddReservationConstraints(Constraints& constraints) {
  if (!constraints.context().fleet().profiles().has_reservations()) return;
  constraints.AddHard<Admitted>(Misfit::kReserved);
}

}  // namespace

constinit const Filter kReservationFilter = {.reason = Misfit::kReserved,
                                             .message = "reserved for other tenants",
                                             .add = AddReservationConstraints,
                                             .limits_resize = false};

}  // namespace blixard::scheduler
