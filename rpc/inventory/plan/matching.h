// Decides which existing object each item is, and names the new ones.
#ifndef BLIXARD_RPC_INVENTORY_PLAN_MATCHING_H_
#define BLIXARD_RPC_INVENTORY_PLAN_MATCHING_H_

#include <google/protobuf/map.h>

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "rpc/inventory/sources/item.h"

namespace blixard::rpc::inventory {

// Labels that record where an object came from. The name is recorded only if it differs.
inline constexpr char kNameLabel[] = "import/name";
inline constexpr char kNamespaceLabel[] = "import/namespace";
inline constexpr char kIdLabel[] = "import/id";

// A node or VM in the terms of its source.
struct Identity {
  std::string name{};
  std::string scope{};
  std::string id{};
  std::string node{};  // a VM's node, by its name in the cluster

  friend auto operator<=>(const Identity&, const Identity&) = default;
};

struct ExistingObject {
  std::string name{};
  Identity identity{};
};

Identity IdentityOf(const Item& item, const std::string& node);
ExistingObject Recognize(const std::string& name,
                         const google::protobuf::Map<std::string, std::string>& labels,
                         const std::string& node);

struct Match {
  std::string name{};                    // valid, and unique unless the item is a duplicate
  std::optional<size_t> existing{};      // index of the object; no two items get the same one
  std::optional<size_t> duplicate_of{};  // index of an earlier item with the same identity
};

// Returns one match per item. `existing` are all nodes, or all VMs of one tenant. Only the first
// `wanted` items may be created, so the others do not compete for new names and get none.
std::vector<Match> MatchItems(absl::Span<const Identity> items, size_t wanted,
                              absl::Span<const ExistingObject> existing);

// The item's labels, preceded by those that let the next import recognize it under `name`.
LabelList LabelsWithIdentity(const Item& item, const std::string& name);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_PLAN_MATCHING_H_
