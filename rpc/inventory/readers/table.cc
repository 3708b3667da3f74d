#include "rpc/inventory/readers/table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "rpc/inventory/readers/limits.h"
#include "rpc/parsing/csv_header.h"

namespace blixard::rpc::inventory {
namespace {

// Also removes the no-break and zero-width spaces that pasted text brings along.
void Trim(std::string& cell) {
  absl::string_view text = cell;
  for (size_t before = 0; before != text.size();) {
    before = text.size();
    text = absl::StripAsciiWhitespace(text);
    for (const absl::string_view space : {"\xC2\xA0", "\xE2\x80\x8B", "\xEF\xBB\xBF"}) {
      text = absl::StripSuffix(absl::StripPrefix(text, space), space);
    }
  }
  if (text.size() != cell.size()) cell = std::string(text);
}

size_t UsedWidth(const std::vector<std::string>& cells) {
  size_t width = cells.size();
  while (width > 0 && cells[width - 1].empty()) --width;
  return width;
}

}  // namespace

size_t HeaderScore(const std::vector<std::string>& cells, const TableOptions& options) {
  return std::count_if(cells.begin(), cells.end(), [&](const std::string& cell) {
    return !cell.empty() && options.classify(cell) != ColumnKind::kUnknown;
  });
}

Table::Table(Format format, const TableOptions& options, RecordVisitor visit)
    : format_(std::move(format)),
      options_(options),
      visit_(visit),
      record_{.is_row = true, .mark = format_.mark, .is_mark_assumed = !format_.is_sparse} {}

absl::Status Table::Add(Row row) {
  cells_ += std::max(row.cells.size(), header_.size());
  if (cells_ > kMaxCells) return Error(row, absl::StrCat("more than ", kMaxCells, " cells"));
  for (std::string& cell : row.cells) Trim(cell);
  const size_t width = UsedWidth(row.cells);
  if (width == 0) return absl::OkStatus();
  if (width > kMaxColumns) return Error(row, absl::StrCat("more than ", kMaxColumns, " columns"));
  if (!header_.empty()) return Emit(row);
  buffered_.push_back(std::move(row));
  return buffered_.size() > traces::kMaxTitleRows ? Flush() : absl::OkStatus();
}

absl::Status Table::Finish() {
  if (absl::Status status = Flush(); !status.ok()) return status;
  if (!record_.where.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(format_.name, header_.empty() ? ": the file is empty; a header line is required"
                                                 : ": no data rows after the header"));
}

absl::Status Table::Flush() {
  std::vector<Row> rows = std::exchange(buffered_, {});
  if (rows.empty()) return absl::OkStatus();
  auto row = std::max_element(rows.begin(), rows.end(), [&](const Row& a, const Row& b) {
    return HeaderScore(a.cells, options_) < HeaderScore(b.cells, options_);
  });
  absl::Status status = SetHeader(*row);
  while (status.ok() && ++row != rows.end()) status = Emit(*row);
  return status;
}

absl::Status Table::SetHeader(const Row& row) {
  header_ = row.cells;
  for (size_t i = 0, width = UsedWidth(header_); i < width; ++i) {
    const std::string& name = header_[i];
    if (options_.classify(name) != ColumnKind::kUnknown &&
        std::count(header_.begin(), header_.end(), name) > 1) {
      return Error(row, absl::StrCat("the header has more than one column ", Quoted(name)));
    }
    if (options_.classify(name) == ColumnKind::kNumber) number_columns_.push_back(i);
    record_.value.children.push_back({.key = name});
  }
  return absl::OkStatus();
}

absl::Status Table::Emit(Row& row) {
  if (row.cells == header_) return absl::OkStatus();  // Concatenated exports repeat the header.
  std::vector<Value>& columns = record_.value.children;
  record_.where = absl::StrCat(format_.name, ":", row.number);
  record_.defect.clear();
  if (!format_.is_sparse &&
      (row.cells.size() < columns.size() || UsedWidth(row.cells) > header_.size())) {
    record_.defect =
        absl::StrCat("the row starting with ", Quoted(row.cells[0]), " has ", row.cells.size(),
                     " columns, but the header has ", columns.size());
  }
  row.cells.resize(columns.size());
  if (format_.find_text_mark) ChooseMark(row);
  for (size_t i = 0; i < columns.size(); ++i) columns[i].text = std::move(row.cells[i]);
  return visit_(record_);
}

void Table::ChooseMark(Row& row) {
  using traces::DecimalMark;
  row.is_number.resize(row.cells.size());
  record_.mark = format_.mark;
  std::vector<size_t> ambiguous_numbers;
  for (const size_t i : number_columns_) {
    const DecimalMark mark = traces::FindDecimalMark(row.cells[i]);
    if (mark != DecimalMark::kUnclear) {
      if (!row.is_number[i]) text_marks_.insert(mark);
    } else if (row.cells[i].find_first_of(".,") != std::string::npos) {
      if (row.is_number[i])
        ambiguous_numbers.push_back(i);
      else
        record_.mark = format_.find_text_mark();
    }
  }
  // A fourth decimal shows that the point of 2.125 does not separate thousands.
  for (const size_t i : ambiguous_numbers) {
    if (record_.mark != DecimalMark::kPoint) row.cells[i] += '0';
  }
}

traces::DecimalMark Table::text_mark() const {
  if (text_marks_.size() > 1) return traces::DecimalMark::kUnclear;
  return text_marks_.empty() ? format_.mark : *text_marks_.begin();
}

absl::Status Table::Error(const Row& row, absl::string_view message) const {
  return absl::InvalidArgumentError(absl::StrCat(format_.name, ":", row.number, ": ", message));
}

}  // namespace blixard::rpc::inventory
