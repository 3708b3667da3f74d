#include "rpc/inventory/record_file.h"

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>

#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "rpc/replay/traces/csv_rows.h"
#include "rpc/replay/traces/text_file.h"

namespace blixard::rpc {
namespace {

using google::protobuf::Value;

std::string Shown(absl::string_view text) {
  constexpr size_t kMaxShown = 60;
  return absl::StrCat("\"", absl::CHexEscape(text.substr(0, kMaxShown)),
                      text.size() > kMaxShown ? "..." : "", "\"");
}

const Value* Find(const Value& item, absl::string_view way) {
  const Value* value = &item;
  for (const absl::string_view step : absl::StrSplit(way, '.')) {
    const auto& fields = value->struct_value().fields();
    const auto next = fields.find(std::string(step));
    if (next == fields.end()) return nullptr;
    value = &next->second;
  }
  return value;
}

std::optional<std::string> TextOf(const Value* value) {
  if (value == nullptr) return std::nullopt;
  if (value->has_string_value()) return value->string_value();
  if (value->has_number_value()) return absl::StrCat(value->number_value());
  if (value->has_bool_value()) return value->bool_value() ? "true" : "false";
  return std::nullopt;
}

absl::Status VisitItem(const Value& item, const std::vector<RecordField>& fields, Record& record,
                       absl::FunctionRef<absl::Status(const Record&)> visit) {
  record.values.clear();
  for (const RecordField& field : fields) {
    record.values.push_back(field.name.empty() ? std::nullopt : TextOf(Find(item, field.name)));
    if (record.values.back().has_value() || field.optional) continue;
    return record.Error(field, record.values.size() - 1, "a string or a number");
  }
  return visit(record);
}

absl::Status ForEachItem(const std::string& path, const std::string& text,
                         const std::vector<RecordField>& fields,
                         absl::FunctionRef<absl::Status(const Record&)> visit) {
  Value root;
  const auto parsed = google::protobuf::util::JsonStringToMessage(text, &root);
  if (!parsed.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(path, ": invalid JSON: ", parsed.ToString()));
  }
  const Value* const items = root.has_list_value() ? &root : Find(root, "items");
  if (items == nullptr || !items->has_list_value()) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, ": the JSON must be an array or an object with an \"items\" array"));
  }
  Record record;
  for (int i = 0; i < items->list_value().values_size(); ++i) {
    record.where = absl::StrCat(path, ": item ", i + 1);
    const absl::Status visited = VisitItem(items->list_value().values(i), fields, record, visit);
    if (!visited.ok()) return visited;
  }
  return absl::OkStatus();
}

absl::Status ForEachRow(const std::string& path, std::string text,
                        const std::vector<RecordField>& fields,
                        absl::FunctionRef<absl::Status(const Record&)> visit) {
  std::vector<traces::CsvColumn> columns;
  std::vector<size_t> position;  // in `fields`
  for (size_t i = 0; i < fields.size(); ++i) {
    if (fields[i].name.empty()) continue;
    columns.push_back(
        {.name = fields[i].name, .optional = fields[i].optional, .is_text = fields[i].is_text});
    position.push_back(i);
  }
  return traces::CsvTable(path, std::move(text))
      .ForEachRow(columns, [&](const traces::CsvRow& row) {
        Record record = {
            .where = absl::StrCat(path, ":", row.line()), .values = {}, .mark = row.decimal_mark()};
        record.values.resize(fields.size());
        for (size_t i = 0; i < columns.size(); ++i) {
          if (row.Has(i)) record.values[position[i]] = std::string(row.Text(i));
        }
        return visit(record);
      });
}

}  // namespace

absl::Status Record::Error(const RecordField& field, size_t position,
                           absl::string_view want) const {
  const std::optional<std::string>& value = values[position];
  return absl::InvalidArgumentError(absl::StrCat(where, ": ", field.name, ": want ", want, ", got ",
                                                 value.has_value() ? Shown(*value) : "none"));
}

absl::Status ForEachRecord(const std::string& path, const std::vector<RecordField>& fields,
                           absl::FunctionRef<absl::Status(const Record&)> visit) {
  absl::StatusOr<std::string> text = traces::ReadTextFile(path);
  if (!text.ok()) return text.status();
  const absl::string_view begin = absl::StripLeadingAsciiWhitespace(*text);
  const bool is_json = !begin.empty() && (begin.front() == '[' || begin.front() == '{');
  if (is_json) return ForEachItem(path, *text, fields, visit);
  return ForEachRow(path, *std::move(text), fields, visit);
}

}  // namespace blixard::rpc
