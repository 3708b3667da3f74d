// Reads one item from one record.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_ITEM_READER_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_ITEM_READER_H_

#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/inventory/sources/item.h"
#include "rpc/inventory/sources/preset.h"

namespace blixard::rpc::inventory {

// Returns nullopt for a record of another kind. Invalid values set Item::error.
std::optional<Item> ReadItem(const Record& record, const Preset& preset);

// For presets.

// Fails the item with `FIELD: want WANT, got "TEXT"`.
void FailValue(const Value& value, absl::string_view want, Item& item);
// An empty value is false or 0. An invalid one also fails the item.
bool ReadBool(const Value& value, Item& item);
uint32_t ReadCount(const Value& value, Item& item);
// Marks a node as unschedulable, and reports `reason`.
void Cordon(absl::string_view reason, Item& item);

// Reads an object, or text: a=1,b=2 or a=1;b=2, OpenStack's a='1', b='2' and {'a': '1'}, or JSON.
// Fails the item if it is unclear where a label ends.
void ReadLabelList(const Value& list, Item& item);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_ITEM_READER_H_
