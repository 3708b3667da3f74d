#include "rpc/parsing/csv_records.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"

namespace blixard::rpc::traces {

CsvRecords::CsvRecords(absl::string_view text, char separator)
    : text_(text), separator_(separator) {}

absl::StatusOr<bool> CsvRecords::Next() {
  while (position_ < text_.size()) {
    if (absl::Status read = ReadRecord(); !read.ok()) return read;
    const auto holds_text = [](const std::string& field) { return !field.empty(); };
    if (std::any_of(fields_.begin(), fields_.end(), holds_text)) return true;
  }
  return false;
}

absl::Status CsvRecords::ReadRecord() {
  begin_ = position_;
  line_ = next_line_;
  fields_.clear();
  while (true) {
    if (absl::Status read = ReadField(fields_.emplace_back()); !read.ok()) return read;
    if (position_ == text_.size() || text_[position_] == '\n') break;
    if (position_ - begin_ > kMaxCsvLineBytes) break;  // Bounds the number of fields.
    ++position_;
  }
  const absl::string_view record = text_.substr(begin_, position_ - begin_);
  next_line_ += 1 + static_cast<size_t>(std::count(record.begin(), record.end(), '\n'));
  ++position_;  // beyond the text, where its last line has no end: Next sees that
  if (record.size() <= kMaxCsvLineBytes) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the line is longer than ", kMaxCsvLineBytes, " bytes"));
}

absl::Status CsvRecords::ReadField(std::string& field) {
  const size_t start = text_.find_first_not_of(separator_ == '\t' ? " " : " \t", position_);
  if (start != absl::string_view::npos && text_[start] == '"') {
    position_ = start + 1;
    if (absl::Status read = ReadQuoted(field); !read.ok()) return read;
  }
  const char ends[] = {separator_, '\n', '\0'};
  const size_t end = std::min(text_.find_first_of(ends, position_), text_.size());
  absl::StrAppend(&field, text_.substr(position_, end - position_));
  absl::StripAsciiWhitespace(&field);
  position_ = end;
  return absl::OkStatus();
}

absl::Status CsvRecords::ReadQuoted(std::string& field) {
  while (true) {
    const size_t quote = text_.find('"', position_);
    if (quote == absl::string_view::npos || quote - begin_ > kMaxCsvLineBytes) {
      return absl::InvalidArgumentError("unterminated quoted field");
    }
    absl::StrAppend(&field, text_.substr(position_, quote - position_));
    position_ = quote + 1;
    if (position_ == text_.size() || text_[position_] != '"') return absl::OkStatus();
    field += '"';
    ++position_;
  }
}

}  // namespace blixard::rpc::traces
