#include "scheduler/state/name_numbers.h"

#include "absl/strings/str_cat.h"

namespace blixard::scheduler {

uint32_t NameNumbers::Find(absl::string_view name) const {
  uint32_t number = 0;
  while (number < kMax && names_[number].view() != name) ++number;
  return number;
}

absl::Status NameNumbers::Learn(absl::string_view kind, absl::string_view name) {
  if (Find(name) != kNone) return absl::OkStatus();
  const uint32_t free = Find("");
  if (free == kNone) {
    return absl::ResourceExhaustedError(absl::StrCat("cannot add \"", name, "\": the limit of ",
                                                     kMax, " distinct ", kind, " is reached"));
  }
  names_[free] = PooledName(name);
  return absl::OkStatus();
}

void NameNumbers::DropUnused() {
  for (uint32_t number = 0; number < kMax; ++number) {
    if (uses_[number] > 0 || name(number).empty()) continue;
    names_[number] = {};
  }
}

}  // namespace blixard::scheduler
