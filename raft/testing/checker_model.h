// The checker's log and replicas, and how its errors describe them.
#ifndef BLIXARD_RAFT_TESTING_CHECKER_MODEL_H_
#define BLIXARD_RAFT_TESTING_CHECKER_MODEL_H_

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "raft/testing/state_machine_checker.h"

namespace blixard::raft::checker_internal {

inline std::string Quote(absl::string_view bytes) {
  constexpr size_t kShownBytes = 80;
  return absl::StrCat("\"", absl::CHexEscape(bytes.substr(0, kShownBytes)),
                      bytes.size() > kShownBytes ? "\"..." : "\"");
}

inline std::string DescribeDifference(absl::string_view got, absl::string_view want) {
  constexpr size_t kContextBytes = 30;
  const size_t at = std::ranges::mismatch(got, want).in1 - got.begin();
  const size_t from = at - std::min(at, kContextBytes);
  return absl::StrCat("differs at byte ", at, ": ", Quote(got.substr(from)),
                      ", but the reference replica has ", Quote(want.substr(from)));
}

// An entry without requests raises the level, or stands for an election or a membership change.
struct LoggedEntry {
  Term term{};
  FeatureLevel level{};  // of the group, from this entry on
  std::string payload{};
  std::vector<AppliedRequest> requests{};
  std::string planned_by{};                   // the leader, and what had been done to it
  std::optional<std::string> planned_read{};  // the leader's, right after it planned the entry
  // Set by the commit, from the reference replica.
  size_t history_size = 0;
  std::string saved{};
  std::string read{};
};

struct FrozenView {
  size_t index = 0;
  bool is_checkpoint = false;
  std::unique_ptr<StateView> view;
};

struct Member {
  // Its database is ahead of `applied`, so its state cannot be compared.
  bool is_replaying() const { return applied < replay_end; }

  std::string name;
  CheckedReplica parts{};
  size_t applied = 0;
  size_t replay_end = 0;                    // its database's last entry at the start
  size_t snapshot = 0;                      // the entry from which it restarts
  std::optional<std::string> checkpoint{};  // the bytes of that snapshot, unless it is a full one
  bool in_term = false;                     // between BeginTerm and EndTerm
  std::vector<std::string> events{};
  std::deque<FrozenView> views{};  // after `parts`, which they must not outlive
};

// The member's start, and its latest events.
inline std::string DescribeEvents(const Member& member) {
  constexpr size_t kMaxShownEvents = 12;
  const auto later = absl::MakeConstSpan(member.events).subspan(1);
  const size_t shown = std::min(later.size(), kMaxShownEvents);
  return absl::StrCat(member.name, " ", member.events.front(), shown < later.size() ? "; ..." : "",
                      shown > 0 ? "; " : "", absl::StrJoin(later.last(shown), "; "));
}

}  // namespace blixard::raft::checker_internal

#endif  // BLIXARD_RAFT_TESTING_CHECKER_MODEL_H_
