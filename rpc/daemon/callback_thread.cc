#include "rpc/daemon/callback_thread.h"

#include <glog/logging.h>

#include <exception>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "rpc/service/change_messages.h"

namespace blixard::rpc {

absl::Status RunCallback(const char* name, absl::FunctionRef<void()> callback) {
  std::string error = absl::StrCat("the callback ", name, " threw an exception");
  try {
    callback();
    return absl::OkStatus();
  } catch (const std::exception& exception) {
    absl::StrAppend(&error, ": ", exception.what());
  } catch (...) {
    error += " of an unknown type";
  }
  LOG(ERROR) << error;
  return absl::InternalError(error);
}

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
    changed_.wait(lock, [this] { return !events_.empty() || has_changes_ || stops_; });
    const std::vector<Leadership> events = std::exchange(events_, {});
    const bool has_changes = std::exchange(has_changes_, false);
    stops = stops_;
    lock.unlock();
    for (const Leadership& event : events) {
      RunCallback("on_leadership", [&] { on_leadership_(service, event); }).IgnoreError();
    }
    if (has_changes && !stops) ReportChanges(service);
  }
}

// One batch at a time, so that a backlog does not delay leadership events.
void CallbackThread::ReportChanges(EmbeddedService& service) {
  v1::WatchRequest everything;
  everything.set_include_status(true);
  v1::WatchResponse batch;
  const std::optional<ChangesRead> read = ReadChanges(*state_, everything, reported_, batch);
  reported_ = read ? read->through : state_->applied_index();
  if (read && read->through < read->applied) OnApplied();
  if (read && batch.changes().empty()) return;
  const CommittedChanges changes = {
      .changes = batch.changes(), .applied_index = reported_.value, .is_gap = !read};
  RunCallback("on_changes", [&] { on_changes_(service, changes); }).IgnoreError();
}

}  // namespace blixard::rpc
