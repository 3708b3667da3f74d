#include "raft/runtime/snapshots/kept_log.h"

#include <algorithm>

namespace blixard::raft {

KeptLog::KeptLog(LogStorage& storage, std::optional<uint64_t> limit, Budget* shared)
    : storage_(storage),
      own_budget_(limit),
      budget_(shared != nullptr ? *shared : own_budget_),
      history_(limit == uint64_t{0} || budget_.limit_ == uint64_t{0} ? nullptr
                                                                     : storage.history()) {}

void KeptLog::OnCopy(uint64_t bytes) {
  uint64_t limit = budget_.default_limit_;
  while (limit < bytes && !budget_.default_limit_.compare_exchange_weak(limit, bytes)) {
  }
}

void KeptLog::MakeRoom(uint64_t bytes, uint64_t reserves) {
  if (!wants_trim() && budget_.bytes_ == 0) return;
  const uint64_t kept = std::max<uint64_t>(budget_.bytes_, this->bytes());
  const LogSpace space = storage_.space();
  const uint64_t needed = bytes + (reserves * (space.wanted_bytes / 2));
  const bool can_fit = needed <= kept || needed - kept <= space.free_bytes;
  while (ReleaseOne(can_fit ? bytes : 0)) {
  }
}

void KeptLog::Close() {
  while (history_ != nullptr && history_->ReleaseOldest()) {
  }
  const std::lock_guard lock(budget_.mutex_);
  Count();
}

bool KeptLog::ReleaseOne(uint64_t incoming_bytes) {
  if (!wants_trim() && incoming_bytes == 0) return false;
  const std::lock_guard lock(budget_.mutex_);
  Count();
  KeptLog* const victim = FindVictim(incoming_bytes);
  if (victim == nullptr) return false;
  const bool has_released = victim->history_->ReleaseOldest();
  victim->Count();
  return has_released;
}

KeptLog* KeptLog::FindVictim(uint64_t incoming_bytes) {
  if (counted_bytes_ > own_budget_.limit_.value_or(UINT64_MAX)) return this;
  if (!ExceedsBudget(incoming_bytes)) return nullptr;
  KeptLog* largest = nullptr;
  for (KeptLog* const log : budget_.logs_) {
    // A group on another disk may have room to spare.
    if ((largest == nullptr || log->bytes() > largest->bytes()) &&
        log->ExceedsBudget(incoming_bytes))
      largest = log;
  }
  return largest;
}

// The kept bytes are at most half of the spare disk as long as as many are still free.
bool KeptLog::ExceedsBudget(uint64_t incoming_bytes) {
  const uint64_t kept = budget_.bytes_;
  if (kept > budget_.limit_.value_or(budget_.default_limit_)) return true;
  storage_.ReadSpace(space_);
  uint64_t spare = space_.free_bytes;
  for (const uint64_t taken : {space_.wanted_bytes, space_.wanted_bytes, incoming_bytes})
    spare -= std::min(spare, taken);
  return kept > spare;
}

void KeptLog::Count() {
  const uint64_t now = bytes();
  const uint64_t before = counted_bytes_.exchange(now);
  budget_.bytes_ += now - before;
  if (before == 0 && now > 0) budget_.logs_.push_back(this);
  if (before > 0 && now == 0) std::erase(budget_.logs_, this);
}

}  // namespace blixard::raft
