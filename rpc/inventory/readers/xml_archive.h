// Streams the XML files in a zip archive, using libzip and libxml2. Nothing is extracted to disk,
// and document type declarations are rejected, so no entity is expanded or fetched.
#ifndef BLIXARD_RPC_INVENTORY_READERS_XML_ARCHIVE_H_
#define BLIXARD_RPC_INVENTORY_READERS_XML_ARCHIVE_H_

#include <zip.h>

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc::inventory {

// Names have no namespace prefix.
struct XmlElement {
  std::string name{};
  std::string parent{};
  std::vector<std::pair<std::string, std::string>> attributes{};
  std::string text{};  // after the last child element

  // Empty if the attribute is missing.
  absl::string_view Attribute(absl::string_view key) const;
};

// Called at the end tag of each element, so children come before their parent.
using XmlVisitor = absl::FunctionRef<absl::Status(const XmlElement&)>;

class XmlArchive {
 public:
  // `bytes` must outlive the archive; `path` is for messages. kInvalidArgument if it is not a zip.
  static absl::StatusOr<XmlArchive> Open(const std::string& path, absl::string_view bytes);

  bool Contains(const std::string& entry) const;
  // Errors: the visitor's; kInvalidArgument if the entry is missing, damaged or exceeds a limit.
  absl::Status Parse(const std::string& entry, XmlVisitor visit) const;

  // kInvalidArgument, prefixed with the path.
  absl::Status Error(absl::string_view message) const;

 private:
  XmlArchive(std::string path, size_t size) : path_(std::move(path)), size_(size) {}

  std::string path_;
  size_t size_;
  std::unique_ptr<zip_t, void (*)(zip_t*)> zip_{nullptr, zip_discard};
};

}  // namespace blixard::rpc::inventory

#endif  // BLIXARD_RPC_INVENTORY_READERS_XML_ARCHIVE_H_
