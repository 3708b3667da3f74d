// The filters and scores of the embedding program.
#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/filter/constraint.h"
#include "scheduler/filter/filters.h"
#include "scheduler/filter/plugins.h"
#include "scheduler/index/set_kernels.h"

namespace blixard::scheduler {
namespace {

// Without a cache, searches enforce it through the infinite score of a rejected node.
class PluginFilter final : public Constraint {
 public:
  PluginFilter(const FilterContext& context, size_t plugin)
      : Constraint(context), plugin_(plugin) {}

  uint32_t Violations(size_t row) const override { return context_.plugins.Rejects(plugin_, row); }
  absl::string_view name() const override { return context_.plugins.name(plugin_); }

  Stage stage() const override {
    return context_.plugins.is_cached(plugin_) ? Stage::kPrefilter : Stage::kBuiltIn;
  }
  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    if (!context_.plugins.is_cached(plugin_)) return Constraint::Keep(set, limit);
    return Intersect(set, context_.plugins.results(plugin_).UpTo(UINT32_MAX), context_.arena);
  }

 private:
  const size_t plugin_;
};

// A node's violations are its tier. The rest of its score is in Query::Custom.
class PluginTiers final : public Constraint {
 public:
  PluginTiers(const FilterContext& context, size_t plugin) : Constraint(context), plugin_(plugin) {}

  uint32_t Violations(size_t row) const override { return results().TierOf(row); }
  float Penalty(uint32_t violations) const override { return results().floor(violations); }
  absl::string_view name() const override { return context_.plugins.name(plugin_); }

  NodeSet Keep(const NodeSet& set, uint32_t limit) const override {
    return limit >= results().last_tier() ? set
                                          : Intersect(set, results().UpTo(limit), context_.arena);
  }

 private:
  const PluginResults& results() const { return context_.plugins.results(plugin_); }

  const size_t plugin_;
};

void AddCustomConstraints(Constraints& constraints) {
  AddExclusions(constraints, Misfit::kFilter);
  const PluginCalls& plugins = constraints.context().plugins;
  for (size_t plugin = 0; plugin < plugins.size(); ++plugin) {
    constraints.AddHard<PluginFilter>(Misfit::kFilter, plugin);
    if (plugins.has_tiers(plugin)) constraints.AddSoft<PluginTiers>(plugin);
  }
}

}  // namespace

constinit const Filter kCustomFilter = {.reason = Misfit::kFilter,
                                        .message = "rejected by a custom filter",
                                        .add = AddCustomConstraints,
                                        .limits_resize = false,
                                        .describe = DescribeFilter};

}  // namespace blixard::scheduler
