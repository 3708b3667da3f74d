#include "tests/simulation/database_checks.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace blixard::raft {

void DatabaseChecks::OnExecute(ReplicaId replica, const VirtualDatabase::Content& before,
                               Execution execution) {
  const LogIndex index = execution.id.index;
  checks_.Require(index > before.last.index, "a database executes an entry twice", replica, index);
  const bool was_skipped =
      !executions_.contains(index) && !executions_.empty() && executions_.rbegin()->first > index;
  checks_.Require(!was_skipped && ExecutedBefore(index).index <= before.last.index,
                  "a database skips an entry", replica, index);
  const DatabaseState state = execution.state;
  const Execution& first = executions_.try_emplace(index, std::move(execution)).first->second;
  checks_.Require(first.state == state, "two databases reach different states", replica, index);
}

void DatabaseChecks::OnApplied(ReplicaId replica, const Applied& applied,
                               const VirtualDatabase::Content& database) {
  checks_.Require(database.state == StateAt(std::max(applied.index, database.last.index)),
                  "a database lacks an applied entry", replica, applied.index);
  const uint32_t first =
      outcomes_.try_emplace(applied.index, applied.outcomes_crc32c).first->second;
  checks_.Require(first == applied.outcomes_crc32c, "an entry gives other outcomes than before",
                  replica, applied.index);
}

void DatabaseChecks::OnFullSnapshot(ReplicaId replica, LogIndex index, const DatabaseState& state) {
  checks_.Require(state == StateAt(index), "a full snapshot differs from the state at its index",
                  replica, index);
}

std::vector<KvCommand> DatabaseChecks::FreshAt(LogIndex index) const {
  const auto found = executions_.find(index);
  return found == executions_.end() ? std::vector<KvCommand>() : found->second.fresh;
}

EntryId DatabaseChecks::ExecutedBefore(LogIndex index) const {
  const auto next = executions_.lower_bound(index);
  return next == executions_.begin() ? EntryId{} : std::prev(next)->second.id;
}

DatabaseState DatabaseChecks::StateAt(LogIndex index) const {
  const auto next = executions_.upper_bound(index);
  return next == executions_.begin() ? DatabaseState{} : std::prev(next)->second.state;
}

}  // namespace blixard::raft
