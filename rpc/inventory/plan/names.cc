#include "rpc/inventory/plan/names.h"

#include <xxhash.h>

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <cstddef>
#include <cstdint>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "scheduler/core/names.h"
#include "scheduler/model/labels.h"

namespace blixard::rpc::inventory {
namespace {

// The base letters of U+00C0 to U+017F.
constexpr absl::string_view kBaseLetters =
    "AAAAAAACEEEEIIIIDNOOOOOxOUUUUYTsaaaaaaaceeeeiiiidnooooo-ouuuuyty"
    "AaAaAaCcCcCcCcDdDdEeEeEeEeEeGgGgGgGgHhHhIiIiIiIiIiIiJjKkkLlLlLlL"
    "lLlNnNnNnnNnOoOoOoOoRrRrRrSsSsSsSsTtTtTtUuUuUuUuUuUuWwYyYZzZzZzs";
static_assert(kBaseLetters.size() == 0x180 - 0xC0);

using Utf8 = boost::locale::utf::utf_traits<char>;

// A fixed table, because iconv's transliteration depends on the locale and names must be stable.
std::string RemoveAccents(absl::string_view source) {
  const std::string text = absl::StrReplaceAll(source, {{"ß", "ss"},
                                                        {"Æ", "AE"},
                                                        {"æ", "ae"},
                                                        {"Œ", "OE"},
                                                        {"œ", "oe"},
                                                        {"\u00a0", " "},
                                                        {"–", "-"},
                                                        {"—", "-"},
                                                        {"’", "'"}});
  std::string result;
  for (auto at = text.begin(); at != text.end();) {
    const auto start = at;
    const uint32_t code = Utf8::decode(at, text.end());
    const bool is_combining_accent = code >= 0x300 && code < 0x370;
    if (code >= 0xC0 && code < 0x180) {
      result += kBaseLetters[code - 0xC0];
    } else if (!is_combining_accent) {
      result.append(start, at);
    }
  }
  return result;
}

}  // namespace

std::string DeriveName(absl::string_view source) {
  if (scheduler::IsValidName(source) && source[0] != '-') return std::string(source);
  const std::string plain = RemoveAccents(source);
  std::string name = LegacyName(plain);
  if (name.empty()) return WithHash("imported", source);
  const bool loses_letters = plain.size() > scheduler::kMaxNameBytes ||
                             !std::all_of(plain.begin(), plain.end(), absl::ascii_isascii);
  return loses_letters ? WithHash(name, source) : name;
}

std::string LegacyName(absl::string_view source) {
  std::string name;
  for (const char c : source) {
    if (name.size() == scheduler::kMaxNameBytes) break;
    if (absl::ascii_isalnum(c) || c == '.' || c == '_') {
      name += c;
    } else if (!name.empty() && name.back() != '-') {
      name += '-';
    }
  }
  if (name.ends_with('-')) name.pop_back();
  return name;
}

std::string WithHash(absl::string_view name, absl::string_view seed) {
  const std::string suffix =
      absl::StrCat("-", absl::Hex(XXH32(seed.data(), seed.size(), 0), absl::kZeroPad8));
  return absl::StrCat(name.substr(0, scheduler::kMaxNameBytes - suffix.size()), suffix);
}

std::string DeriveKey(absl::string_view source) {
  return scheduler::IsValidResourceName(source) ? std::string(source) : DeriveName(source);
}

std::string LabelValue(absl::string_view text) {
  size_t size = std::min(text.size(), scheduler::kMaxLabelValueBytes);
  while (size > 0 && size < text.size() && Utf8::is_trail(text[size])) --size;
  return std::string(text.substr(0, size));
}

}  // namespace blixard::rpc::inventory
