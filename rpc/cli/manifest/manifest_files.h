// Finds and parses the files of a manifest.
#ifndef BLIXARD_RPC_CLI_MANIFEST_MANIFEST_FILES_H_
#define BLIXARD_RPC_CLI_MANIFEST_MANIFEST_FILES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/inventory/readers/document_tree.h"

namespace blixard::rpc::manifest {

struct ManifestFiles {
  std::vector<std::string> paths{};
  std::vector<std::string> skipped_directories{};  // subdirectories that have such files too
};

// A directory stands for its *.yaml, *.yml and *.json files, sorted by name and without hidden
// ones. Any other path stands for itself. Fails for a directory without such a file.
absl::StatusOr<ManifestFiles> ListManifestFiles(const std::string& path);

// "-" is standard input. Text that starts like JSON is read as JSON. If it is none, it may be
// YAML's flow style, unless the name ends in .json. Fails only if the file is no readable text.
absl::StatusOr<inventory::DocumentTree> ParseManifestFile(const std::string& path);

// A name that is equal for the same files and directories, in any order. Empty if one of them is
// neither, such as standard input.
std::string IdentifyPaths(const std::vector<std::string>& paths);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_MANIFEST_FILES_H_
