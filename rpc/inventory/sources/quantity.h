// Units and rounding. Amounts are doubles, which hold every byte count up to 8 PiB exactly.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_QUANTITY_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_QUANTITY_H_

#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "rpc/inventory/sources/item.h"

namespace blixard::rpc::inventory {

// Bytes per "B", "MB", "MiB", "G" and so on. Like the hypervisors, this takes MB to mean MiB.
std::optional<double> ParseUnit(absl::string_view text);

// A column name such as "Memory MB", "RAM (GiB)" or "local_gb".
struct SizeHeader {
  absl::string_view stem{};
  std::optional<double> unit{};
};
SizeHeader SplitUnit(absl::string_view header);

// A Kubernetes quantity, in which 1Gi is 2^30, 1G is 10^9 and 500m is 0.5. Never negative.
std::optional<double> ParseKubernetesQuantity(absl::string_view text);

// Converts to a whole number of `unit`. Nodes round down and VMs round up, so rounding never
// creates capacity. Returns nullopt above scheduler::kMaxAmount.
std::optional<uint32_t> ToUnits(std::optional<double> amount, double unit, ItemKind kind);

inline constexpr double kMilli = 0.001;

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_QUANTITY_H_
