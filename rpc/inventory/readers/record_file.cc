#include "rpc/inventory/readers/record_file.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/inventory/readers/csv_reader.h"
#include "rpc/inventory/readers/json_reader.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/inventory/readers/workbook_reader.h"
#include "rpc/inventory/readers/yaml_reader.h"
#include "rpc/parsing/text_file.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc::inventory {
namespace {

// Blanks the Markdown fences around pasted text, keeping its line numbers.
void RemoveFences(std::string& text) {
  if (!absl::StartsWith(absl::StripLeadingAsciiWhitespace(text), "```")) return;
  const size_t open = text.find("```");
  text.erase(open, text.find('\n', open) - open);
  if (absl::EndsWith(absl::StripTrailingAsciiWhitespace(text), "\n```"))
    text.erase(text.rfind("```"));
}

// Finds JSON below a comment, a shell prompt or a tool's warning.
bool HasJsonBelow(absl::string_view text) {
  const absl::string_view head = text.substr(0, 1024);
  constexpr std::array kStarts = {"\n{\n", "\n[\n", "\n{\"", "\n[{"};
  return std::any_of(kStarts.begin(), kStarts.end(), [&](const char* start) {
    const size_t at = head.find(start);
    return at != absl::string_view::npos &&
           std::count(head.begin(), head.begin() + at, '"') % 2 == 0;  // not in a CSV field
  });
}

// By its first line that is no comment. A CSV file may start with a title such as "Hosts:".
bool IsYaml(absl::string_view text) {
  while (absl::StartsWith(text, "#"))
    text = absl::StripLeadingAsciiWhitespace(text.substr(std::min(text.find('\n'), text.size())));
  const absl::string_view line =
      absl::StripTrailingAsciiWhitespace(text.substr(0, text.find('\n')));
  return line == "---" || line == "items:" || absl::StartsWith(line, "apiVersion:") ||
         absl::StartsWith(line, "kind: ") ||
         (absl::StartsWith(line, "- ") && absl::StrContains(line, ':'));
}

absl::Status ReadText(const std::string& path, std::string text, const TableOptions& options,
                      RecordVisitor visit) {
  RemoveFences(text);
  const absl::string_view start = absl::StripLeadingAsciiWhitespace(text);
  const auto starts_with = [&](absl::string_view prefix) {
    return absl::StartsWith(start, prefix);
  };
  if (starts_with("[") || starts_with("{")) return ReadJson(path, std::move(text), visit);
  if (IsYaml(start)) {
    absl::StatusOr<std::string> json = YamlToJson(path, text);
    return json.ok() ? ReadJson(path, *std::move(json), visit) : json.status();
  }
  if (starts_with("<") || starts_with("┌")) {
    return absl::InvalidArgumentError(absl::StrCat(
        path, ": XML, HTML and box-drawn tables are not supported; export JSON, YAML or CSV"));
  }
  if (HasJsonBelow(start))
    return absl::InvalidArgumentError(absl::StrCat(
        path, ": remove the text before the JSON: ", Quoted(start.substr(0, start.find('\n')))));
  return ReadCsv(path, text, options, visit);
}

}  // namespace

absl::StatusOr<File> LoadFile(const std::string& path) {
  absl::StatusOr<std::string> bytes =
      traces::ReadBytes(path == "-" ? "/dev/stdin" : path, kMaxFileBytes);
  if (!bytes.ok()) return bytes.status();
  return File{.path = ValidText(path), .bytes = *std::move(bytes)};
}

absl::StatusOr<std::vector<std::string>> ReadRecords(File file, const TableOptions& options,
                                                     RecordVisitor visit) {
  size_t records = 0;
  const auto count_and_visit = [&](const Record& record) {
    if (++records <= kMaxRecords) return visit(record);
    return absl::InvalidArgumentError(
        absl::StrCat(file.path, ": more than ", kMaxRecords, " records; split the file"));
  };
  if (absl::StartsWith(file.bytes, "PK\x03\x04"))
    return ReadWorkbook(file.path, file.bytes, options, count_and_visit);
  absl::StatusOr<std::string> text = traces::DecodeText(file.path, std::exchange(file.bytes, {}));
  if (!text.ok()) return text.status();
  absl::Status status = ReadText(file.path, *std::move(text), options, count_and_visit);
  if (!status.ok()) return status;
  return std::vector<std::string>();
}

}  // namespace blixard::rpc::inventory
