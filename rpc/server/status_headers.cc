#include "rpc/server/status_headers.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

// Together with the longest message, this stays within the 8 KiB of metadata that clients accept.
constexpr size_t kMaxDetailsBytes = size_t{3} << 10;

// Also encodes a leading or trailing space, which RFC 9113, section 8.2.1 forbids in a value.
std::string PercentEncoded(absl::string_view text) {
  std::string encoded;
  for (const char& character : text) {
    const bool is_outer_space =
        character == ' ' && (&character == &text.front() || &character == &text.back());
    if (!is_outer_space && character >= ' ' && character <= '~' && character != '%') {
      encoded.push_back(character);
    } else {
      absl::StrAppend(&encoded, "%",
                      absl::AsciiStrToUpper(absl::BytesToHexString({&character, 1})));
    }
  }
  return encoded;
}

}  // namespace

std::vector<std::pair<absl::string_view, std::string>> StatusHeaders(const grpc::Status& status) {
  std::vector<std::pair<absl::string_view, std::string>> headers;
  headers.emplace_back("grpc-status", absl::StrCat(static_cast<int>(status.error_code())));
  if (!status.error_message().empty()) {
    headers.emplace_back("grpc-message", PercentEncoded(TruncateMessage(status.error_message())));
  }
  if (!status.error_details().empty() && status.error_details().size() <= kMaxDetailsBytes) {
    headers.emplace_back("grpc-status-details-bin", absl::Base64Escape(status.error_details()));
  }
  return headers;
}

}  // namespace blixard::rpc
