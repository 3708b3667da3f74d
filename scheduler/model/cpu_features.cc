#include "scheduler/model/cpu_features.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "scheduler/model/labels.h"

namespace blixard::scheduler {
namespace {

absl::string_view TakeName(absl::string_view& joined) {
  const absl::string_view name = joined.substr(0, joined.find(','));
  joined.remove_prefix(std::min(joined.size(), name.size() + 1));
  return name;
}

}  // namespace

absl::StatusOr<std::string> JoinCpuFeatures(absl::Span<const std::string> names) {
  std::string joined;
  if (absl::Status valid = JoinCpuFeaturesInto(names, joined); !valid.ok()) return valid;
  return joined;
}

absl::Status JoinCpuFeaturesInto(absl::Span<const std::string> names, std::string& joined) {
  size_t bytes = 0;
  for (const std::string& name : names) bytes += name.size() + 1;
  if (bytes > kMaxCpuFeatureBytes) {
    return absl::InvalidArgumentError(
        absl::StrCat("cpu_features: want at most ", kMaxCpuFeatureBytes, " bytes, got ", bytes));
  }
  absl::InlinedVector<absl::string_view, 512> sorted(names.begin(), names.end());
  std::sort(sorted.begin(), sorted.end());
  sorted.erase(std::unique(sorted.begin(), sorted.end()), sorted.end());
  joined.clear();
  for (const absl::string_view name : sorted) {
    if (!IsValidResourceName(name)) return ValidateResourceName("cpu_features", name);
    absl::StrAppend(&joined, joined.empty() ? "" : ",", name);
  }
  return absl::OkStatus();
}

std::vector<std::string> SplitCpuFeatures(absl::string_view joined) {
  std::vector<std::string> names;
  SplitCpuFeaturesInto(joined, names);
  return names;
}

void SplitCpuFeaturesInto(absl::string_view joined, std::vector<std::string>& names) {
  size_t count = 0;
  for (; !joined.empty(); ++count) {
    const absl::string_view name = TakeName(joined);
    (count < names.size() ? names[count] : names.emplace_back()).assign(name.data(), name.size());
  }
  names.resize(count);
}

bool IsSplitOf(absl::Span<const std::string> names, absl::string_view joined) {
  for (const std::string& name : names) {
    if (joined.empty() || TakeName(joined) != name) return false;
  }
  return joined.empty();
}

absl::string_view FindMissingCpuFeature(const CpuPair& cpus) {
  auto [guest, host] = cpus;
  if (host.empty() || guest == host) return {};
  absl::string_view offered;
  while (!guest.empty()) {
    const absl::string_view needed = TakeName(guest);
    while (offered < needed && !host.empty()) offered = TakeName(host);
    if (offered != needed) return needed;
  }
  return {};
}

}  // namespace blixard::scheduler
