// How to read the nodes or VMs of one source. To add a source, write a function that returns its
// Preset and list it in inventory.cc.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_PRESET_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_PRESET_H_

#include <functional>
#include <string>
#include <vector>

#include "rpc/inventory/readers/record.h"
#include "rpc/inventory/sources/columns.h"
#include "rpc/inventory/sources/item.h"

namespace blixard::rpc::inventory {

struct Preset {
  ItemKind kind = ItemKind::kNode;
  std::vector<std::string> sheets{};  // TableOptions::sheets
  Columns columns{};
  bool has_kubernetes_quantities = false;
  // How to export a suitable file. Shown when a required column is missing.
  std::string advice{};
  // Reads what plain columns cannot express. It runs first, and columns that have a value override
  // its sizes. Returns false for a record of another kind, such as a storage pool.
  std::function<bool(const Value& record, Item& item)> read{};
};

Preset OwnPreset(ItemKind kind);
Preset RvtoolsPreset(ItemKind kind);
Preset KubernetesNodePreset();
Preset KubeVirtPreset();
Preset ProxmoxPreset(ItemKind kind);
Preset OpenStackHypervisorPreset();
Preset OpenStackFlavorPreset();
// `flavors` were read with OpenStackFlavorPreset.
Preset OpenStackServerPreset(const std::vector<Item>& flavors);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_PRESET_H_
