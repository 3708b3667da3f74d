// Changes of a node or VM that is there, as the body of a request: only what is given changes.
#ifndef BLIXARD_SCHEDULER_REPLICATED_FORMAT_UPDATES_H_
#define BLIXARD_SCHEDULER_REPLICATED_FORMAT_UPDATES_H_

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "scheduler/model/resources.h"

namespace blixard::scheduler {

struct NodeUpdate {
  std::optional<Resources> capacity{};
  std::optional<absl::string_view> traits{};  // EncodeTraits, in place of all of them; not owned
  std::optional<bool> cordoned{};             // whatever the traits say

  friend bool operator==(const NodeUpdate&, const NodeUpdate&) = default;
};

struct VmUpdate {
  std::optional<Resources> resources{};
  std::optional<absl::string_view> labels{};  // EncodeLabels, in place of all of them; not owned

  friend bool operator==(const VmUpdate&, const VmUpdate&) = default;
};

// Each appends to `out`; the second of a pair finds nothing in bytes that the first would not have
// written, and in sizes that are not valid.
void EncodeNodeUpdate(const NodeUpdate& update, std::string& out);
std::optional<NodeUpdate> DecodeNodeUpdate(absl::string_view bytes);
void EncodeVmUpdate(const VmUpdate& update, std::string& out);
std::optional<VmUpdate> DecodeVmUpdate(absl::string_view bytes);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_FORMAT_UPDATES_H_
