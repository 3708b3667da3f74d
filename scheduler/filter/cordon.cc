// A cordoned node takes no new VMs.

#include <cstddef>
#include <cstdint>

#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {
namespace {

class NotCordoned final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override { return context_.fleet().room(row).cordoned; }
  Stage stage() const override { return Stage::kBuiltIn; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return Intersect(set, context_.index.schedulable().words, context_.arena);
  }
};

void Add(Constraints& constraints) { constraints.AddHard<NotCordoned>(Misfit::kCordoned); }

}  // namespace

constinit const Filter kCordonFilter = {
    .reason = Misfit::kCordoned, .message = "cordoned", .add = Add, .limits_resize = false};

}  // namespace blixard::scheduler
