#include "rpc/status/valid_text.h"

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

namespace utf = boost::locale::utf;

// Removes the first character of `bytes`. If they start with none, removes one byte and returns
// nullopt.
std::optional<uint32_t> TakeCharacter(absl::string_view& bytes) {
  const char* end = bytes.data();
  const uint32_t code = utf::utf_traits<char>::decode(end, bytes.data() + bytes.size());
  const bool is_valid = utf::is_valid_codepoint(code);
  bytes.remove_prefix(is_valid ? end - bytes.data() : 1);
  return is_valid ? std::optional(code) : std::nullopt;
}

// Unicode's categories Cc, Zl and Zp, and its Bidi_Control property.
bool IsControl(uint32_t code) {
  return code < 0x20 || (code >= 0x7F && code <= 0x9F) || code == 0x061C || code == 0x200E ||
         code == 0x200F || (code >= 0x2028 && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
}

std::string EscapeSequence(uint32_t code) {
  if (code == '\n') return "\\n";
  if (code == '\r') return "\\r";
  if (code == '\t') return "\\t";
  return code < 0x80 ? absl::StrCat("\\x", absl::Hex(code, absl::kZeroPad2))
                     : absl::StrCat("\\u", absl::Hex(code, absl::kZeroPad4));
}

// Escapes invalid bytes, and the characters that `must_escape` selects.
std::string EscapeWhere(absl::string_view bytes, bool (*must_escape)(uint32_t code)) {
  std::string text;
  while (!bytes.empty()) {
    const char* const start = bytes.data();
    const std::optional<uint32_t> code = TakeCharacter(bytes);
    if (!code) {
      absl::StrAppend(&text, "\\x", absl::Hex(static_cast<uint8_t>(*start), absl::kZeroPad2));
    } else if (must_escape(*code)) {
      text += EscapeSequence(*code);
    } else {
      text.append(start, bytes.data());
    }
  }
  return text;
}

}  // namespace

std::string ValidText(absl::string_view bytes) {
  return EscapeWhere(bytes, [](uint32_t) { return false; });
}

std::string EscapeText(absl::string_view bytes) {
  if (std::ranges::all_of(bytes, absl::ascii_isprint)) return std::string(bytes);
  return EscapeWhere(bytes, IsControl);
}

std::string TruncateMessage(absl::string_view message) {
  constexpr size_t kMaxBytes = 1024;
  if (message.size() <= kMaxBytes) return std::string(message);
  const auto is_continuation = [&](size_t at) { return (message[at] & 0xC0) == 0x80; };
  size_t begin = kMaxBytes / 2;
  size_t end = message.size() - kMaxBytes / 4;
  while (begin > 0 && is_continuation(begin)) --begin;
  while (end < message.size() && is_continuation(end)) ++end;
  return absl::StrCat(message.substr(0, begin), "[... ", end - begin, " bytes omitted ...]",
                      message.substr(end));
}

}  // namespace blixard::rpc
