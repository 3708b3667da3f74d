#include "agent/reconcile/node_agent.h"

#include <glog/logging.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

namespace blixard::agent {
namespace {

constexpr int kHeartbeatsPerLease = 4;
// After twice this time without one, the leader would take a clone for this host after a reboot.
constexpr Clock::duration kMaxHeartbeatInterval = std::chrono::seconds(30);
// Of the retry interval. Each attempt to register or join may cost a log entry.
constexpr int kMaxRegisterBackoff = 64;
constexpr int kMaxJoinBackoff = 8;

// Returns false as soon as a stop is requested.
bool Sleep(const std::stop_token& stop, Clock::duration duration) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, duration, [] { return false; });
  return !stop.stop_requested();
}

bool EndsSession(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) || absl::IsNotFound(status);
}

// Logs the results of a repeated call when their code changes.
class RetryLog {
 public:
  explicit RetryLog(const char* call) : call_(call) {}

  // Returns status.ok().
  bool Record(const absl::Status& status) {
    if (!absl::IsCancelled(status) && std::exchange(last_, status.code()) != status.code()) {
      LOG_IF(INFO, status.ok()) << call_ << " succeeded";
      LOG_IF(WARNING, !status.ok()) << call_ << " failed: " << status.message();
    }
    return status.ok();
  }

 private:
  const char* call_;
  absl::StatusCode last_ = absl::StatusCode::kOk;
};

}  // namespace

NodeAgent::NodeAgent(ControlPlane& control_plane, Hypervisor& hypervisor, Templates& templates,
                     const NodeAgentOptions& options)
    : control_plane_(control_plane),
      hypervisor_(hypervisor),
      retry_interval_(options.retry_interval),
      reconciler_(hypervisor, templates, options.reconciler),
      registration_([this](const std::stop_token& stop) { Register(stop); }),
      sampling_([this](const std::stop_token& stop) { SampleLoad(stop); }),
      sessions_([this](const std::stop_token& stop) { KeepJoined(stop); }) {}

void NodeAgent::Register(const std::stop_token& stop) {
  RetryLog log("registering the host");
  int backoff = 1;
  do {
    const absl::StatusOr<Host> host = hypervisor_.ReadHost();
    const absl::Status status = host.ok() ? control_plane_.Register(*host) : host.status();
    if (log.Record(status)) return;
    if (host.ok()) backoff = std::min(backoff * 2, kMaxRegisterBackoff);
  } while (Sleep(stop, retry_interval_ * backoff));
}

void NodeAgent::KeepJoined(const std::stop_token& stop) {
  RetryLog log("joining the cluster");
  int backoff = 1;
  do {
    const absl::StatusOr<std::unique_ptr<Session>> session =
        control_plane_.Join(reconciler_.AwaitHostStatus(retry_interval_));
    if (log.Record(session.status())) Serve(**session, stop);
    reconciler_.Reset();
    backoff = EndsSession(session.status()) ? std::min(backoff * 2, kMaxJoinBackoff) : 1;
  } while (Sleep(stop, retry_interval_ * backoff));
}

void NodeAgent::Serve(Session& session, const std::stop_token& stop) {
  std::stop_source end;
  const std::stop_callback cancel(end.get_token(), [&session] { session.Cancel(); });
  const std::stop_callback propagate(stop, [&end] { end.request_stop(); });
  const std::jthread listings([&] { FollowAssignments(session, end); });
  const std::jthread reports([&] { SendReports(session, end.get_token()); });
  const auto offer = [this](Session* offered) {
    const std::lock_guard lock(session_mutex_);
    session_ = offered;
  };
  offer(&session);
  SendHeartbeats(session, end);
  reconciler_.RenewLease({});  // at once, since the other threads take a moment to end
  offer(nullptr);
}

void NodeAgent::SendHeartbeats(Session& session, std::stop_source end) {
  RetryLog log("the heartbeat");
  Clock::time_point next;
  do {
    const Clock::time_point sent = Clock::now();
    const absl::StatusOr<Clock::duration> lease = session.Heartbeat();
    if (log.Record(lease.status())) reconciler_.RenewLease(sent + *lease);
    if (EndsSession(lease.status())) end.request_stop();
    next = sent + (lease.ok() ? std::min(*lease / kHeartbeatsPerLease, kMaxHeartbeatInterval)
                              : retry_interval_);
  } while (Sleep(end.get_token(), next - Clock::now()));
}

void NodeAgent::FollowAssignments(Session& session, std::stop_source end) {
  RetryLog log("listing the assignments");
  while (!end.stop_requested()) {
    const absl::StatusOr<std::vector<Assignment>> assignments = session.AwaitAssignments();
    if (log.Record(assignments.status())) {
      reconciler_.Assign(*assignments);
      if (session.owes_report()) reconciler_.RepeatCompleteReport();
    } else if (EndsSession(assignments.status())) {
      end.request_stop();
    } else {
      Sleep(end.get_token(), retry_interval_);
    }
  }
}

void NodeAgent::SendReports(Session& session, const std::stop_token& stop) {
  RetryLog log("reporting");
  while (!stop.stop_requested()) {
    const NodeReport report = reconciler_.AwaitReport(retry_interval_);
    if (report.empty()) continue;
    if (log.Record(session.Report(report))) {
      reconciler_.Acknowledge(report);
    } else {
      Sleep(stop, retry_interval_);
    }
  }
}

// Sampling goes on while the cluster is out of reach.
void NodeAgent::SampleLoad(const std::stop_token& stop) {
  constexpr Clock::duration kFirstSample = std::chrono::seconds(10);
  RetryLog sampling("measuring the load");
  RetryLog reporting("reporting the load");
  LoadRecorder recorder;
  std::optional<uint64_t> term;  // whose leader has all samples
  uint64_t heard_term = 0;
  Clock::time_point next = Clock::time_point::max();
  while (Sleep(stop, std::min(next - Clock::now(), retry_interval_))) {
    const std::chrono::seconds interval = FindLoadInterval().value_or(recorder.interval());
    const bool starts = interval != recorder.interval();
    // All agents learn of a new leader at once, so the history waits for the next regular report.
    if (const uint64_t heard = FindLeaderTerm();
        heard != 0 && std::exchange(heard_term, heard) != heard && heard != term) {
      if (const LoadReport latest = recorder.Report(1); !latest.guests.empty())
        reporting.Record(ReportLoad(latest).status());
    }
    if (!starts && Clock::now() < next) continue;
    recorder.SetInterval(interval);
    const auto usage = hypervisor_.ReadUsage();
    next = Clock::now() + (starts ? std::min<Clock::duration>(interval, kFirstSample) : interval);
    const std::optional<uint64_t> known_term = std::exchange(term, std::nullopt);
    if (!sampling.Record(usage.status())) continue;
    recorder.Record(*usage, Clock::now());
    if (starts) continue;
    absl::StatusOr<LoadSchedule> schedule =
        ReportLoad(recorder.Report(known_term ? 1 : LoadRecorder::kIntervals));
    if (schedule.ok() && known_term && known_term != schedule->term)
      schedule = ReportLoad(recorder.Report(LoadRecorder::kIntervals));
    if (!reporting.Record(schedule.status())) continue;
    term = schedule->term;
    next = Clock::now() + schedule->until_next_report;
  }
}

std::optional<std::chrono::seconds> NodeAgent::FindLoadInterval() {
  const std::lock_guard lock(session_mutex_);
  return session_ != nullptr ? session_->load_interval() : std::nullopt;
}

uint64_t NodeAgent::FindLeaderTerm() {
  const std::lock_guard lock(session_mutex_);
  return session_ != nullptr ? session_->leader_term() : 0;
}

absl::StatusOr<LoadSchedule> NodeAgent::ReportLoad(const LoadReport& report) {
  const std::lock_guard lock(session_mutex_);
  return session_ != nullptr ? session_->ReportLoad(report) : absl::CancelledError();
}

}  // namespace blixard::agent
