#include "rpc/dashboard/parameters.h"

#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace blixard::dashboard {
namespace {

std::optional<std::string> Decode(absl::string_view text) {
  std::string decoded;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      decoded += text[at] == '+' ? ' ' : text[at];
      continue;
    }
    const absl::string_view digits = text.substr(at + 1, 2);
    uint32_t byte = 0;
    if (digits.size() < 2 || !absl::ascii_isxdigit(digits[0]) || !absl::ascii_isxdigit(digits[1]) ||
        !absl::SimpleHexAtoi(digits, &byte)) {
      return std::nullopt;
    }
    decoded += static_cast<char>(byte);
    at += 2;
  }
  return decoded;
}

}  // namespace

absl::StatusOr<Parameters> Parameters::Parse(absl::string_view query) {
  Parameters parameters;
  for (const absl::string_view item : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, absl::string_view> pair =
        absl::StrSplit(item, absl::MaxSplits('=', 1));
    std::optional<std::string> value = Decode(pair.second);
    if (!value.has_value()) {
      return absl::InvalidArgumentError(
          absl::StrCat("parameter \"", pair.first, "\" has a malformed percent escape"));
    }
    if (!parameters.values_.emplace(pair.first, *std::move(value)).second) {
      return absl::InvalidArgumentError(absl::StrCat("parameter \"", pair.first, "\" is repeated"));
    }
  }
  absl::StatusOr<Cursor> cursor = Cursor::Parse(parameters.Get("page"));
  if (!cursor.ok()) return cursor.status();
  parameters.cursor_ = *std::move(cursor);
  return parameters;
}

std::optional<std::string> Parameters::Find(const std::string& name) const {
  const auto found = values_.find(name);
  if (found == values_.end()) return std::nullopt;
  return found->second;
}

}  // namespace blixard::dashboard
