#include "tests/simulation/virtual_database.h"

#include <utility>

namespace blixard::raft {
namespace {

void ApplyTransaction(const VirtualDatabase::Transaction& transaction,
                      VirtualDatabase::Content& content) {
  content.last = transaction.last;
  content.state = transaction.state;
  if (transaction.outcomes.has_value()) {
    content.outcomes[transaction.last.index] = *transaction.outcomes;
  } else {
    content.outcomes.clear();
    content.restored_at = transaction.last.index;
  }
}

bool CountDownToFailure(uint64_t& calls) { return calls > 0 && --calls == 0; }

}  // namespace

void VirtualDatabase::Commit(Transaction transaction) {
  ApplyTransaction(transaction, current_);
  unsynced_.push_back(std::move(transaction));
}

absl::Status VirtualDatabase::TryCommit(Transaction transaction) {
  const bool fails = CountDownToFailure(commits_until_failure_);
  if (fails) failures_.entry = transaction.last.index;
  if (!fails || keeps_failed_commit_) Commit(std::move(transaction));
  return fails ? Error() : absl::OkStatus();
}

absl::Status VirtualDatabase::Sync(LogIndex prune_through) {
  if (CountDownToFailure(syncs_until_failure_)) {
    failures_.sync = true;
    return Error();
  }
  current_.outcomes.erase(current_.outcomes.begin(), current_.outcomes.upper_bound(prune_through));
  durable_ = current_;
  unsynced_.clear();
  return absl::OkStatus();
}

size_t VirtualDatabase::LosePower(memory::SplitMix& random) {
  // Half of the power losses keep all or nothing, which a uniform draw would rarely do.
  const uint64_t draw = random.Below(4);
  size_t lost = draw == 0 ? 0 : unsynced_.size();
  if (draw > 1) lost = random.Below(unsynced_.size() + 1);
  unsynced_.resize(unsynced_.size() - lost);
  for (const Transaction& kept : std::exchange(unsynced_, {})) ApplyTransaction(kept, durable_);
  current_ = durable_;
  return lost;
}

void VirtualDatabase::FailCommit(uint64_t calls) {
  commits_until_failure_ = calls;
  keeps_failed_commit_ = calls % 2 == 0;
}

}  // namespace blixard::raft
