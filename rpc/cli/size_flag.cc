#include "rpc/cli/size_flag.h"

#include <cmath>
#include <optional>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "rpc/parsing/amount.h"

namespace blixard::rpc {
namespace {

using traces::kGib;

// Makes `text` a number of GiB. Returns what is wrong with it, or nothing.
std::string ToGib(std::string& text, const SizeRange& range) {
  const auto want = [&](const std::string& wanted) {
    return absl::StrCat("want ", wanted, ", got ", absl::CHexEscape(text));
  };
  double number = 0;
  if (absl::SimpleAtod(text, &number)) return "";
  const std::optional<double> bytes = traces::ParseBytes(text, kGib);
  if (!bytes.has_value())
    return want("a number of GiB or a size with a unit (e.g. 4G, 512MiB, 1.5T)");
  if (*bytes > range.most_bytes) {
    return want(absl::StrFormat("up to %.0f GiB", std::floor(range.most_bytes / kGib)));
  }
  const double units = *bytes / range.unit_bytes;
  if (units != std::floor(units)) {
    return want(absl::StrCat("a whole number of ", range.unit_bytes == kGib ? "GiB" : "MiB"));
  }
  text = absl::StrFormat("%.17g", *bytes / kGib);
  return "";
}

}  // namespace

CLI::Option* TakeSizes(CLI::Option* option, const SizeRange& range) {
  return option->type_name("SIZE")->transform(
      CLI::Validator([range](std::string& text) { return ToGib(text, range); }, ""));
}

}  // namespace blixard::rpc
