// The commands of the map. They and their outcomes are text:
//
//   put KEY VALUE   "ok"
//   increment KEY   "ok NUMBER"; a missing key counts as 0
//
// A bad command has the outcome "error: ...", and changes nothing. Only a failure of the database
// is an error, which stops the replica.
#ifndef BLIXARD_EXAMPLES_SQLITE_KV_COMMANDS_H_
#define BLIXARD_EXAMPLES_SQLITE_KV_COMMANDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/state_machine.h"

namespace blixard::sqlite_kv {

// Splits at the first space.
inline std::pair<absl::string_view, absl::string_view> SplitFirstWord(absl::string_view text) {
  return absl::StrSplit(text, absl::MaxSplits(' ', 1));
}

// The map within one transaction of a database.
class Transaction {
 public:
  virtual ~Transaction() = default;

  // Sees the transaction's own writes.
  virtual absl::StatusOr<std::optional<std::string>> Find(absl::string_view key) = 0;
  virtual absl::Status Set(absl::string_view key, absl::string_view value) = 0;

  // Runs the batch of commands that is a log entry's payload.
  absl::Status RunCommands(absl::string_view payload, raft::OutcomeSink& outcomes) {
    raft::PassThroughReader commands(payload);
    for (size_t position = 0;; ++position) {
      const absl::StatusOr<std::optional<absl::string_view>> command = commands.Next();
      if (!command.ok() || !command->has_value()) return command.status();
      const absl::StatusOr<std::string> outcome = RunCommand(**command);
      if (!outcome.ok()) return outcome.status();
      outcomes.Set(position, *outcome);
    }
  }

 private:
  absl::StatusOr<std::string> RunCommand(absl::string_view command) {
    const auto [verb, arguments] = SplitFirstWord(command);
    const auto [key, value] = SplitFirstWord(arguments);
    if (verb == "increment" && !key.empty() && value.empty()) return Increment(key);
    if (verb != "put" || key.empty()) return "error: want put KEY VALUE or increment KEY";
    if (absl::Status set = Set(key, value); !set.ok()) return set;
    return "ok";
  }

  absl::StatusOr<std::string> Increment(absl::string_view key) {
    const absl::StatusOr<std::optional<std::string>> value = Find(key);
    if (!value.ok()) return value.status();
    int64_t number = 0;
    if (!absl::SimpleAtoi(value->value_or("0"), &number) || number == INT64_MAX) {
      return "error: the value is not an integer, or would overflow";
    }
    const std::string sum = absl::StrCat(number + 1);
    if (absl::Status set = Set(key, sum); !set.ok()) return set;
    return "ok " + sum;
  }
};

}  // namespace blixard::sqlite_kv

#endif  // BLIXARD_EXAMPLES_SQLITE_KV_COMMANDS_H_
