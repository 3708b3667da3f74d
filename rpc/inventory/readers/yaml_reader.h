// Reads YAML.
#ifndef BLIXARD_RPC_INVENTORY_READERS_YAML_READER_H_
#define BLIXARD_RPC_INVENTORY_READERS_YAML_READER_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/document_tree.h"

namespace blixard::rpc::inventory {

// Resolves aliases and merge keys ("<<"). A tag other than !!str is an error.
DocumentTree ParseYaml(absl::string_view text);

// A JSON text with a line for each document. All scalars are strings, or null. Errors are
// kInvalidArgument and start with "PATH:LINE".
absl::StatusOr<std::string> YamlToJson(const std::string& path, absl::string_view text);

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_YAML_READER_H_
