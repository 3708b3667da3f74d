#include "rpc/parsing/amount.h"

#include <cmath>
#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"

namespace blixard::rpc::traces {
namespace {

std::optional<double> ParseAmount(absl::string_view text, DecimalMark mark) {
  const std::optional<double> number = ParseNumber(absl::StripAsciiWhitespace(text), mark);
  if (!number.has_value() || !std::isfinite(*number) || *number < 0) return std::nullopt;
  return number;
}

}  // namespace

std::optional<double> ParseBytes(absl::string_view text, double unit, DecimalMark mark) {
  text = absl::StripAsciiWhitespace(text);
  const bool has_b = absl::ConsumeSuffix(&text, "B") || absl::ConsumeSuffix(&text, "b");
  const bool has_i = absl::ConsumeSuffix(&text, "i");
  constexpr absl::string_view kLetters = "KMGT";
  const size_t power =
      text.empty() ? absl::string_view::npos : kLetters.find(absl::ascii_toupper(text.back()));
  if (power != absl::string_view::npos) {
    text.remove_suffix(1);
    unit = std::pow(1024, static_cast<double>(power + 1));
  } else if (has_i) {
    return std::nullopt;
  } else if (has_b) {
    unit = 1;
  }
  const std::optional<double> number = ParseAmount(text, mark);
  if (!number.has_value()) return std::nullopt;
  return *number * unit;
}

std::optional<double> ParseVcpus(absl::string_view text, DecimalMark mark) {
  text = absl::StripAsciiWhitespace(text);
  const double share = absl::ConsumeSuffix(&text, "m") ? 1000 : 1;
  const std::optional<double> number = ParseAmount(text, mark);
  if (!number.has_value()) return std::nullopt;
  return *number / share;
}

}  // namespace blixard::rpc::traces
