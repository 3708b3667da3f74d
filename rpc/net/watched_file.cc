#include "rpc/net/watched_file.h"

#include <array>
#include <cerrno>
#include <fstream>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace blixard::rpc {

absl::StatusOr<std::string> ReadSmallFile(const std::string& path) {
  constexpr size_t kLimit = size_t{1} << 20;
  std::ifstream file(path, std::ios::binary);
  std::string text;
  std::array<char, 4096> part;
  while (file && text.size() <= kLimit) {
    file.read(part.data(), part.size());
    text.append(part.data(), static_cast<size_t>(file.gcount()));
  }
  if (!file.is_open() || file.bad()) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot read ", path, ": ", std::generic_category().message(errno)));
  }
  if (text.size() <= kLimit) return text;
  return absl::InvalidArgumentError(absl::StrCat(path, " is larger than 1 MiB"));
}

}  // namespace blixard::rpc
