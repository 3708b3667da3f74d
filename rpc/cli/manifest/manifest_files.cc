#include "rpc/cli/manifest/manifest_files.h"

#include <xxhash.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "rpc/inventory/readers/json_reader.h"
#include "rpc/inventory/readers/record_file.h"
#include "rpc/inventory/readers/yaml_reader.h"
#include "rpc/parsing/text_file.h"

namespace blixard::rpc::manifest {
namespace {

namespace fs = std::filesystem;

bool HasManifestExtension(const fs::path& path) {
  const std::string extension = absl::AsciiStrToLower(path.extension().string());
  return extension == ".yaml" || extension == ".yml" || extension == ".json";
}

// True also if that cannot be determined.
bool MayContainManifests(const fs::path& directory) {
  std::error_code error;
  for (fs::recursive_directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    if (HasManifestExtension(at->path())) return true;
  }
  return static_cast<bool>(error);
}

}  // namespace

absl::StatusOr<ManifestFiles> ListManifestFiles(const std::string& path) {
  std::error_code ignored;  // reading the file reports it
  if (path == "-" || !fs::is_directory(path, ignored)) return ManifestFiles{.paths = {path}};
  ManifestFiles files;
  std::error_code error;
  for (fs::directory_iterator at(path, error), end; !error && at != end; at.increment(error)) {
    if (at->path().filename().string().starts_with('.')) continue;
    if (at->is_directory(ignored)) {
      if (MayContainManifests(at->path())) files.skipped_directories.push_back(at->path());
    } else if (HasManifestExtension(at->path())) {
      files.paths.push_back(at->path());
    }
  }
  if (error) return absl::ErrnoToStatus(error.value(), "list " + path);
  if (files.paths.empty())
    return absl::NotFoundError(path + ": the directory has no .yaml, .yml or .json file");
  std::ranges::sort(files.paths);
  std::ranges::sort(files.skipped_directories);
  return files;
}

absl::StatusOr<inventory::DocumentTree> ParseManifestFile(const std::string& path) {
  absl::StatusOr<inventory::File> file = inventory::LoadFile(path);
  if (!file.ok()) return file.status();
  const absl::StatusOr<std::string> text =
      traces::DecodeText(file->path, std::exchange(file->bytes, {}));
  if (!text.ok()) return text.status();
  absl::string_view start = absl::StripLeadingAsciiWhitespace(*text);
  if (!absl::ConsumePrefix(&start, "{")) return inventory::ParseYaml(*text);
  inventory::DocumentTree json = inventory::ParseJson(*text);
  if (!json.is_stopped() || absl::EndsWithIgnoreCase(path, ".json")) return json;
  inventory::DocumentTree yaml = inventory::ParseYaml(*text);
  const bool has_quoted_key = absl::StartsWith(absl::StripLeadingAsciiWhitespace(start), "\"");
  return std::move(yaml.is_stopped() && has_quoted_key ? json : yaml);
}

std::string IdentifyPaths(const std::vector<std::string>& paths) {
  std::set<std::string> resolved;
  for (const std::string& path : paths) {
    std::error_code error;
    const fs::path real = fs::canonical(path, error);
    if (path == "-" || !(fs::is_regular_file(real, error) || fs::is_directory(real, error)))
      return "";
    resolved.insert(real.string());
  }
  const std::string all = absl::StrJoin(resolved, "\n");
  return absl::StrCat("file-", absl::Hex(XXH3_64bits(all.data(), all.size())));
}

}  // namespace blixard::rpc::manifest
