// A node or VM as its source describes it, before Blixard's naming rules and limits apply.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_ITEM_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_ITEM_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::inventory {

enum class ItemKind { kNode, kVm };

// If a record has several states, the latest in this list counts.
enum class ItemState {
  kRunning,  // a VM that holds resources, or a node that accepts VMs
  kStopped,  // a VM that is off, or a node that is down or in maintenance
  kPending,
  kTemplate,
  kDeleted,
};

// The VM label that holds the scope of the VM's rules.
inline constexpr char kRuleScopeLabel[] = "datacenter";

// An affinity or anti-affinity rule between VMs, per node.
struct AffinityRule {
  std::string name{};
  v1::GroupRule::Kind kind = v1::GroupRule::APART;
  std::string scope{};  // rules of one name in different scopes are different rules
};

using LabelList = std::vector<std::pair<std::string, std::string>>;

struct Item {
  std::string where{};  // Record::where
  std::string name{};
  std::string scope{};  // namespace, project or pool
  std::string id{};     // the source's stable ID, if it has one
  ItemState state = ItemState::kRunning;

  uint32_t vcpu_milli = 0;
  uint32_t memory_mib = 0;
  std::optional<uint32_t> disk_gib{};
  std::map<std::string, uint32_t> gpus{};  // by model, which may be empty
  std::map<std::string, uint32_t> extended_resources{};
  LabelList labels{};  // most important first

  std::vector<v1::Taint> taints{};  // nodes only

  // VMs only.
  std::string node{};
  v1::VmNeeds needs{};  // selectors and tolerations
  std::vector<AffinityRule> rules{};
  std::vector<std::string> boundaries{};  // the node labels whose values the VM must not leave
  bool is_definition = false;             // superseded by a running instance of the same name

  // Why the item is unusable. It matters only if the item's state calls for importing it.
  std::string error{};
  // Why a size cannot be taken for GiB. A column has one unit, so this refuses the whole file.
  std::string unit_error{};
  // What was dropped or left at its default. The report groups items by these messages.
  std::vector<std::string> warnings{};

  void Fail(std::string message) {
    if (error.empty()) error = std::move(message);
  }
  void Warn(absl::string_view message) { warnings.emplace_back(message); }
};

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_ITEM_H_
