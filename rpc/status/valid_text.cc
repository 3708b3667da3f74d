#include "rpc/status/valid_text.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

// Characters by their first byte: how many bytes they have, and which the second may be. What is
// missing would be a longer way to write another one, a half of a pair of UTF-16, or no character.
struct Kind {
  uint8_t first_low, first_high;
  size_t size;
  uint8_t second_low, second_high;
};
constexpr Kind kKinds[] = {
    {0x00, 0x7F, 1, 0, 0},       {0xC2, 0xDF, 2, 0x80, 0xBF}, {0xE0, 0xE0, 3, 0xA0, 0xBF},
    {0xE1, 0xEC, 3, 0x80, 0xBF}, {0xED, 0xED, 3, 0x80, 0x9F}, {0xEE, 0xEF, 3, 0x80, 0xBF},
    {0xF0, 0xF0, 4, 0x90, 0xBF}, {0xF1, 0xF3, 4, 0x80, 0xBF}, {0xF4, 0xF4, 4, 0x80, 0x8F}};

bool IsBetween(char c, uint8_t low, uint8_t high) {
  return static_cast<uint8_t>(c) >= low && static_cast<uint8_t>(c) <= high;
}

// Of the character that `text` begins with; 0 when it begins with none.
size_t SizeOfFirst(absl::string_view text) {
  for (const Kind& kind : kKinds) {
    if (!IsBetween(text[0], kind.first_low, kind.first_high)) continue;
    if (kind.size == 1) return 1;
    const absl::string_view rest = text.substr(1, kind.size - 1);
    const bool is_whole =
        rest.size() == kind.size - 1 && IsBetween(rest[0], kind.second_low, kind.second_high) &&
        std::all_of(rest.begin(), rest.end(), [](char c) { return IsBetween(c, 0x80, 0xBF); });
    return is_whole ? kind.size : 0;
  }
  return 0;
}

// `character` is one valid UTF-8 sequence.
uint32_t CodePoint(absl::string_view character) {
  uint32_t code = static_cast<uint8_t>(character[0]);
  if (character.size() > 1) code &= 0x7Fu >> character.size();
  for (const char byte : character.substr(1)) code = code << 6 | (byte & 0x3F);
  return code;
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

}  // namespace

std::string ValidText(absl::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const size_t size = SizeOfFirst(bytes);
    if (size > 0) {
      absl::StrAppend(&text, bytes.substr(0, size));
    } else {
      absl::StrAppend(&text, "\\x", absl::Hex(static_cast<uint8_t>(bytes[0]), absl::kZeroPad2));
    }
    bytes.remove_prefix(std::max<size_t>(size, 1));
  }
  return text;
}

std::string EscapeText(absl::string_view bytes) {
  if (std::all_of(bytes.begin(), bytes.end(), [](char c) { return IsBetween(c, ' ', '~'); })) {
    return std::string(bytes);
  }
  const std::string valid = ValidText(bytes);
  std::string text;
  for (absl::string_view rest = valid; !rest.empty();) {
    const absl::string_view character = rest.substr(0, SizeOfFirst(rest));
    const uint32_t code = CodePoint(character);
    text += IsControl(code) ? EscapeSequence(code) : std::string(character);
    rest.remove_prefix(character.size());
  }
  return text;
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
