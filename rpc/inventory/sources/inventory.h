// Reads the nodes or VMs of an inventory file.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_INVENTORY_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_INVENTORY_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/inventory/readers/record_file.h"
#include "rpc/inventory/sources/item.h"
#include "rpc/inventory/sources/warnings.h"

namespace blixard::rpc::inventory {

struct ReadOptions {
  ItemKind kind = ItemKind::kNode;
  std::string format{};                // one of FormatNames(); empty: own, or else detected
  std::vector<std::string> columns{};  // FIELD=COLUMN[:UNIT]
  std::string sheet{};                 // empty: the format's sheet
  std::string node{};                  // for VMs whose record names none
  std::optional<File> flavors{};       // for OpenStack servers
};

struct Inventory {
  std::vector<Item> items{};  // in file order, including unusable ones
  Warnings warnings{};        // about the file; items carry their own
};

std::vector<std::string> FormatNames();

// Errors, all kInvalidArgument: those of ReadRecords; invalid options; a column that `options`
// names does not exist; a size column needs a unit; the file has records, but none is usable.
absl::StatusOr<Inventory> ReadInventory(File file, const ReadOptions& options);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_INVENTORY_H_
