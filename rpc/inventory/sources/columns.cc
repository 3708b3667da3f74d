#include "rpc/inventory/sources/columns.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "rpc/inventory/sources/quantity.h"

namespace blixard::rpc::inventory {
namespace {

constexpr std::pair<const char*, Column Columns::*> kFields[] = {
    {"name", &Columns::name},
    {"vcpu", &Columns::vcpu},
    {"memory", &Columns::memory},
    {"disk", &Columns::disk},
    {"node", &Columns::node},
    {"state", &Columns::state},
    {"maintenance", &Columns::maintenance},
    {"template", &Columns::is_template},
    {"gpus", &Columns::gpus},
    {"gpu-model", &Columns::gpu_model},
    {"namespace", &Columns::scope},
    {"id", &Columns::id},
    {"labels", &Columns::label_list},
};

Column* FindField(Columns& columns, absl::string_view field) {
  for (const auto& [name, member] : kFields) {
    if (field == name) return &(columns.*member);
  }
  if (!absl::ConsumePrefix(&field, "label.") || field.empty()) return nullptr;
  return &columns.labels[std::string(field)];
}

const Value* FindWithUnit(const Value& record, absl::string_view name) {
  for (const Value& member : record.children) {
    const SizeHeader header = SplitUnit(member.key);
    if (header.unit && SameKey(header.stem, name)) return record.Find(member.key);
  }
  return nullptr;
}

}  // namespace

bool Column::Matches(absl::string_view header) const {
  return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
    return SameKey(header, name) || (unit != 0 && SameKey(SplitUnit(header).stem, name));
  });
}

const Value* Column::FindIn(const Value& record) const {
  const Value* first = nullptr;
  for (const std::string& name : names) {
    const Value* value = record.Find(name);
    if (value == nullptr && unit != 0) value = FindWithUnit(record, name);
    if (value != nullptr && !value->empty()) return value;
    if (first == nullptr) first = value;
  }
  return first;
}

absl::Status Columns::Override(absl::string_view flag) {
  std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(flag, absl::MaxSplits('=', 1));
  auto& [field, header] = parts;
  std::optional<double> unit;
  if (const size_t colon = header.rfind(':'); colon != absl::string_view::npos) {
    unit = ParseUnit(header.substr(colon + 1));
    if (unit) header = header.substr(0, colon);
  }
  Column* const column = FindField(*this, field);
  if (column == nullptr || header.empty() || (unit && column->unit == 0)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--column: want FIELD=COLUMN, where FIELD is ", FieldNames(),
                     " and sizes may add a unit (e.g. :MiB), got ", Quoted(flag)));
  }
  *column = {.names = {std::string(header)},
             .unit = unit.value_or(column->unit),
             .is_assumed = column->unit != 0 && !unit && column->is_assumed,
             .is_explicit = true,
             .has_explicit_unit = unit.has_value()};
  return absl::OkStatus();
}

std::vector<const Column*> Columns::All() const {
  std::vector<const Column*> all;
  for (const auto& [field, member] : kFields) all.push_back(&(this->*member));
  for (const auto& [key, column] : labels) all.push_back(&column);
  return all;
}

ColumnKind Columns::Classify(absl::string_view header) const {
  if (vcpu.Matches(header) || memory.Matches(header) || disk.Matches(header))
    return ColumnKind::kNumber;
  for (const Column* const column : All()) {
    if (column->Matches(header)) return ColumnKind::kText;
  }
  return ColumnKind::kUnknown;
}

std::string FieldNames() {
  const auto append_name = [](std::string* out, const auto& field) { *out += field.first; };
  return absl::StrJoin(kFields, ", ", append_name) + " or label.KEY";
}

}  // namespace blixard::rpc::inventory
