#include "rpc/parsing/csv_number.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"

namespace blixard::rpc::traces {
namespace {

constexpr absl::string_view kMarks = ".,";
constexpr size_t kGroupDigits = 3;  // of thousands

bool IsDigits(absl::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), absl::ascii_isdigit);
}

// "-1.234,5E+03" in its parts: "-", "1.234,5", "E+03".
struct Parts {
  absl::string_view sign;
  absl::string_view digits;  // with what stands between them
  absl::string_view exponent;
};
Parts Split(absl::string_view text) {
  const size_t sign = text.empty() || (text[0] != '-' && text[0] != '+') ? 0 : 1;
  const size_t exponent = std::min(text.find_first_of("eE"), text.size());
  if (exponent < sign) return {};
  return {text.substr(0, sign), text.substr(sign, exponent - sign), text.substr(exponent)};
}

// Whether the only mark of `digits`, at `mark`, may as well stand between thousands.
bool MayGroup(absl::string_view digits, size_t mark) {
  return mark >= 1 && mark <= kGroupDigits && digits[0] != '0' &&
         digits.size() - mark - 1 == kGroupDigits;
}

// "1 234" as "1234"; empty if it is not grouped by thousands.
std::string JoinGroups(absl::string_view whole, absl::string_view separators) {
  const std::vector<absl::string_view> groups = absl::StrSplit(whole, absl::ByAnyChar(separators));
  for (size_t i = 0; i < groups.size(); ++i) {
    if (!IsDigits(groups[i])) return "";
    if (i > 0 && groups[i].size() != kGroupDigits) return "";
  }
  if (groups.size() > 1 && groups[0].size() > kGroupDigits) return "";
  return absl::StrJoin(groups, "");
}

// With a blank for all that stands between thousands beside marks: blanks that do not break, narrow
// or not, and apostrophes. With a hyphen for the minus of typography.
std::string WithPlainSigns(absl::string_view text) {
  return absl::StrReplaceAll(
      text, {{"\xC2\xA0", " "}, {"\xE2\x80\xAF", " "}, {"'", " "}, {"\xE2\x88\x92", "-"}});
}

}  // namespace

DecimalMark FindDecimalMark(absl::string_view text) {
  const Parts parts = Split(text);
  const absl::string_view digits = parts.digits;
  if (digits.find_first_not_of("0123456789., '\xC2\xA0\xE2\x80\xAF") != absl::string_view::npos) {
    return DecimalMark::kUnclear;
  }
  const size_t last = digits.find_last_of(kMarks);
  if (last == absl::string_view::npos) return DecimalMark::kUnclear;
  const auto mark = static_cast<DecimalMark>(digits[last]);
  const size_t first = digits.find_first_of(kMarks);
  if (digits[first] != digits[last]) return mark;
  if (first != last) {  // a decimal mark stands once: these are between thousands
    return mark == DecimalMark::kPoint ? DecimalMark::kComma : DecimalMark::kPoint;
  }
  return parts.exponent.empty() && MayGroup(digits, last) ? DecimalMark::kUnclear : mark;
}

std::optional<double> ParseNumber(absl::string_view text, DecimalMark mark) {
  double value = 0;
  const bool has_marks = text.find_first_of(kMarks) != absl::string_view::npos;
  const bool is_plain = absl::SimpleAtod(text, &value);
  if (is_plain && (!has_marks || mark == DecimalMark::kPoint)) return value;

  const std::string plain_signs = WithPlainSigns(text);
  const Parts parts = Split(plain_signs);
  const DecimalMark own = FindDecimalMark(plain_signs);
  if (own != DecimalMark::kUnclear) mark = own;
  if (has_marks && mark == DecimalMark::kUnclear) return std::nullopt;
  const bool by_comma = mark == DecimalMark::kComma;
  const size_t end = std::min(parts.digits.find(by_comma ? ',' : '.'), parts.digits.size());
  const std::string whole = JoinGroups(parts.digits.substr(0, end), by_comma ? " ." : " ,");
  const absl::string_view fraction = parts.digits.substr(std::min(end + 1, parts.digits.size()));
  if (whole.empty() || (!fraction.empty() && !IsDigits(fraction))) return std::nullopt;
  const std::string plain = absl::StrCat(parts.sign, whole, ".", fraction, parts.exponent);
  return absl::SimpleAtod(plain, &value) ? std::optional<double>(value) : std::nullopt;
}

}  // namespace blixard::rpc::traces
