#include "rpc/cli/contexts.h"

#include <google/protobuf/util/json_util.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <memory>
#include <set>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "raft/storage/directory_path.h"
#include "raft/storage/posix_file.h"
#include "rpc/parsing/text_file.h"

namespace blixard::rpc {
namespace {

std::string FromEnvironment(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// People edit the file, too.
absl::Status Validate(const v1::Contexts& contexts) {
  std::set<absl::string_view> names;
  for (const v1::Context& one : contexts.contexts()) {
    if (one.name().empty()) return absl::InvalidArgumentError("a context has no name");
    if (!names.insert(one.name()).second) {
      return absl::InvalidArgumentError(absl::StrCat("duplicate context \"", one.name(), "\""));
    }
    if (one.endpoints().empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("context \"", one.name(), "\" has no endpoints"));
    }
  }
  return absl::OkStatus();
}

absl::Status WriteSynced(raft::FileSystem& files, const std::string& path, absl::string_view text) {
  const absl::StatusOr<std::unique_ptr<raft::File>> file =
      files.Open(path, raft::OpenMode::kExisting);
  return file.ok() ? (*file)->WriteSynced(0, text) : file.status();
}

}  // namespace

std::string ContextsPath() {
  std::string folder = FromEnvironment("XDG_CONFIG_HOME");
  if (!absl::StartsWith(folder, "/")) {  // by its specification a relative one does not count
    const std::string home = FromEnvironment("HOME");
    if (home.empty()) return "";
    folder = absl::StrCat(home, "/.config");
  }
  return absl::StrCat(folder, "/blixard/contexts.json");
}

absl::StatusOr<v1::Contexts> ReadContexts(const std::string& path) {
  v1::Contexts contexts;
  if (path.empty()) return contexts;
  const absl::StatusOr<std::string> text = traces::ReadTextFile(path);
  if (absl::IsNotFound(text.status())) return contexts;
  if (!text.ok()) return absl::InvalidArgumentError(text.status().message());
  const auto parsed = google::protobuf::util::JsonStringToMessage(*text, &contexts);
  if (!parsed.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, ": invalid contexts file: ", parsed.ToString()));
  }
  const absl::Status valid = Validate(contexts);
  if (valid.ok()) return contexts;
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", valid.message()));
}

absl::Status WriteContexts(const std::string& path, const v1::Contexts& contexts) {
  if (path.empty()) {
    return absl::InvalidArgumentError(
        "cannot locate the contexts file: set HOME or XDG_CONFIG_HOME");
  }
  google::protobuf::util::JsonPrintOptions options;
  options.add_whitespace = true;
  options.preserve_proto_field_names = true;
  std::string text;
  const auto printed = google::protobuf::util::MessageToJsonString(contexts, &text, options);
  if (!printed.ok()) return absl::InternalError(printed.ToString());

  raft::PosixFileSystem files;
  const std::string folder = raft::ParentOf(path);
  if (absl::Status made = raft::MakeDirectories(files, folder); !made.ok()) return made;
  std::string unfinished = absl::StrCat(path, ".XXXXXX");
  const int made = ::mkstemp(unfinished.data());  // which nobody else may read
  if (made < 0) return absl::ErrnoToStatus(errno, absl::StrCat("create ", unfinished));
  ::close(made);
  absl::Status written = WriteSynced(files, unfinished, text);
  if (written.ok()) written = files.Rename({.from = unfinished, .to = path});
  if (written.ok()) return files.SyncDirectory(folder);
  files.Remove(unfinished).IgnoreError();
  return written;
}

absl::StatusOr<v1::Context> FindContext(const v1::Contexts& contexts, absl::string_view name) {
  std::vector<std::string> names;
  for (const v1::Context& one : contexts.contexts()) {
    if (one.name() == name) return one;
    names.push_back(one.name());
  }
  return absl::NotFoundError(
      absl::StrCat("context \"", name, "\" not found; ",
                   names.empty() ? "create it with blixardctl context add" : "available contexts: ",
                   absl::StrJoin(names, ", ")));
}

}  // namespace blixard::rpc
