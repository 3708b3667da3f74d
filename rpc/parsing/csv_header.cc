#include "rpc/parsing/csv_header.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "rpc/parsing/csv_records.h"

namespace blixard::rpc::traces {
namespace {

constexpr char kSeparators[] = {',', ';', '\t'};

// "VM Id" and "vm_id" as "vmid".
std::string Folded(absl::string_view name) {
  std::string folded;
  for (const char c : name) {
    if (absl::ascii_isspace(c) || c == '_' || c == '-') continue;
    folded += absl::ascii_tolower(c);
  }
  return folded;
}

std::vector<size_t> FindPlaces(const std::vector<std::string>& names, absl::string_view wanted) {
  std::vector<size_t> exact;
  std::vector<size_t> alike;
  for (size_t i = 0; i < names.size(); ++i) {
    if (names[i] == wanted) exact.push_back(i);
    if (Folded(names[i]) == Folded(wanted)) alike.push_back(i);
  }
  return exact.empty() ? alike : exact;
}

CsvHeader Describe(const CsvRecords& records, char separator,
                   const std::vector<CsvColumn>& columns) {
  CsvHeader header = {.separator = separator,
                      .line = records.line(),
                      .names = records.fields(),
                      .width = records.fields().size()};
  while (header.names.back().empty()) header.names.pop_back();  // a record holds some text
  for (const CsvColumn& column : columns) {
    header.places.push_back(FindPlaces(header.names, column.name));
  }
  return header;
}

size_t CountFound(const CsvHeader& header, const std::vector<CsvColumn>& columns) {
  size_t found = 0;
  for (size_t i = 0; i < header.places.size(); ++i) {
    if (!columns[i].optional && !header.places[i].empty()) ++found;
  }
  return found;
}

}  // namespace

const CsvColumn* CsvHeader::FindMissing(const std::vector<CsvColumn>& columns) const {
  for (size_t i = 0; i < columns.size(); ++i) {
    if (!columns[i].optional && (places.empty() || places[i].empty())) return &columns[i];
  }
  return nullptr;
}

CsvHeader FindCsvHeader(absl::string_view text, const std::vector<CsvColumn>& columns) {
  CsvHeader best;
  size_t most_found = 0;
  for (const char separator : kSeparators) {
    CsvRecords records(text, separator);
    for (size_t row = 0; row <= kMaxTitleRows; ++row) {
      if (!records.Next().value_or(false)) break;  // what is wrong above a header does not matter
      CsvHeader header = Describe(records, separator, columns);
      const size_t found = CountFound(header, columns);
      if (best.line != 0 && found <= most_found) continue;
      most_found = found;
      best = std::move(header);
      if (best.FindMissing(columns) == nullptr) return best;
    }
  }
  return best;
}

}  // namespace blixard::rpc::traces
