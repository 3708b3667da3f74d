// Filters and scores of the embedding program (docs/plugins.md).
#ifndef BLIXARD_SCHEDULER_FILTER_PLUGIN_H_
#define BLIXARD_SCHEDULER_FILTER_PLUGIN_H_

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/custom_score.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/vm_identity.h"
#include "scheduler/model/vm_spec.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

inline constexpr size_t kMaxPlugins = 32;

// Valid only during the call of a plug-in.
struct PluginRequest {
  const VmSpec& spec;
  absl::string_view tenant{};                    // never empty
  absl::string_view name{};                      // empty for a hypothetical VM
  absl::Span<const LabelView> labels{};          // sorted by key
  absl::Span<const absl::string_view> groups{};  // a tenant's own group is "tenant:name"
  absl::string_view source_node{};               // empty unless the VM is on a node
  PlacementReason reason = PlacementReason::kCreate;

  std::optional<absl::string_view> FindLabel(absl::string_view key) const {
    const auto* const found = std::ranges::lower_bound(labels, key, {}, &LabelView::key);
    return found != labels.end() && found->key == key ? std::optional(found->value) : std::nullopt;
  }
};

// Valid only during the call of a plug-in.
class PluginNode {
 public:
  PluginNode(const Fleet& fleet, NodeId id) : fleet_(fleet), id_(id) {}

  NodeId id() const { return id_; }
  absl::string_view name() const { return fleet_.name(id_); }
  std::optional<absl::string_view> FindLabel(absl::string_view key) const {
    return fleet_.attributes(Fleet::RowOf(id_)).FindLabel(key);
  }

  // For everything else, e.g. `fleet().view(id()).used`. The scheduler notices the call, and from
  // then on assumes that placing or removing a VM on the node can change the result.
  const Fleet& fleet() const {
    has_shown_usage_ = true;
    return fleet_;
  }

 private:
  friend class PluginCalls;

  const Fleet& fleet_;
  const NodeId id_;
  mutable bool has_shown_usage_ = false;
};

// A filter, a score or both. An exception from any function, or a score that is NaN or negative,
// fails the one request with kFailedPrecondition, and the message names the plug-in and the node.
struct Plugin {
  std::string name;  // unique; 1 to 63 of A-Z a-z 0-9 . _ -

  // Whether the node may take the VM.
  std::function<bool(const PluginRequest&, const PluginNode&)> filter{};

  // Added to the node's score: 0 for the best nodes, and more for worse ones. kInfeasible rejects
  // the node. Not called for a node that `filter` rejects.
  std::function<float(const PluginRequest&, const PluginNode&)> score{};

  // If set, declares that the results depend only on the node and this key. They are then cached
  // until the node changes or RefreshPlugins is called.
  std::function<std::string(const PluginRequest&)> cache_key{};
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_FILTER_PLUGIN_H_
