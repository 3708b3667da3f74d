#include "rpc/parsing/csv_rows.h"

#include <glog/logging.h>

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/parsing/csv_records.h"
#include "rpc/parsing/text_file.h"

namespace blixard::rpc::traces {
namespace {

std::string Shown(absl::string_view text) {
  constexpr size_t kMaxShown = 64;
  return absl::StrCat("\"", absl::CHexEscape(text.substr(0, kMaxShown)),
                      text.size() > kMaxShown ? "..." : "", "\"");
}

absl::Status Invalid(absl::string_view path, size_t line, absl::string_view what) {
  return absl::InvalidArgumentError(absl::StrCat(path, ":", line, ": ", what));
}

}  // namespace

bool IsTotal(absl::string_view field) {
  constexpr absl::string_view kWords[] = {
      "total",  "totals",      "subtotal",       "grandtotal", "sum",      "average",
      "gesamt", "gesamtsumme", "gesamtergebnis", "summe",      "somme",    "suma",
      "soma",   "totale",      "totaal",         "totaux",     "insgesamt"};
  std::string word;
  for (const char c : field.substr(0, 32)) {
    if (c != ' ' && c != ':') word += absl::ascii_tolower(c);
  }
  return std::find(std::begin(kWords), std::end(kWords), word) != std::end(kWords);
}

absl::StatusOr<double> CsvRow::Number(size_t column, absl::string_view want) const {
  const std::optional<double> number = ParseNumber(Text(column), place_.decimal_mark);
  if (number.has_value()) return *number;
  // It would be one, if the file told what its points and commas are.
  const bool unclear = ParseNumber(Text(column), DecimalMark::kPoint).has_value();
  return Error(column, unclear ? "a number with an unambiguous decimal separator" : want);
}

absl::Status CsvRow::Error(size_t column, absl::string_view want) const {
  return Invalid(place_.path, place_.line,
                 absl::StrCat((*place_.columns)[column].name, ": want ", want, ", got ",
                              Has(column) ? Shown(Text(column)) : "no such column"));
}

absl::StatusOr<CsvTable> CsvTable::Open(const std::string& path) {
  absl::StatusOr<std::string> text = ReadTextFile(path);
  if (!text.ok()) return text.status();
  return CsvTable(path, *std::move(text));
}

absl::Status CsvTable::HeaderError(const CsvHeader& header, absl::string_view want) const {
  if (header.line == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat(path_, ": the file is empty; a header line is required"));
  }
  const absl::string_view separator(&header.separator, 1);
  return Invalid(
      path_, header.line,
      absl::StrCat("header: want ", want, ", got ", Shown(absl::StrJoin(header.names, separator))));
}

absl::Status CsvTable::CheckHeader(const CsvHeader& header,
                                   const std::vector<CsvColumn>& columns) const {
  if (const CsvColumn* const missing = header.FindMissing(columns)) {
    return HeaderError(header, absl::StrCat("a column ", Shown(missing->name)));
  }
  for (size_t i = 0; i < columns.size(); ++i) {
    if (header.places[i].size() <= 1) continue;
    return HeaderError(header, absl::StrCat("one column ", Shown(columns[i].name)));
  }
  return absl::OkStatus();
}

absl::Status CsvTable::ForEachRecord(
    const CsvHeader& header,
    absl::FunctionRef<absl::Status(size_t line, const std::vector<std::string>& fields)> visit)
    const {
  CsvRecords records(text_, header.separator);
  while (true) {
    const absl::StatusOr<bool> next = records.Next();
    if (!next.ok()) return Invalid(path_, records.line(), next.status().message());
    if (!*next) return absl::OkStatus();
    if (records.line() <= header.line) continue;
    const std::vector<std::string>& fields = records.fields();
    size_t width = fields.size();
    while (width > header.width && fields[width - 1].empty()) --width;
    if (width < header.names.size() || width > header.width) {
      return Invalid(path_, records.line(),
                     absl::StrCat("the row starting with ", Shown(fields[0]), " has ", width,
                                  " columns, but the header has ", header.names.size()));
    }
    if (absl::Status visited = visit(records.line(), fields); !visited.ok()) return visited;
  }
}

// Where commas separate columns, a number has a point unless one with a comma, in quotes, tells
// otherwise.
DecimalMark CsvTable::FindMark(const CsvHeader& header,
                               const std::vector<CsvColumn>& columns) const {
  const bool by_commas = header.separator == ',';
  if (by_commas && text_.find('"') == std::string::npos) return DecimalMark::kPoint;
  bool has_point = false;
  bool has_comma = false;
  const absl::Status ignored = ForEachRecord(  // errors are met again when the rows are visited
      header, [&](size_t, const std::vector<std::string>& fields) {
        for (size_t i = 0; i < columns.size(); ++i) {
          if (columns[i].is_text || header.places[i].empty()) continue;
          const DecimalMark mark = FindDecimalMark(fields[header.places[i][0]]);
          has_point |= mark == DecimalMark::kPoint;
          has_comma |= mark == DecimalMark::kComma;
        }
        return absl::OkStatus();
      });
  if (has_point != has_comma) return has_point ? DecimalMark::kPoint : DecimalMark::kComma;
  return by_commas && !has_comma ? DecimalMark::kPoint : DecimalMark::kUnclear;
}

absl::Status CsvTable::ForEachRow(const std::vector<CsvColumn>& columns,
                                  absl::FunctionRef<absl::Status(const CsvRow&)> visit) const {
  CHECK(!columns.empty());
  CHECK_LE(columns.size(), kMaxCsvColumns);
  const CsvHeader header = FindHeader(columns);
  if (absl::Status valid = CheckHeader(header, columns); !valid.ok()) return valid;
  const DecimalMark mark = FindMark(header, columns);
  bool has_rows = false;
  absl::Status read = ForEachRecord(header, [&](size_t line, const std::vector<std::string>& row) {
    has_rows = true;
    if (const auto total = std::find_if(row.begin(), row.end(), IsTotal); total != row.end()) {
      return Invalid(path_, line,
                     absl::StrCat("found a totals row (", Shown(*total),
                                  "); remove it so that each row is one machine"));
    }
    CsvRow::Values values{};  // columns that the file lacks stay nullptr
    for (size_t i = 0; i < columns.size(); ++i) {
      if (!header.places[i].empty()) values[i] = row[header.places[i][0]].c_str();
    }
    return visit(CsvRow({path_, &columns, line, mark}, values));
  });
  if (!read.ok() || has_rows) return read;
  return Invalid(path_, header.line, "no data rows after the header");
}

absl::Status ForEachCsvRow(const std::string& path, const std::vector<CsvColumn>& columns,
                           absl::FunctionRef<absl::Status(const CsvRow&)> visit) {
  const absl::StatusOr<CsvTable> table = CsvTable::Open(path);
  return table.ok() ? table->ForEachRow(columns, visit) : table.status();
}

}  // namespace blixard::rpc::traces
