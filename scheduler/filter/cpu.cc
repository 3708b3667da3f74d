// A running guest migrates only to a node that has all of its CPU features.

#include <cstddef>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/filter/constraint.h"
#include "scheduler/filter/filters.h"
#include "scheduler/index/set_kernels.h"
#include "scheduler/model/cpu_features.h"

namespace blixard::scheduler {
namespace {

class CompatibleCpu final : public Constraint {
 public:
  using Constraint::Constraint;

  uint32_t Violations(size_t row) const override { return !NameAt(row).empty(); }
  absl::string_view NameAt(size_t row) const override {
    return FindMissingCpuFeature(
        {.guest = context_.claim.cpu_features, .host = context_.fleet().cpu_features(row)});
  }
  Stage stage() const override { return Stage::kPrefilter; }
  NodeSet Keep(const NodeSet& set, uint32_t /*limit*/) const override {
    return Intersect(set, context_.sets.WithCpuFeatures(context_.claim.cpu_features),
                     context_.arena);
  }
};

void AddCpuConstraints(Constraints& constraints) {
  if (!constraints.claim().cpu_features.empty()) constraints.AddHard<CompatibleCpu>(Misfit::kCpu);
}

}  // namespace

constinit const Filter kCpuFilter = {.reason = Misfit::kCpu,
                                     .message = "incompatible CPU",
                                     .add = AddCpuConstraints,
                                     .limits_resize = false,
                                     .describe = [](absl::string_view feature) {
                                       return absl::StrCat("incompatible CPU (e.g. without ",
                                                           feature, ")");
                                     }};

}  // namespace blixard::scheduler
