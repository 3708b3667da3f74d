// Reads JSON: the items of an inventory one at a time, or a whole file.
#ifndef BLIXARD_RPC_INVENTORY_READERS_JSON_READER_H_
#define BLIXARD_RPC_INVENTORY_READERS_JSON_READER_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/document_tree.h"
#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {

// Accepts an array of objects, such an array under a well-known key ("items", "data", ...), a
// single object, or a sequence of these such as JSON Lines. Errors: the visitor's; kInvalidArgument
// for invalid JSON or an exceeded limit.
absl::Status ReadJson(const std::string& path, std::string text, RecordVisitor visit);

// Accepts a sequence of documents. Numbers and booleans become their text.
DocumentTree ParseJson(absl::string_view text);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_JSON_READER_H_
