#include "rpc/daemon/callback_thread.h"

#include <glog/logging.h>

#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "rpc/client/run_callback.h"

namespace blixard::rpc {
namespace {

// Installing a snapshot notifies no AppliedListener, and in a quiet cluster no entry follows.
constexpr std::chrono::seconds kSnapshotPollInterval{1};
// A callback that writes each time, e.g. a quota, causes the next progress report itself.
constexpr std::chrono::milliseconds kMinProgressInterval{100};

}  // namespace

void CallbackThread::Start(EmbeddedService& service,
                           const scheduler::PlacementStateMachine& state) {
  if (!on_leadership_ && !on_changes_) return;
  state_ = &state;
  if (on_changes_) {
    state.AddListener(*this);
    OnApplied();
  }
  thread_ = std::thread([this, &service] { Run(service); });
}

void CallbackThread::Stop() {
  if (!thread_.joinable()) return;
  CHECK(thread_.get_id() != std::this_thread::get_id())
      << "a callback must not destroy its service";
  state_->RemoveListener(*this);
  {
    const std::lock_guard lock(mutex_);
    stops_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

// Rounds of an election without a winner are no news.
void CallbackThread::OnLeadershipChange(const raft::LeadershipEvent& event) {
  if (!on_leadership_) return;
  const std::lock_guard lock(mutex_);
  const bool is_same_term = event.leader == raft::kNoReplica || event.term.value == latest_.term;
  if (event.leader == latest_.leader && is_same_term) return;
  latest_ = {.leader = event.leader, .term = event.term.value, .is_self = event.leader == self_};
  events_.push_back(latest_);
  changed_.notify_one();
}

void CallbackThread::OnApplied() {
  const std::lock_guard lock(mutex_);
  has_changes_ = true;
  changed_.notify_one();
}

void CallbackThread::Run(EmbeddedService& service) {
  for (bool stops = false; !stops;) {
    std::unique_lock lock(mutex_);
    changed_.wait_until(lock,
                        is_progress_deferred_
                            ? next_progress_at_
                            : std::chrono::steady_clock::now() + kSnapshotPollInterval,
                        [this] { return !events_.empty() || has_changes_ || stops_; });
    const std::vector<Leadership> events = std::exchange(events_, {});
    has_changes_ = false;
    stops = stops_;
    lock.unlock();
    for (const Leadership& event : events) {
      RunCallback("on_leadership", [&] { on_leadership_(service, event); }).IgnoreError();
    }
    if (on_changes_ && !stops) ReportChanges(service);
  }
}

// One batch at a time, so that a backlog does not delay leadership events.
void CallbackThread::ReportChanges(EmbeddedService& service) {
  v1::WatchRequest everything;
  everything.set_include_status(true);
  spares_.ClearAndKeepParts(batch_);
  const std::optional<ChangesRead> read =
      ReadChanges(*state_, everything, reported_, batch_, spares_);
  is_progress_deferred_ = false;
  if (read && read->through == reported_) return;
  if (read && batch_.changes().empty()) {
    const auto now = std::chrono::steady_clock::now();
    is_progress_deferred_ = now < next_progress_at_;
    if (is_progress_deferred_) return;
    next_progress_at_ = now + kMinProgressInterval;
  }
  reported_ = read ? read->through : state_->applied_index();
  if (read && read->through < read->applied) OnApplied();
  const CommittedChanges changes = {
      .changes = batch_.changes(), .applied_index = reported_.value, .is_gap = !read};
  RunCallback("on_changes", [&] { on_changes_(service, changes); }).IgnoreError();
}

}  // namespace blixard::rpc
