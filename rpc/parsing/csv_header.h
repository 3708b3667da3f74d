// Where the table begins in a CSV file: titles may stand above its header, and which character
// separates the columns shows there.
#ifndef BLIXARD_RPC_PARSING_CSV_HEADER_H_
#define BLIXARD_RPC_PARSING_CSV_HEADER_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace blixard::rpc::traces {

inline constexpr size_t kMaxTitleRows = 20;  // above the header; blank ones do not count

struct CsvColumn {
  // A header has it in this spelling, or else with other letter case, blanks, hyphens, underscores.
  absl::string_view name;
  bool optional = false;  // the header may lack it
  bool is_text = false;   // holds no numbers
};

struct CsvHeader {
  char separator = ',';
  size_t line = 0;                               // 0: the file has no text
  std::vector<std::string> names = {};           // empty ones at the end are left out
  size_t width = 0;                              // with those
  std::vector<std::vector<size_t>> places = {};  // of each column asked for: none, one, or repeated

  // The first column that is neither there nor optional; nullptr: none is missing.
  const CsvColumn* FindMissing(const std::vector<CsvColumn>& columns) const;
};

// The first line that has all columns which are not optional, or else the one that has most of
// them.
CsvHeader FindCsvHeader(absl::string_view text, const std::vector<CsvColumn>& columns);

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_PARSING_CSV_HEADER_H_
