// Reads manifest files. The schema decides each value's type, so "no" and "1.10" can be strings.
// Null is like an omitted key. Reading goes on after an error, so that all are reported at once.
#ifndef BLIXARD_RPC_CLI_MANIFEST_MANIFEST_READER_H_
#define BLIXARD_RPC_CLI_MANIFEST_MANIFEST_READER_H_

#include <google/protobuf/message.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "rpc/cli/manifest/manifest.pb.h"
#include "rpc/inventory/readers/document_tree.h"
#include "rpc/inventory/sources/warnings.h"

namespace blixard::rpc::manifest {

// Its strings are valid UTF-8, and safe to print.
struct ManifestError {
  std::string ToString() const;  // "FILE:LINE: FIELD: MESSAGE"

  std::string file{};
  uint32_t line = 0;    // 0: the file cannot be read, and the message names it
  std::string field{};  // e.g. "quota.memory"; may be empty
  std::string message{};
};

class ManifestReader {
 public:
  using Message = google::protobuf::Message;

  struct Location {
    std::string file{};
    uint32_t line = 0;
  };

  ManifestReader() = default;
  ManifestReader(const ManifestReader&) = delete;
  ManifestReader& operator=(const ManifestReader&) = delete;

  // Adds the objects of all documents in these files and directories (manifest_files.h).
  void ReadPaths(const std::vector<std::string>& paths);

  // Without the values that could not be read.
  const Manifest& manifest() const { return manifest_; }

  // Whether any document has this top-level key, even with an empty list.
  bool has_section(const std::string& key) const { return sections_.contains(key); }

  // An error if a file is empty or has a section without a value, as after a failed write, or if a
  // subdirectory was skipped.
  const absl::Status& completeness() const { return completeness_; }
  // An error only if a file is empty.
  const absl::Status& emptiness() const { return emptiness_; }
  // Stands for the paths that were read. Empty if one is standard input or a pipe.
  const std::string& origin() const { return origin_; }
  const inventory::Warnings& warnings() const { return warnings_; }

  // For these three, `object` is manifest(), its settings, or an element of one of its sections.
  Location Locate(const Message& object) const;
  // Tells an empty list from an omitted one.
  bool HasKey(const Message& object, const std::string& key) const;
  // If `problem` starts with a key of the object, as in "memory: ...", it gets that key's line. It
  // is dropped if the key's value could not be read, since it then only follows from that error.
  void AddError(const Message& object, absl::string_view problem);

  // The first kMaxReportedErrors, by file and line.
  std::vector<ManifestError> errors() const;
  bool has_more_errors() const { return has_more_errors_; }
  // kInvalidArgument with a line for each of errors(), if there are any.
  absl::Status status() const;

 private:
  using Field = google::protobuf::FieldDescriptor;
  using Value = inventory::DocumentTree::Value;

  struct Position {
    uint32_t file = 0;  // an index into paths_
    uint32_t line = 0;
  };
  struct Key {
    Position position{};
    uint16_t field_index = 0;
    bool is_valid = true;
    bool is_null = false;
  };
  struct Source {
    Position position{};
    std::vector<Key> keys{};
  };

  void ReadFile(const std::string& path);
  void ReadDocument(const Value& document);
  void ReadSection(const Value& from, const Field& field);
  // `path` names the value within its top-level object.
  Source ReadObject(const Value& from, const std::string& path, Message& object);
  void ReadField(const Value& from, const std::string& path, const Field& field, Message& object);
  void ReadMap(const Value& from, const std::string& path, const Field& field, Message& object);
  void ReadValue(const Value& from, const std::string& path, const Field& field, Message& object);
  const Field* FindField(const Value& from, const Message& object);

  Position PositionOf(const Value& value) const;
  absl::Status ErrorInFile(uint32_t line, absl::string_view problem) const;
  void Reject(const Value& value, absl::string_view path, absl::string_view wanted);
  void Report(Position at, absl::string_view path, absl::string_view message);

  Manifest manifest_;
  std::string origin_;
  std::set<std::string> sections_;
  absl::Status completeness_;
  absl::Status emptiness_;
  inventory::Warnings warnings_;
  std::vector<std::string> paths_;
  absl::flat_hash_map<const Message*, Source> sources_;
  // File, line, field and message. An error in an anchor thus counts once for all of its aliases.
  std::set<std::tuple<uint32_t, uint32_t, std::string, std::string>> errors_;
  size_t failures_ = 0;  // including repeated ones
  bool has_more_errors_ = false;
};

// Adds every error to `reader`. If it has no error afterwards, names are valid and unique, and
// ToApi succeeds for every object. A `tenant` that is not empty is the default for VMs, and allows
// only its own VMs and groups.
void CheckManifest(ManifestReader& reader, const std::string& tenant);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_MANIFEST_READER_H_
