#include "rpc/inventory/readers/csv_reader.h"

#include <algorithm>
#include <cstddef>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/parsing/csv_header.h"
#include "rpc/parsing/csv_number.h"
#include "rpc/parsing/csv_records.h"

namespace blixard::rpc::inventory {
namespace {

using traces::CsvRecords;
using traces::DecimalMark;

struct Dialect {
  char delimiter = ',';
  std::vector<std::string> header{};
};

Dialect DetectDialect(absl::string_view text, const TableOptions& options) {
  Dialect best;
  size_t best_score = 0;
  for (const char delimiter : {',', ';', '\t', '|'}) {
    CsvRecords records(text, delimiter);
    for (size_t row = 0; row <= traces::kMaxTitleRows && records.Next().value_or(false); ++row) {
      const size_t score = HeaderScore(records.fields(), options);
      if (score <= best_score) continue;
      best_score = score;
      best = {.delimiter = delimiter, .header = records.fields()};
    }
  }
  return best;
}

// Unambiguous numbers such as "1,5" decide how to read ambiguous ones such as "1,500".
DecimalMark DetectMark(absl::string_view text, const Dialect& dialect,
                       const TableOptions& options) {
  std::vector<size_t> columns;
  for (size_t i = 0; i < dialect.header.size(); ++i) {
    if (options.classify(dialect.header[i]) == ColumnKind::kNumber) columns.push_back(i);
  }
  std::set<DecimalMark> marks;
  CsvRecords records(text, dialect.delimiter);
  for (size_t row = 0; row < kMaxRecords && records.Next().value_or(false); ++row) {
    for (const size_t column : columns) {
      if (column >= records.fields().size()) break;
      marks.insert(traces::FindDecimalMark(records.fields()[column]));
    }
  }
  marks.erase(DecimalMark::kUnclear);
  if (marks.size() == 1) return *marks.begin();
  return marks.empty() && dialect.delimiter == ',' ? DecimalMark::kPoint : DecimalMark::kUnclear;
}

// A border such as "+----+----+", as in the default output of the openstack command.
bool IsBorder(const std::vector<std::string>& cells) {
  return std::ranges::all_of(cells, [](const std::string& cell) {
    return cell.find_first_not_of("+-=") == std::string::npos;
  });
}

}  // namespace

absl::Status ReadCsv(const std::string& path, absl::string_view text, const TableOptions& options,
                     RecordVisitor visit) {
  // Checked first, because the passes below skip empty cells without counting them.
  const size_t cells = std::ranges::count_if(
      text, [](char c) { return c == '\n' || c == ',' || c == ';' || c == '\t' || c == '|'; });
  if (cells > kMaxCells) {
    return absl::InvalidArgumentError(absl::StrCat(path, ": more than ", kMaxCells, " cells"));
  }
  const Dialect dialect = DetectDialect(text, options);
  Table table({.name = path, .mark = DetectMark(text, dialect, options)}, options, visit);
  CsvRecords records(text, dialect.delimiter);
  while (true) {
    const absl::StatusOr<bool> next = records.Next();
    if (!next.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat(path, ":", records.line(), ": ", next.status().message()));
    }
    if (!*next) return table.Finish();
    if (IsBorder(records.fields())) continue;
    absl::Status status = table.Add({.number = records.line(), .cells = records.fields()});
    if (!status.ok()) return status;
  }
}

}  // namespace blixard::rpc::inventory
