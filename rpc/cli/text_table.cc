#include "rpc/cli/text_table.h"

#include <algorithm>
#include <iostream>

#include "absl/strings/ascii.h"

namespace blixard::rpc {
namespace {

size_t CountCodePoints(const std::string& text) {
  return std::ranges::count_if(text, [](unsigned char byte) { return (byte & 0xc0) != 0x80; });
}

}  // namespace

TextTable::TextTable(std::vector<std::string> headings) {
  for (std::string& heading : headings) {
    is_right_aligned_.push_back(heading.starts_with('>'));
    if (is_right_aligned_.back()) heading.erase(0, 1);
  }
  rows_.push_back(std::move(headings));
}

void TextTable::Add(std::vector<std::string> cells) {
  cells.resize(is_right_aligned_.size());
  for (std::string& cell : cells) cell = EscapeText(cell);
  rows_.push_back(std::move(cells));
}

void TextTable::Print() const {
  std::vector<size_t> widths(is_right_aligned_.size());
  for (const std::vector<std::string>& row : rows_) {
    for (size_t i = 0; i < row.size(); ++i)
      widths[i] = std::max(widths[i], CountCodePoints(row[i]));
  }
  for (const std::vector<std::string>& row : rows_) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      const std::string padding(widths[i] - CountCodePoints(row[i]), ' ');
      line += (is_right_aligned_[i] ? padding + row[i] : row[i] + padding) + "  ";
    }
    std::cout << absl::StripTrailingAsciiWhitespace(line) << "\n";
  }
}

void TextTable::PrintNames() const {
  const std::vector<std::string>& headings = rows_.front();
  const auto named = std::ranges::find(headings, "name");
  const size_t column = named == headings.end() ? 0 : named - headings.begin();
  for (size_t i = 1; i < rows_.size(); ++i) std::cout << rows_[i][column] << "\n";
}

}  // namespace blixard::rpc
