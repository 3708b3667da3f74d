#include "rpc/inventory/sources/quantity.h"

#include <cmath>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "rpc/parsing/amount.h"
#include "scheduler/model/resources.h"

namespace blixard::rpc::inventory {

std::optional<double> ParseUnit(absl::string_view text) {
  const std::string unit = absl::AsciiStrToLower(text);
  if (unit == "bytes") return 1;
  if (unit.empty() || unit.find_first_not_of("kmgtib") != std::string::npos) return std::nullopt;
  return traces::ParseBytes("1" + unit, 1);
}

SizeHeader SplitUnit(absl::string_view header) {
  const absl::string_view text = header.substr(0, header.find_last_not_of(")] ") + 1);
  if (!absl::EndsWithIgnoreCase(text, "b") && !absl::EndsWithIgnoreCase(text, "s"))
    return {.stem = header};
  for (const absl::string_view suffix : {"kb", "mb", "gb", "tb", "kib", "mib", "gib", "tib", "ki b",
                                         "mi b", "gi b", "kbytes", "mbytes", "gbytes", "bytes"}) {
    if (!absl::EndsWithIgnoreCase(text, suffix)) continue;
    const absl::string_view stem = text.substr(0, text.size() - suffix.size());
    // In "diskBytes" and "memBytes", the letter belongs to the stem.
    if (suffix.size() == 6 && !stem.empty() && absl::ascii_isalpha(stem.back())) continue;
    return {.stem = stem, .unit = ParseUnit(suffix.substr(0, 1))};
  }
  return {.stem = header};
}

std::optional<double> ParseKubernetesQuantity(absl::string_view text) {
  constexpr std::pair<const char*, double> kSuffixes[] = {
      {"Ki", 0x1p10}, {"Mi", 0x1p20}, {"Gi", 0x1p30}, {"Ti", 0x1p40},
      {"Pi", 0x1p50}, {"Ei", 0x1p60}, {"n", 1e-9},    {"u", 1e-6},
      {"m", 1e-3},    {"k", 1e3},     {"M", 1e6},     {"G", 1e9},
      {"T", 1e12},    {"P", 1e15},    {"E", 1e18},    {"", 1}};
  for (const auto& [suffix, scale] : kSuffixes) {
    if (!absl::ConsumeSuffix(&text, suffix)) continue;
    double number = 0;
    if (!absl::SimpleAtod(text, &number) || !std::isfinite(number) || number < 0) break;
    return number * scale;
  }
  return std::nullopt;
}

std::optional<uint32_t> ToUnits(std::optional<double> amount, double unit, ItemKind kind) {
  if (!amount || !(*amount >= 0)) return std::nullopt;
  const double units = *amount / unit;
  double whole = std::round(units);
  // Decimal fractions are inexact in binary: 0.7 vCPUs must not become 699 or 701 thousandths.
  if (std::fabs(units - whole) > units * 1e-15)
    whole = kind == ItemKind::kNode ? std::floor(units) : std::ceil(units);
  if (whole > scheduler::kMaxAmount) return std::nullopt;
  return static_cast<uint32_t>(whole);
}

}  // namespace blixard::rpc::inventory
