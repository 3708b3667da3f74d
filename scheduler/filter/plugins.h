// An engine's plug-ins and unnamed scores, and the calls to them.
//
// No exception of a plug-in passes through the planners. A failed call is recorded, and rejects all
// further nodes of its query. A planner that must tell this from a refusal uses a PluginWatch.
#ifndef BLIXARD_SCHEDULER_FILTER_PLUGINS_H_
#define BLIXARD_SCHEDULER_FILTER_PLUGINS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/arena.h"
#include "scheduler/filter/plugin.h"
#include "scheduler/index/set_cache.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

// kInvalidArgument: too many, a name that is invalid or repeated, or neither a filter nor a score.
absl::Status ValidatePlugins(absl::Span<const Plugin> plugins);

// `rejected by filter "NAME"`.
std::string DescribeFilter(absl::string_view name);

// Copies the name, the labels and the names of the claim's groups into `arena`.
const VmIdentity* MakeIdentity(memory::Arena& arena, const Ledger& ledger, const Claim& claim,
                               absl::string_view name, absl::Span<const LabelView> labels);

// Copyable. Not thread-safe.
class Plugins {
 public:
  std::vector<Plugin> named;
  std::vector<CustomScore> unnamed;
  bool catches_unnamed = false;  // the library's released methods let their exceptions pass

  bool empty() const { return named.empty() && unnamed.empty(); }
  // Whether a result so far may depend on the VMs of a node.
  bool reads_usage() const { return reads_usage_ || !unnamed.empty(); }

  // Invalidates all cached results.
  void Refresh() { ++version_; }

  // The message of the latest failure.
  const std::string& failure() const { return failure_; }
  // Right after a check has returned Misfit::kFilter: the failure, or DescribeFilter. Empty if an
  // unnamed score has rejected the node.
  std::string DescribeRejection() const;

 private:
  friend class PluginCalls;
  friend class PluginWatch;

  uint64_t version_ = 0;
  bool reads_usage_ = false;
  uint64_t failures_ = 0;
  std::string failure_;
  std::optional<size_t> rejected_by_;  // unset: by the failure
};

// Tells whether a plug-in has failed since its construction.
class PluginWatch {
 public:
  explicit PluginWatch(const Plugins& plugins) : plugins_(plugins), before_(plugins.failures_) {}

  bool has_failed() const { return plugins_.failures_ != before_; }
  absl::Status status() const {
    return has_failed() ? absl::FailedPreconditionError(plugins_.failure()) : absl::OkStatus();
  }

 private:
  const Plugins& plugins_;
  const uint64_t before_;
};

// The calls for one claim, while the ledger does not change. Plug-ins are numbered: the named ones
// in their order, and then the sum of the unnamed scores, if there are any.
class PluginCalls {
 public:
  // Without a `cache`, every result comes from a call. With one, the index must be in sync.
  PluginCalls(Plugins& plugins, const Ledger& ledger, const Claim& claim, SetCache* cache)
      : plugins_(plugins), ledger_(ledger), claim_(claim), cache_(cache) {}

  size_t size() const { return size_; }
  absl::string_view name(size_t plugin) const {
    return is_named(plugin) ? plugins_.named[plugin].name : absl::string_view();
  }
  bool is_cached(size_t plugin) const {
    return cache_ != nullptr && is_named(plugin) && plugins_.named[plugin].cache_key;
  }
  // Whether a soft constraint adds the floor of the node's tier to its score.
  bool has_tiers(size_t plugin) const { return is_cached(plugin) && plugins_.named[plugin].score; }

  // kInfeasible if it rejects the node, or after a failure.
  float Score(size_t plugin, size_t row);
  bool Rejects(size_t plugin, size_t row);
  // The sum of all scores, less the floors of their tiers.
  float SumAboveFloors(size_t row);

  // Requires is_cached.
  const PluginResults& results(size_t plugin);

 private:
  bool is_named(size_t plugin) const { return plugin < plugins_.named.size(); }
  const PluginRequest& request();
  PluginResults::Result Call(size_t plugin, size_t row);
  float CallOrFail(size_t plugin, size_t row);
  float CheckOddScore(size_t plugin, size_t row, float score);
  float FailOnNode(size_t plugin, size_t row, absl::string_view why);
  void Fail(size_t plugin, absl::string_view where, absl::string_view why);

  Plugins& plugins_;
  const Ledger& ledger_;
  const Claim& claim_;
  SetCache* const cache_;
  const size_t size_ = plugins_.named.size() + (plugins_.unnamed.empty() ? 0 : 1);
  bool has_failed_ = false;
  std::optional<PluginRequest> request_;
  absl::InlinedVector<std::shared_ptr<const PluginResults>, 4> results_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_FILTER_PLUGINS_H_
