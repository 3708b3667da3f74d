#include "raft/storage/restored_log.h"

#include <algorithm>
#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace blixard::raft {
namespace {

// Leaves room below 2^53, up to which JSON numbers are exact.
constexpr uint64_t kMaxRestoredStart = uint64_t{1} << 52;
constexpr uint64_t kRestoredTermGap = uint64_t{1} << 20;
constexpr uint64_t kRestoredIndexGap = uint64_t{1} << 40;

uint64_t StartAfter(uint64_t backup, int64_t clock, uint64_t gap) {
  const auto by_clock = static_cast<uint64_t>(std::max<int64_t>(clock, 0));
  return by_clock > backup ? by_clock : std::min(backup, UINT64_MAX - gap) + gap;
}

}  // namespace

absl::StatusOr<EntryId> ComputeRestoredStart(EntryId backup, absl::Time now) {
  const EntryId start = {
      .term = {StartAfter(backup.term.value, absl::ToUnixSeconds(now), kRestoredTermGap)},
      .index = {StartAfter(backup.index.value, absl::ToUnixMicros(now) / 10, kRestoredIndexGap)}};
  if (std::max(start.term.value, start.index.value) <= kMaxRestoredStart) return start;
  return absl::InvalidArgumentError(absl::StrCat(
      "cannot restore at log index ", start.index.value, " of term ", start.term.value,
      ", which exceeds ", kMaxRestoredStart, "; check the system clock and the backup"));
}

}  // namespace blixard::raft
