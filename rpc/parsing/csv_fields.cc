#include "rpc/parsing/csv_fields.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "scheduler/core/names.h"
#include "scheduler/model/resources.h"

namespace blixard::rpc::traces {
namespace {

constexpr double kSecondsPerDay = 86'400;

std::string WantedAmount(const AmountUnit& unit) {
  const uint32_t most = scheduler::kMaxAmount / unit.per_unit;
  if (unit.fractions) return absl::StrCat("a number above 0 and at most ", most);
  return absl::StrCat("a whole number from ", unit.least, " to ", most);
}

// Rounds up; a product that is whole but for the last bits of its factors is taken as whole.
uint32_t ScaledUp(double value, uint32_t per_unit) {
  constexpr double kRoundingSlack = 1e-6;
  const double scaled = std::ceil(value * per_unit - kRoundingSlack);
  return static_cast<uint32_t>(std::max(scaled, 1.0));
}

bool IsWhole(double value) { return value == std::floor(value); }

// "12.0" as "12": what spreadsheets make of machines that are numbered.
absl::string_view WithoutEmptyFraction(absl::string_view number) {
  const size_t mark = number.find_first_not_of("0123456789");
  if (mark == absl::string_view::npos || (number[mark] != '.' && number[mark] != ','))
    return number;
  const bool is_empty = number.find_first_not_of('0', mark + 1) == absl::string_view::npos;
  return is_empty ? number.substr(0, mark) : number;
}

}  // namespace

absl::StatusOr<uint32_t> ReadAmount(const CsvRow& row, size_t column, const AmountUnit& unit) {
  const std::string want = WantedAmount(unit);
  const absl::StatusOr<double> value = row.Number(column, want);
  if (!value.ok()) return value.status();
  const bool has_room = *value <= scheduler::kMaxAmount / unit.per_unit;  // false for "nan"
  const bool is_amount = unit.fractions ? *value > 0 : *value >= unit.least && IsWhole(*value);
  if (!has_room || !is_amount) return row.Error(column, want);
  if (unit.fractions) return ScaledUp(*value, unit.per_unit);
  return static_cast<uint32_t>(*value) * unit.per_unit;
}

absl::StatusOr<double> ReadSeconds(const CsvRow& row, size_t column) {
  const std::string want = absl::StrCat("whole seconds from 0 to ", kMaxTraceSeconds);
  const absl::StatusOr<double> seconds = row.Number(column, want);
  if (!seconds.ok()) return seconds;
  const bool in_range = *seconds >= 0 && *seconds <= double{kMaxTraceSeconds};
  if (!in_range || !IsWhole(*seconds)) return row.Error(column, want);
  return *seconds / kSecondsPerDay;
}

absl::StatusOr<double> ReadDays(const CsvRow& row, size_t column) {
  const std::string want = absl::StrCat("a number of days within +-", kMaxTraceDays);
  const absl::StatusOr<double> days = row.Number(column, want);
  if (!days.ok()) return days;
  if (!(std::fabs(*days) <= kMaxTraceDays)) return row.Error(column, want);
  return days;
}

absl::StatusOr<std::string> ReadNewName(const CsvRow& row, size_t column, absl::string_view prefix,
                                        absl::flat_hash_set<std::string>& seen) {
  const bool is_numbered = !prefix.empty();
  std::string name =
      absl::StrCat(prefix, is_numbered ? WithoutEmptyFraction(row.Text(column)) : row.Text(column));
  // Said of the column's own text: the prefix is ours.
  if (row.Text(column).empty() || !scheduler::IsValidName(name)) {
    return row.Error(column, absl::StrCat("1 to ", scheduler::kMaxNameBytes - prefix.size(),
                                          " characters of A-Z a-z 0-9 . _ -"));
  }
  if (!seen.insert(name).second) return row.Error(column, "a unique value");
  return name;
}

}  // namespace blixard::rpc::traces
