// The labels in one cell or member of a record.
#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "rpc/inventory/sources/item_reader.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc::inventory {
namespace {

constexpr size_t kNotFound = absl::string_view::npos;

// A quote closes a string only before one of `ends`, because an apostrophe may be part of it.
std::optional<std::string> TakeQuotedText(absl::string_view& text, absl::string_view ends) {
  const char quote = text[0];
  for (size_t at = 1; at < text.size(); ++at) {
    if (text[at] == '\\' && quote == '"') {
      ++at;
      continue;
    }
    if (text[at] != quote) continue;
    const size_t next = text.find_first_not_of(' ', at + 1);
    if (next != kNotFound && !absl::StrContains(ends, text[next])) continue;
    std::string word(text.substr(1, at - 1));
    text.remove_prefix(std::min(next, text.size()));
    if (quote == '"' &&
        !absl::CUnescape(absl::StrReplaceAll(word, {{"\\\\", "\\\\"}, {"\\/", "/"}}), &word))
      break;
    return ValidText(word);
  }
  return std::nullopt;
}

// Stops at one of `ends`. A semicolon is text unless another label or nothing follows it.
std::optional<std::string> TakeLabelPart(absl::string_view& text, absl::string_view ends) {
  text = absl::StripLeadingAsciiWhitespace(text);
  if (absl::StartsWith(text, "'") || absl::StartsWith(text, "\""))
    return TakeQuotedText(text, ends);
  size_t end = text.find_first_of(ends);
  while (end != kNotFound && text[end] == ';' && end + 1 < text.size()) {
    const size_t next = text.find_first_of("=,;\n", end + 1);
    if (next != kNotFound && text[next] == '=') break;
    end = text.find_first_of(ends, end + 1);
  }
  const absl::string_view word = absl::StripTrailingAsciiWhitespace(text.substr(0, end));
  text.remove_prefix(std::min(end, text.size()));
  if (word.find('=', word.find_first_of(" \t|")) != kNotFound || word.find_first_of("{[") == 0)
    return std::nullopt;
  return std::string(word);
}

}  // namespace

void ReadLabelList(const Value& list, Item& item) {
  for (const Value& label : list.children) item.labels.emplace_back(label.key, label.text);
  absl::string_view text = absl::StripAsciiWhitespace(list.text);
  const bool is_object = absl::ConsumePrefix(&text, "{") && absl::ConsumeSuffix(&text, "}");
  while (!text.empty()) {
    const std::optional<std::string> key = TakeLabelPart(text, is_object ? ":=,;\n" : "=,;\n");
    const bool has_value = absl::ConsumePrefix(&text, "=") || absl::ConsumePrefix(&text, ":");
    const std::optional<std::string> value = has_value ? TakeLabelPart(text, ",;\n") : "";
    if (!key || !value) return FailValue(list, "labels such as a=1,b=2", item);
    if (has_value || !key->empty()) item.labels.emplace_back(*key, *value);
    text.remove_prefix(std::min<size_t>(1, text.size()));
  }
}

}  // namespace blixard::rpc::inventory
