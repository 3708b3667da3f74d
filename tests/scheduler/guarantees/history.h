// The timeline of one schedule, and the violations in it.
#ifndef BLIXARD_TESTS_SCHEDULER_GUARANTEES_HISTORY_H_
#define BLIXARD_TESTS_SCHEDULER_GUARANTEES_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace blixard::scheduler::lifecycle::guarantees {

// The cause of a violation that no check has diagnosed. It cannot be listed as known.
inline constexpr char kUnknownCause[] = "unknown";

struct Violation {
  // As in known_violations.txt.
  std::string Key() const { return absl::StrCat(guarantee, " ", cause); }

  int guarantee = 0;  // its number in docs/guarantees.md
  std::string cause{};
  std::string message{};
  size_t timeline_bytes = 0;  // the part of the timeline that leads up to it
};

struct History {
  void Log(int now, absl::string_view event);
  // Keeps only the first violation of each cause.
  void Add(int now, Violation violation);

  bool prints_events = false;  // at once, so that they survive a crash
  std::string timeline{};
  std::vector<Violation> violations{};
  std::map<std::string, uint64_t> coverage{};  // how often each notable situation arose
};

extern const char kKnownViolations[];  // the text of known_violations.txt

// Returns the keys of the lines "GUARANTEE CAUSE: description". Skips comments and empty lines.
absl::StatusOr<std::set<std::string>> ParseKnownViolations(absl::string_view text);

}  // namespace blixard::scheduler::lifecycle::guarantees

#endif  // BLIXARD_TESTS_SCHEDULER_GUARANTEES_HISTORY_H_
