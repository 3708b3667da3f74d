// Rows of a CSV file by column name, whoever saved it: with commas, semicolons or tabs, with titles
// above the header, with columns in any order and more of them than are asked for.
#ifndef BLIXARD_RPC_PARSING_CSV_ROWS_H_
#define BLIXARD_RPC_PARSING_CSV_ROWS_H_

#include <array>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "rpc/parsing/csv_header.h"
#include "rpc/parsing/csv_number.h"

namespace blixard::rpc::traces {

inline constexpr size_t kMaxCsvColumns = 6;

// Whether `field` is the caption of a totals row, e.g. "Total:". Reading that row as a machine
// would count everything twice.
bool IsTotal(absl::string_view field);

// One row while it is visited: what it refers to belongs to the reading function. Columns are
// numbered as the caller listed them.
class CsvRow {
 public:
  using Values = std::array<const char*, kMaxCsvColumns>;  // nullptr: the file lacks the column

  struct Place {
    absl::string_view path;
    const std::vector<CsvColumn>* columns;
    size_t line;  // the first line of the file is 1
    DecimalMark decimal_mark = DecimalMark::kPoint;
  };
  CsvRow(const Place& place, const Values& values) : place_(place), values_(values) {}

  bool Has(size_t column) const { return values_[column] != nullptr; }
  // Surrounding blanks are cut off. Needs Has(column).
  absl::string_view Text(size_t column) const { return values_[column]; }

  size_t line() const { return place_.line; }
  DecimalMark decimal_mark() const { return place_.decimal_mark; }

  // The column as a number. Errors: Error(column, want), or that nothing in the file tells whether
  // its points and commas stand between thousands.
  absl::StatusOr<double> Number(size_t column, absl::string_view want) const;

  // kInvalidArgument "FILE:LINE: column: want <want>, got "<text>"".
  absl::Status Error(size_t column, absl::string_view want) const;

 private:
  Place place_;
  Values values_;
};

class CsvTable {
 public:
  // Errors: those of ReadTextFile.
  static absl::StatusOr<CsvTable> Open(const std::string& path);
  // `text` as ReadTextFile gives it; `path` is for errors.
  CsvTable(std::string path, std::string text) : path_(std::move(path)), text_(std::move(text)) {}

  CsvHeader FindHeader(const std::vector<CsvColumn>& columns) const {
    return FindCsvHeader(text_, columns);
  }

  // Calls `visit` for each row after the header and stops at its first error. Needs 1 to
  // kMaxCsvColumns columns. Errors: kInvalidArgument with FILE or FILE:LINE for a file without text
  // or without rows, a missing or repeated column, a row of another width than the header, a row
  // of sums, and what CsvRecords refuses.
  absl::Status ForEachRow(const std::vector<CsvColumn>& columns,
                          absl::FunctionRef<absl::Status(const CsvRow&)> visit) const;

  // "FILE:LINE: header: want <want>, got "<header>"", or that the file is empty.
  absl::Status HeaderError(const CsvHeader& header, absl::string_view want) const;

 private:
  absl::Status CheckHeader(const CsvHeader& header, const std::vector<CsvColumn>& columns) const;
  absl::Status ForEachRecord(
      const CsvHeader& header,
      absl::FunctionRef<absl::Status(size_t line, const std::vector<std::string>& fields)> visit)
      const;
  DecimalMark FindMark(const CsvHeader& header, const std::vector<CsvColumn>& columns) const;

  std::string path_;
  std::string text_;
};

// The rows of a file that is read for nothing else.
absl::Status ForEachCsvRow(const std::string& path, const std::vector<CsvColumn>& columns,
                           absl::FunctionRef<absl::Status(const CsvRow&)> visit);

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_PARSING_CSV_ROWS_H_
