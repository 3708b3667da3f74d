// Reads the items of a JSON document one at a time.
#ifndef BLIXARD_RPC_INVENTORY_READERS_JSON_READER_H_
#define BLIXARD_RPC_INVENTORY_READERS_JSON_READER_H_

#include <string>

#include "absl/status/status.h"
#include "rpc/inventory/readers/record.h"

namespace blixard::rpc::inventory {

// Accepts an array of objects, such an array under a well-known key ("items", "data", ...), a
// single object, or a sequence of these such as JSON Lines. Errors: the visitor's; kInvalidArgument
// for invalid JSON or an exceeded limit.
absl::Status ReadJson(const std::string& path, std::string text, RecordVisitor visit);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_JSON_READER_H_
