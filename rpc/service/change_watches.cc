#include "rpc/service/change_watches.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/core/types.h"
#include "rpc/service/change_messages.h"
#include "rpc/status/error_status.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc {
namespace {

// Replicas apply tens of thousands of entries a second: what came meanwhile is told at once.
constexpr auto kPause = std::chrono::milliseconds(1);
// How far the state is, for those whom no change concerned.
constexpr auto kTellProgressEvery = std::chrono::seconds(1);
// An idle watch still gets a response this often, well within the idle timeouts of proxies.
constexpr auto kIdleProgressInterval = std::chrono::seconds(5);
// Shorter than the interval of the probe, so that a poll can find it with no read in flight.
constexpr auto kPollInterval = std::chrono::milliseconds(250);

grpc::Status Stopping() {
  return {grpc::StatusCode::UNAVAILABLE,
          "this replica is shutting down; resume the watch at another replica from the last "
          "applied_index"};
}

grpc::Status CutOff() {
  return {grpc::StatusCode::UNAVAILABLE,
          "this replica is cut off from the leader and may miss changes; resume the watch at "
          "another replica from the last applied_index"};
}

}  // namespace

// Deletes itself when gRPC is done with it.
class ChangeWatches::Watch : public StreamHandler {
 public:
  Watch(ChangeWatches* owner, ServerStream& stream, const v1::WatchRequest& request)
      : owner_(owner),
        stream_(stream),
        request_(request),
        told_{request.after_index()},
        written_{request.after_index()} {
    if (request_.has_tenant()) {
      request_.set_tenant(std::string(scheduler::TenantKey(request_.tenant())));
    }
  }

  absl::string_view caller_tenant() const { return caller_tenant_; }

  void OnWriteDone(bool ok) override {
    const std::lock_guard lock(owner_->mutex_);
    is_writing_ = false;
    if (end_) return End(*end_);
    if (!ok) return End(grpc::Status::CANCELLED);
    owner_->Wake();
  }

  void OnCancel() override {
    const std::lock_guard lock(owner_->mutex_);
    EndSoon(grpc::Status::CANCELLED);
  }

  void OnDone() override {
    {
      const std::lock_guard lock(owner_->mutex_);
      owner_->watches_.erase(this);
    }
    delete this;
  }

  // With the owner's mutex held, from here on. Once what is being written is.
  void EndSoon(const grpc::Status& status) {
    end_ = status;
    if (!is_writing_) End(status);
  }

  void End(const grpc::Status& status) {
    if (std::exchange(has_finished_, true)) return;
    stream_.Finish(status);
  }

  void TellNext(const scheduler::PlacementStateMachine& state,
                const FreshnessProbe::Freshness& freshness) {
    if (freshness.is_cut_off) return EndSoon(CutOff());
    if (is_writing_ || has_finished_) return;
    spares_.ClearAndKeepParts(response_);
    const std::optional<ChangesRead> read = ReadChanges(state, request_, told_, response_, spares_);
    if (!read) return End(Forgotten());
    if (told_ > std::max(read->applied, freshness.committed)) {
      // Either this replica lags, or the position is not from this cluster's history.
      if (freshness.confirmed_at > started_at_) End(AheadOfCluster(freshness.committed));
      return;
    }
    told_ = read->through;
    const auto time = std::chrono::steady_clock::now();
    const bool is_due =
        time >= written_at_ + (told_ > written_ ? kTellProgressEvery : kIdleProgressInterval);
    if (response_.changes().empty() && !is_due) return;
    response_.set_applied_index(told_.value);
    written_ = told_;
    written_at_ = time;
    is_writing_ = true;
    stream_.StartWrite(response_);
  }

 private:
  grpc::Status Forgotten() const {
    return {grpc::StatusCode::OUT_OF_RANGE,
            absl::StrCat("after_index ", told_.value,
                         " is too old or from before a restore; list nodes and VMs again and watch "
                         "from their applied_index")};
  }

  grpc::Status AheadOfCluster(raft::LogIndex committed) const {
    return {grpc::StatusCode::OUT_OF_RANGE,
            absl::StrCat("after_index ", told_.value,
                         " is ahead of the cluster, which is at index ", committed.value,
                         "; list nodes and VMs again and watch from their applied_index")};
  }

  ChangeWatches* const owner_;
  ServerStream& stream_;
  const std::string caller_tenant_{stream_.context().tenant};
  const std::chrono::steady_clock::time_point started_at_ = std::chrono::steady_clock::now();
  v1::WatchRequest request_;
  // All below guarded by the owner's mutex.
  SpareChangeParts spares_;
  v1::WatchResponse response_;
  raft::LogIndex told_;  // up to here nothing is left to tell
  raft::LogIndex written_;
  std::chrono::steady_clock::time_point written_at_ = started_at_ - kIdleProgressInterval;
  std::optional<grpc::Status> end_;
  bool is_writing_ = false;
  bool has_finished_ = false;
};

ChangeWatches::ChangeWatches(const scheduler::PlacementStateMachine& state,
                             FreshnessProbe::Read read, std::chrono::nanoseconds cut_off_timeout)
    : state_(state), probe_(std::move(read), cut_off_timeout), thread_([this] { Run(); }) {
  state_.AddListener(*this);
}

ChangeWatches::~ChangeWatches() { Stop(); }

StreamHandler* ChangeWatches::Start(ServerStream& stream, const v1::WatchRequest& request) {
  const std::lock_guard lock(mutex_);
  if (stops_) return Reject(stream, Stopping());
  if (watches_.size() >= kMaxWatches) {
    return Reject(stream, BusyStatus(absl::StrCat("this replica already serves its limit of ",
                                                  kMaxWatches, " watches; watch another replica")));
  }
  if (grpc::Status share = CheckShare(stream.context().tenant); !share.ok()) {
    return Reject(stream, share);
  }
  auto* const watch = new Watch(this, stream, request);
  watches_.insert(watch);
  is_watched_.store(true);
  Wake();
  return watch;
}

grpc::Status ChangeWatches::CheckShare(absl::string_view tenant) const {
  if (tenant.empty()) return grpc::Status::OK;
  const size_t own = std::ranges::count(watches_, tenant, &Watch::caller_tenant);
  const size_t of_tenants =
      watches_.size() - std::ranges::count(watches_, absl::string_view(), &Watch::caller_tenant);
  if (own < kMaxWatchesPerTenant && of_tenants < kMaxWatchesOfTenants) return grpc::Status::OK;
  return BusyStatus(absl::StrCat("this replica serves at most ", kMaxWatchesPerTenant,
                                 " watches per tenant and ", kMaxWatchesOfTenants,
                                 " for all tenants; close a watch or use another replica"));
}

void ChangeWatches::OnApplied() {
  if (is_watched_.load(std::memory_order_relaxed)) Wake();
}

void ChangeWatches::Wake() {
  if (!is_woken_.exchange(true)) woken_.release();
}

void ChangeWatches::Run() {
  bool polls = false;
  while (true) {
    if (!polls) {
      woken_.acquire();
      is_woken_.store(false);
    } else if (woken_.try_acquire_for(kPollInterval)) {
      is_woken_.store(false);
    }
    const FreshnessProbe::Freshness freshness = probe_.Poll(std::chrono::steady_clock::now());
    {
      const std::lock_guard lock(mutex_);
      if (stops_) return;
      for (Watch* const watch : watches_) watch->TellNext(state_, freshness);
      polls = !watches_.empty() || freshness.is_waiting;
      is_watched_.store(!watches_.empty());
    }
    std::this_thread::sleep_for(kPause);
  }
}

void ChangeWatches::Stop() {
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(stops_, true)) return;
    state_.RemoveListener(*this);
    Wake();
  }
  thread_.join();
  const std::lock_guard lock(mutex_);
  for (Watch* const watch : watches_) watch->EndSoon(Stopping());
}

}  // namespace blixard::rpc
