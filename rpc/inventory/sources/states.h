// The words that sources use for states and booleans. Case and punctuation are ignored.
#ifndef BLIXARD_RPC_INVENTORY_SOURCES_STATES_H_
#define BLIXARD_RPC_INVENTORY_SOURCES_STATES_H_

#include <optional>

#include "absl/strings/string_view.h"
#include "rpc/inventory/sources/item.h"

namespace blixard::rpc::inventory {

// Returns nullopt for an unknown word.
std::optional<ItemState> ParseState(absl::string_view text, ItemKind kind);

// Accepts the translations that spreadsheets write, e.g. WAHR. An empty string is false.
std::optional<bool> ParseBool(absl::string_view text);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_SOURCES_STATES_H_
