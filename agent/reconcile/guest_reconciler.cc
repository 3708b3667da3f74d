#include "agent/reconcile/guest_reconciler.h"

#include <utility>

namespace blixard::agent {
namespace {

constexpr char kNoTemplate[] = "the VM has no template, so the agent does not manage it";

std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

bool HasProcess(const Guest& guest) {
  return guest.state != GuestState::kAbsent && guest.state != GuestState::kStopped;
}

}  // namespace

GuestReconciler::Result GuestReconciler::Step(const Assignment& assignment, Clock::time_point now,
                                              const std::function<bool()>& is_current) {
  if (assignment.generation != assignment_.generation || assignment.action != assignment_.action) {
    progress_ = {};
  }
  assignment_ = assignment;
  CollectCall();  // first, so that the inspection sees the call's effects
  // An inspection would queue behind a blocked shutdown request, and delay the kill that ends it.
  if (call_.valid() && progress_.owns_call && progress_.kill_at && !progress_.killed) {
    return Stop({.state = GuestState::kBusy}, now);
  }
  const absl::StatusOr<Guest> guest = hypervisor_.Inspect(assignment.vm);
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
  switch (assignment.action) {
    case Action::kRun:
      return Run(*guest);
    case Action::kStop:
    case Action::kDelete:
      return Stop(*guest, now);
    case Action::kObserve:
      return Observe(*guest);
    case Action::kReceive:
      return Receive(*guest);
    case Action::kSend:
      return Send(*guest);
    case Action::kUnsupported:
      break;
  }
  return Settled(ReportedState::kUnknown, "unsupported action; upgrade the agent");
}

GuestReconciler::Result GuestReconciler::Run(const Guest& guest) {
  if (!IsIdle(guest)) return AwaitIdle(guest);
  if (guest.state == GuestState::kDefunct) return Kill();
  if (guest.state == GuestState::kRunning) {
    progress_ = {.attempted = true};
    const absl::Status adjusted = hypervisor_.Adjust(assignment_);
    return Settled(ReportedState::kRunning, adjusted.ok() ? guest.detail : MessageOf(adjusted));
  }
  const bool started_before =
      guest.state == GuestState::kStopped &&
      (guest.start_generation >= assignment_.generation || assignment_.was_running);
  if (progress_.attempted || started_before) {
    progress_.attempted = true;
    return Settled(ReportedState::kFailed,
                   ErrorOr(guest.detail.empty() ? "the guest has ended" : guest.detail));
  }
  progress_ = {.attempted = true, .error = hypervisor_.Start(assignment_)};
  return {.next = Next::kNow};
}

GuestReconciler::Result GuestReconciler::Stop(const Guest& guest, Clock::time_point now) {
  if (!HasProcess(guest)) {
    if (call_.valid()) return {};
    if (assignment_.action == Action::kDelete && guest.state != GuestState::kAbsent)
      return Remove();
    return Settled(ReportedState::kStopped);
  }
  if (!progress_.kill_at) progress_.kill_at = now + stop_timeout_;
  if (now >= *progress_.kill_at || guest.state == GuestState::kDefunct) return Kill();
  if (!progress_.attempted) {
    if (!IsIdle(guest)) return AwaitIdle(guest);
    progress_.attempted = true;
    CallInBackground([this, vm = assignment_.vm] { return hypervisor_.Shutdown(vm); });
  }
  return Ongoing(ReportedState::kStopping, ErrorOr(""));
}

GuestReconciler::Result GuestReconciler::Remove() {
  const absl::Status removed = hypervisor_.Remove(assignment_.vm);
  if (!removed.ok()) return Ongoing(ReportedState::kStopping, MessageOf(removed));
  return {.next = Next::kNow};
}

GuestReconciler::Result GuestReconciler::Kill() {
  const absl::Status killed = hypervisor_.Kill(assignment_.vm);
  if (!killed.ok()) return Ongoing(ReportedState::kUnknown, MessageOf(killed));
  return {.next = std::exchange(progress_.killed, true) ? Next::kPoll : Next::kNow};
}

GuestReconciler::Result GuestReconciler::Observe(const Guest& guest) {
  if (!IsIdle(guest)) return AwaitIdle(guest);
  const bool runs = guest.state == GuestState::kRunning;
  return Settled(runs ? ReportedState::kRunning : ReportedState::kStopped);
}

GuestReconciler::Result GuestReconciler::Receive(const Guest& guest) {
  if (!progress_.attempted) {
    if (call_.valid() || guest.state == GuestState::kSending || guest.state == GuestState::kBusy) {
      return AwaitIdle(guest);
    }
    progress_.attempted = true;
    progress_.error = HasProcess(guest) && guest.state != GuestState::kReceiving
                          ? absl::AlreadyExistsError("the guest is already active on the target")
                          : hypervisor_.CheckReceive(assignment_);
  }
  return Settled(progress_.error.ok() ? ReportedState::kMigrating : ReportedState::kFailed,
                 ErrorOr(""));
}

GuestReconciler::Result GuestReconciler::Send(const Guest& guest) {
  if (call_.valid() && !progress_.owns_call) return AwaitIdle(guest);
  if (call_.valid() || guest.state == GuestState::kSending) {
    progress_.attempted = true;  // possibly by an earlier agent process
    return Ongoing(ReportedState::kMigrating);
  }
  if (!IsIdle(guest)) return {};
  if (guest.state == GuestState::kRunning && !progress_.attempted) {
    progress_.attempted = true;
    CallInBackground([this, assignment = assignment_] { return hypervisor_.Send(assignment); });
    return {};
  }
  if (!HasProcess(guest) && progress_.error.ok()) return Settled(ReportedState::kStopped);
  return Settled(ReportedState::kFailed, ErrorOr("the migration was interrupted"));
}

// Cancels on every step, because a request that precedes the start of the transfer has no effect.
GuestReconciler::Result GuestReconciler::AwaitIdle(const Guest& guest) {
  if (guest.state == GuestState::kSending) hypervisor_.CancelSend(assignment_.vm).IgnoreError();
  if (guest.state != GuestState::kBusy) return {};
  return Ongoing(ReportedState::kUnknown, "waiting for another operation on the guest to end");
}

bool GuestReconciler::IsIdle(const Guest& guest) const {
  return !call_.valid() && guest.state != GuestState::kSending &&
         guest.state != GuestState::kReceiving && guest.state != GuestState::kBusy;
}

bool GuestReconciler::HasBackgroundCall() const {
  return call_.valid() && call_.wait_for(Clock::duration::zero()) != std::future_status::ready;
}

void GuestReconciler::CallInBackground(std::function<absl::Status()> call) {
  progress_.owns_call = true;
  call_ = std::async(std::launch::async, std::move(call));
}

void GuestReconciler::CollectCall() {
  if (!call_.valid() || HasBackgroundCall()) return;
  absl::Status status = call_.get();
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
