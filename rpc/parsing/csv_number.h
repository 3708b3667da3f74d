// Numbers as spreadsheets of different countries write them: 1234.5 and 1.2345E+03, with signs
// between thousands 1,234.5, and with a decimal comma 1.234,5 or 1 234,5.
#ifndef BLIXARD_RPC_PARSING_CSV_NUMBER_H_
#define BLIXARD_RPC_PARSING_CSV_NUMBER_H_

#include <optional>

#include "absl/strings/string_view.h"

namespace blixard::rpc::traces {

enum class DecimalMark : char { kUnclear = 0, kPoint = '.', kComma = ',' };

// What `text` tells by itself: "1,5" and "1.234,5" have a comma, "1.234" may have either, and so
// has "12", or what is no number.
DecimalMark FindDecimalMark(absl::string_view text);

// `mark` decides where `text` does not: "1.234" is 1.234, or 1234, or, when the mark is unclear,
// nothing. Nothing also for what is no number; "inf" and "nan" are.
std::optional<double> ParseNumber(absl::string_view text, DecimalMark mark);

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_PARSING_CSV_NUMBER_H_
