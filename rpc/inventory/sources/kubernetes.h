// What the presets for Kubernetes nodes and KubeVirt VMs share.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_KUBERNETES_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_KUBERNETES_H_

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/inventory/sources/item.h"

namespace blixard::rpc::inventory {

// If a device plugin's resource is a GPU, returns its model: "GRID_T4-1Q" for
// "nvidia.com/GRID_T4-1Q", and "" for a generic resource such as "nvidia.com/gpu".
std::optional<std::string> GpuModelOf(absl::string_view resource);

// Reads an object's labels, with the hundreds of CPU feature labels last.
void ReadObjectMetadata(const Value& object, Item& item);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_KUBERNETES_H_
