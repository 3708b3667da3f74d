// Splits the text of a CSV file into records and these into fields, as RFC 4180 has them: a field
// in double quotes may hold separators, line breaks and, doubled, quotes.
#ifndef BLIXARD_RPC_PARSING_CSV_RECORDS_H_
#define BLIXARD_RPC_PARSING_CSV_RECORDS_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::rpc::traces {

inline constexpr size_t kMaxCsvLineBytes = size_t{1} << 16;  // of a whole record

class CsvRecords {
 public:
  // `text` has lines that end with '\n' and must outlive this object.
  CsvRecords(absl::string_view text, char separator);

  // Goes to the next record that holds anything: blank lines and rows of bare separators are left
  // out. False at the end. Errors, without the place: a quote left open, a record too long.
  absl::StatusOr<bool> Next();

  // Of the record that Next went to. Blanks around a field are cut off.
  const std::vector<std::string>& fields() const { return fields_; }
  size_t line() const { return line_; }  // where it begins; the first one is 1

 private:
  absl::Status ReadRecord();
  absl::Status ReadField(std::string& field);
  absl::Status ReadQuoted(std::string& field);

  const absl::string_view text_;
  const char separator_;
  size_t position_ = 0;
  size_t begin_ = 0;  // of the record
  size_t line_ = 0;
  size_t next_line_ = 1;
  std::vector<std::string> fields_;
};

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_PARSING_CSV_RECORDS_H_
