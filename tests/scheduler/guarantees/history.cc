#include "tests/scheduler/guarantees/history.h"

#include <algorithm>
#include <iostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"

namespace blixard::scheduler::lifecycle::guarantees {

void History::Log(int now, absl::string_view event) {
  const std::string line = absl::StrCat(absl::Dec(now, absl::kSpacePad5), " s  ", event, "\n");
  if (prints_events) std::cerr << line;
  timeline += line;
}

void History::Add(int now, Violation violation) {
  if (std::ranges::contains(violations, violation.Key(), &Violation::Key)) return;
  Log(now, absl::StrCat("VIOLATION ", violation.Key(), ": ", violation.message));
  violation.timeline_bytes = timeline.size();
  violations.push_back(std::move(violation));
}

absl::StatusOr<std::set<std::string>> ParseKnownViolations(absl::string_view text) {
  std::set<std::string> keys;
  for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipWhitespace())) {
    if (line[0] == '#') continue;
    const absl::string_view key = line.substr(0, line.find(": "));
    const std::vector<absl::string_view> words = absl::StrSplit(key, ' ', absl::SkipEmpty());
    if (key == line || words.size() != 2 || words[1] == kUnknownCause) {
      return absl::InvalidArgumentError(absl::StrCat(
          "want \"GUARANTEE CAUSE: description\" with a diagnosed cause, got: ", line));
    }
    keys.emplace(key);
  }
  return keys;
}

}  // namespace blixard::scheduler::lifecycle::guarantees
