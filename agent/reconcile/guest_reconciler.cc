#include "agent/reconcile/guest_reconciler.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/reconcile/ownership.h"

namespace blixard::agent {
namespace {

// A guest that is still booting misses a shutdown request, and storage can recover.
constexpr std::chrono::seconds kRepeatInterval(10);
constexpr std::chrono::seconds kPercentInterval(2);  // each report is a log entry

constexpr char kNoTemplate[] = "the VM has no template, so the agent does not manage it";

std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

int64_t Seconds(Clock::duration duration) {
  return std::chrono::duration_cast<std::chrono::seconds>(duration).count();
}

std::string DescribeChange(const Guest& guest) {
  return absl::StrCat("its disks were changed on the host (", guest.status.changed_disks, ")");
}

bool HasProcess(const Guest& guest) {
  return guest.state != GuestState::kAbsent && guest.state != GuestState::kStopped;
}

}  // namespace

GuestReconciler::Result GuestReconciler::Step(const Assignment& assignment, Clock::time_point now,
                                              const std::function<bool()>& is_current) {
  if (assignment.generation != assignment_.generation || assignment.action != assignment_.action) {
    // The order to receive gets the next generation when the source is told to send, so the guest
    // may be here already. Another migration is at least two generations away.
    const bool stays_admitted = assignment.action == Action::kReceive &&
                                assignment_.action == Action::kReceive &&
                                assignment.generation == assignment_.generation + 1 &&
                                progress_.attempted && progress_.error.ok();
    progress_ = {.attempted = stays_admitted};
    caller_.request_stop();
  }
  assignment_ = assignment;
  CollectCall();  // first, so that the inspection sees the call's effects
  // An inspection would queue behind a blocked shutdown request, and delay the kill that ends it.
  if (call_.valid() && progress_.owns_call && progress_.kill_at && !progress_.killed) {
    return Stop({.state = GuestState::kBusy}, now);
  }
  if (call_.valid() && progress_.owns_call && progress_.runs_program)
    return Ongoing(ReportedState::kUnknown, "running its template's program");
  const absl::StatusOr<Guest> guest = hypervisor_.Inspect(assignment);
  if (!guest.ok()) {
    Result result = Ongoing(ReportedState::kUnknown, MessageOf(guest.status()));
    result.inspected = false;
    return result;
  }
  if (!is_current()) return {};
  // An adopted VM may well be running, in a domain that the agent does not recognize.
  if (assignment.template_name.empty() && assignment.action != Action::kDelete) {
    const bool migrates =
        assignment.action == Action::kReceive || assignment.action == Action::kSend;
    return Settled(migrates ? ReportedState::kFailed : ReportedState::kUnknown, kNoTemplate);
  }
  if (std::string why = ExplainForeignGuest(assignment, *guest); !why.empty())
    return LeaveAlone(*guest, std::move(why));
  if (IsMarkDue(assignment, *guest)) Mark();
  NoteDeparture(*guest);
  Result result = Act(*guest, now);
  if (result.report) AddStatus(*guest, *result.report);
  return result;
}

GuestReconciler::Result GuestReconciler::Act(const Guest& guest, Clock::time_point now) {
  switch (assignment_.action) {
    case Action::kRun:
      return Run(guest, now);
    case Action::kStop:
      return Stop(guest, now);
    case Action::kDelete:
      return assignment_.removal == Removal::kRelease ? Release(guest) : Stop(guest, now);
    case Action::kObserve:
      return Observe(guest);
    case Action::kReceive:
      return Receive(guest);
    case Action::kSend:
      return Send(guest, now);
    case Action::kUnsupported:
      break;
  }
  return Settled(ReportedState::kUnknown, "unsupported action; upgrade the agent");
}

// No program runs either, since the disks with this ID are probably that guest's.
GuestReconciler::Result GuestReconciler::LeaveAlone(const Guest& foreign, std::string why) const {
  if (call_.valid()) return {};
  const Action action = assignment_.action;
  // A VM with a claim may come from a backup without an owner ID, and have run since.
  const bool is_new = assignment_.never_ran && !assignment_.claims_domain;
  if (assignment_.removal == Removal::kRelease && is_new) {
    Result result = Settled(ReportedState::kStopped);
    if (result.report) result.report->released = true;  // it has no disks
    return result;
  }
  if (assignment_.removal == Removal::kRelease || action == Action::kReceive ||
      action == Action::kSend)
    return Settled(ReportedState::kFailed, std::move(why));
  // After a restore, it can be this VM's guest under another owner ID. A report that the VM is down
  // would then start a second copy elsewhere, or one without its latest data.
  const bool may_be_own = action == Action::kDelete ? assignment_.claims_domain : !is_new;
  if (may_be_own && (HasProcess(foreign) || !foreign.status.changed_disks.empty())) {
    Result result = Settled(ReportedState::kUnknown, std::move(why));
    result.inspected = false;
    return result;
  }
  return Settled(action == Action::kRun ? ReportedState::kFailed : ReportedState::kStopped,
                 std::move(why));
}

// The guest stays the VM's without the mark, so a failure only waits for the next inspection.
void GuestReconciler::Mark() {
  const absl::Status marked = hypervisor_.Mark(assignment_);
  LOG_IF(WARNING, !marked.ok()) << "VM " << Number(assignment_.vm) << ": " << marked.message();
}

// The control plane asks both ends about a migration that it has ordered. After any other, the
// guest may run on a host that nobody hears from. Such a migration can also remove the definition.
void GuestReconciler::NoteDeparture(const Guest& guest) {
  const bool runs = guest.state == GuestState::kRunning;
  // After a restore, the control plane's expectations are out of date until it has observed.
  const bool is_expected = assignment_.action == Action::kRun
                               ? assignment_.was_running
                               : assignment_.expects_guest &&
                                     assignment_.action != Action::kObserve && !progress_.removed;
  was_told_to_migrate_ = assignment_.is_migrating || (was_told_to_migrate_ && !runs);
  if (runs) {
    progress_.departure.clear();
  } else if (guest.has_migrated && !was_told_to_migrate_) {
    progress_.departure = "the guest was migrated away without an order";
  } else if (guest.state == GuestState::kAbsent && is_expected && progress_.departure.empty()) {
    progress_.departure = "the guest has disappeared from its host";
  }
}

void GuestReconciler::AddStatus(const Guest& guest, GuestReport& report) const {
  report.exit =
      assignment_.is_migrating && guest.has_powered_off ? Exit::kPoweredOff : progress_.exit;
  report.killed = progress_.kill_at && !progress_.outcome.empty();
  report.prepared = progress_.prepared;
  if (progress_.prepared) report.disks = *progress_.disks;
  report.mac_prefix = guest.mac_prefix;
  // Without a definition, nothing says that earlier changes no longer matter.
  if (guest.state == GuestState::kAbsent && progress_.departure.empty()) return;
  report.status = guest.status;
  report.status->departure = progress_.departure;
  report.status->migration_percent = progress_.percent;
}

GuestReconciler::Result GuestReconciler::Run(const Guest& guest, Clock::time_point now) {
  if (!IsIdle(guest)) return AwaitIdle(guest);
  if (guest.state == GuestState::kDefunct) return Kill();
  if (guest.state == GuestState::kRunning) return KeepRunning(guest, now);
  // These are no failures, since a control plane that ignores the status would start it elsewhere.
  if (!assignment_.unblocked && !progress_.departure.empty())
    return Settled(ReportedState::kUnknown, progress_.departure);
  const bool started_before =
      guest.state == GuestState::kStopped &&
      (guest.start_generation >= assignment_.generation || assignment_.was_running);
  if (progress_.attempted || started_before) {
    progress_.attempted = true;
    if (progress_.error.ok())
      progress_.exit = guest.has_powered_off ? Exit::kPoweredOff : Exit::kAborted;
    const std::string& cause = progress_.outcome.empty() ? guest.detail : progress_.outcome;
    return Settled(ReportedState::kFailed, ErrorOr(cause.empty() ? "the guest has ended" : cause));
  }
  if (!assignment_.unblocked && !guest.status.changed_disks.empty())
    return Settled(ReportedState::kUnknown, "not started, because " + DescribeChange(guest));
  return Start();
}

GuestReconciler::Result GuestReconciler::KeepRunning(const Guest& guest, Clock::time_point now) {
  progress_.attempted = true;
  progress_.killed = false;
  progress_.error = absl::OkStatus();
  const bool has_io_error = guest.status.pause == Pause::kIoError;
  if (has_io_error) {
    progress_.repeat_at = progress_.repeat_at.value_or(now + kRepeatInterval);
  } else {
    progress_.repeat_at.reset();
  }
  const bool is_asked = assignment_.resume && !std::exchange(progress_.resumed, true);
  const bool was_tested = std::exchange(progress_.tested_pause, guest.may_have_crashed);
  const bool needs_test = guest.may_have_crashed && !was_tested;
  absl::Status status;
  if (guest.status.pause != Pause::kNone &&
      (is_asked || needs_test || (has_io_error && now >= progress_.repeat_at))) {
    progress_.repeat_at.reset();
    status = hypervisor_.Resume(assignment_.vm);
    if (status.ok()) return {};  // not at once, since it may pause again
    if (guest.may_have_crashed && absl::IsDataLoss(status)) {
      progress_.tested_pause = false;  // in case the kill fails
      return Kill("the guest crashed: its hypervisor had stopped it, and could not resume it");
    }
  }
  status.Update(hypervisor_.Adjust(assignment_));
  Result result = Settled(ReportedState::kRunning, status.ok() ? guest.detail : MessageOf(status));
  if (has_io_error) result.next = Next::kLater;
  return result;
}

GuestReconciler::Result GuestReconciler::Start() {
  if (!progress_.runs_program &&
      (assignment_.has_user_data || templates_.HasPrepare(assignment_))) {
    progress_.runs_program = true;
    progress_.disks = std::make_shared<DiskReport>();
    CallInBackground(
        [this, assignment = assignment_, disks = progress_.disks](const std::stop_token& stop) {
          const absl::StatusOr<DiskReport> report = templates_.PrepareAndReport(assignment, stop);
          if (report.ok()) *disks = *report;
          return report.status();
        });
    return {};
  }
  // It may outlast the lease, so the start is left to the next step.
  if (!progress_.runs_program && !std::exchange(progress_.checked_disks, true)) {
    progress_.error = templates_.CheckDisks(assignment_);
    return {.next = Next::kNow};
  }
  progress_.prepared = progress_.runs_program && progress_.error.ok();
  // The control plane must know first that the disks may hold data from now on.
  if (progress_.prepared && assignment_.never_ran) return Settled(ReportedState::kUnknown);
  progress_.attempted = true;
  if (progress_.error.ok()) progress_.error = hypervisor_.Start(assignment_);
  return {.next = Next::kNow};
}

GuestReconciler::Result GuestReconciler::Stop(const Guest& guest, Clock::time_point now) {
  if (!HasProcess(guest)) {
    if (call_.valid()) return {};
    if (assignment_.action == Action::kDelete && guest.state != GuestState::kAbsent)
      return Remove();
    return Settled(ReportedState::kStopped, progress_.outcome);
  }
  // A shutdown would write its stale caches to the disks of the other copy.
  if (assignment_.removal == Removal::kSuperseded) {
    if (guest.state == GuestState::kRunning) progress_.exit = Exit::kAborted;
    return Kill();
  }
  if (guest.state == GuestState::kDefunct) return Kill();
  if (!progress_.kill_at) progress_.kill_at = now + options_.stop_timeout;
  if (now >= *progress_.kill_at) {
    return Kill(absl::StrCat("the guest was killed, because it did not shut down within ",
                             Seconds(options_.stop_timeout), " s"));
  }
  if (!progress_.repeat_at || (!call_.valid() && now >= progress_.repeat_at)) {
    if (!IsIdle(guest)) return AwaitIdle(guest);
    progress_.repeat_at = now + kRepeatInterval;
    CallInBackground(
        [this, vm = assignment_.vm](const std::stop_token&) { return hypervisor_.Shutdown(vm); });
  }
  return Ongoing(ReportedState::kStopping, ErrorOr(""));
}

GuestReconciler::Result GuestReconciler::Remove() {
  const bool is_repeated = std::exchange(progress_.removed, true);
  const absl::Status removed = hypervisor_.Remove(assignment_);
  if (absl::IsUnimplemented(removed)) return Settled(ReportedState::kStopped, progress_.outcome);
  if (!removed.ok()) return Ongoing(ReportedState::kStopping, MessageOf(removed));
  return {.next = is_repeated ? Next::kPoll : Next::kNow};
}

GuestReconciler::Result GuestReconciler::Release(const Guest& guest) {
  if (call_.valid()) return {};
  if (progress_.runs_program) {
    Result result = Settled(progress_.error.ok() ? ReportedState::kStopped : ReportedState::kFailed,
                            ErrorOr(*progress_.leftovers));
    if (result.report) result.report->released = progress_.error.ok();
    return result;
  }
  if (HasProcess(guest)) return Settled(ReportedState::kFailed, "a copy of the guest still runs");
  progress_.runs_program = true;
  progress_.leftovers = std::make_shared<std::string>();
  CallInBackground([this, assignment = assignment_,
                    leftovers = progress_.leftovers](const std::stop_token& stop) {
    absl::Status released = templates_.Release(assignment, stop);
    if (released.ok()) *leftovers = templates_.DescribeLeftovers(assignment);
    return released;
  });
  return {};
}

GuestReconciler::Result GuestReconciler::Kill(std::string outcome) {
  const absl::Status killed = hypervisor_.Kill(assignment_.vm);
  if (!killed.ok()) return Ongoing(ReportedState::kUnknown, MessageOf(killed));
  progress_.outcome = std::move(outcome);
  return {.next = std::exchange(progress_.killed, true) ? Next::kPoll : Next::kNow};
}

GuestReconciler::Result GuestReconciler::Observe(const Guest& guest) {
  if (!IsIdle(guest)) return AwaitIdle(guest);
  const bool runs = guest.state == GuestState::kRunning;
  return Settled(runs ? ReportedState::kRunning : ReportedState::kStopped,
                 runs ? guest.detail : "");
}

GuestReconciler::Result GuestReconciler::Receive(const Guest& guest) {
  if (!progress_.attempted) {
    if (call_.valid() || guest.state == GuestState::kSending || guest.state == GuestState::kBusy) {
      return AwaitIdle(guest);
    }
    progress_.attempted = true;
    // The leader knows this message (kGuestHasArrived).
    progress_.error = HasProcess(guest) && guest.state != GuestState::kReceiving
                          ? absl::AlreadyExistsError("the guest is already active on the target")
                          : hypervisor_.CheckReceive(assignment_);
  }
  return Settled(progress_.error.ok() ? ReportedState::kMigrating : ReportedState::kFailed,
                 ErrorOr(""));
}

GuestReconciler::Result GuestReconciler::Send(const Guest& guest, Clock::time_point now) {
  if (call_.valid() && !progress_.owns_call) return AwaitIdle(guest);
  if (call_.valid() || guest.state == GuestState::kSending) {
    progress_.attempted = true;  // possibly by an earlier agent process
    if (guest.state == GuestState::kSending) FollowTransfer(guest, now);
    return Ongoing(ReportedState::kMigrating, progress_.outcome);
  }
  if (!IsIdle(guest)) return {};
  if (guest.state == GuestState::kRunning && !progress_.attempted) {
    if (!assignment_.unblocked && !guest.status.changed_disks.empty())
      return Settled(ReportedState::kFailed, DescribeChange(guest));
    progress_.attempted = true;
    CallInBackground([this, assignment = assignment_](const std::stop_token&) {
      return hypervisor_.Send(assignment);
    });
    return {};
  }
  if (!HasProcess(guest) && progress_.error.ok()) return Settled(ReportedState::kStopped);
  return Settled(ReportedState::kFailed, progress_.outcome.empty()
                                             ? ErrorOr("the migration was interrupted")
                                             : progress_.outcome);
}

// The time before the first byte does not count, since the target may take long to allocate memory.
void GuestReconciler::FollowTransfer(const Guest& guest, Clock::time_point now) {
  if (!progress_.repeat_at || now >= progress_.repeat_at) {
    progress_.percent = guest.status.migration_percent;
    if (progress_.percent) progress_.repeat_at = now + kPercentInterval;
  }
  if (guest.sent_bytes == 0 || guest.sent_bytes != progress_.sent_bytes) {
    progress_.sent_bytes = guest.sent_bytes;
    progress_.sent_at = now;
  } else if (now - progress_.sent_at >= options_.stall_timeout) {
    progress_.outcome =
        absl::StrCat("the transfer has stalled for ", Seconds(options_.stall_timeout), " s");
    hypervisor_.CancelSend(assignment_.vm).IgnoreError();
  }
}

// Cancels on every step, because a request that precedes the start of the transfer has no effect.
GuestReconciler::Result GuestReconciler::AwaitIdle(const Guest& guest) {
  if (guest.state == GuestState::kSending) {
    LOG(WARNING) << "aborting the migration of VM " << Number(assignment_.vm)
                 << ", for which there is no order";
    hypervisor_.CancelSend(assignment_.vm).IgnoreError();
  }
  if (guest.state != GuestState::kBusy) return {};
  return Ongoing(ReportedState::kUnknown, guest.detail.empty()
                                              ? "waiting for another operation on the guest to end"
                                              : guest.detail);
}

bool GuestReconciler::IsIdle(const Guest& guest) const {
  return !call_.valid() && guest.state != GuestState::kSending &&
         guest.state != GuestState::kReceiving && guest.state != GuestState::kBusy;
}

bool GuestReconciler::HasBackgroundCall() const {
  return call_.valid() && call_.wait_for(Clock::duration::zero()) != std::future_status::ready;
}

void GuestReconciler::CallInBackground(std::function<absl::Status(const std::stop_token&)> call) {
  progress_.owns_call = true;
  std::packaged_task<absl::Status(const std::stop_token&)> task(std::move(call));
  call_ = task.get_future();
  caller_ = std::jthread(std::move(task));
}

void GuestReconciler::CollectCall() {
  if (!call_.valid() || HasBackgroundCall()) return;
  absl::Status status = call_.get();
  caller_.join();
  if (progress_.owns_call) progress_.error = std::move(status);
}

std::string GuestReconciler::ErrorOr(std::string fallback) const {
  return progress_.error.ok() ? std::move(fallback) : MessageOf(progress_.error);
}

GuestReconciler::Result GuestReconciler::Settled(ReportedState state, std::string message) const {
  return {.report = Ongoing(state, std::move(message)).report, .next = Next::kOnChange};
}

GuestReconciler::Result GuestReconciler::Ongoing(ReportedState state, std::string message) const {
  return {.report = GuestReport{.vm = assignment_.vm,
                                .generation = assignment_.generation,
                                .state = state,
                                .message = std::move(message)}};
}

}  // namespace blixard::agent
