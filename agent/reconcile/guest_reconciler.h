// Drives one guest towards its assignment.
#ifndef BLIXARD_AGENT_RECONCILE_GUEST_RECONCILER_H_
#define BLIXARD_AGENT_RECONCILE_GUEST_RECONCILER_H_

#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "absl/status/status.h"
#include "agent/reconcile/assignment.h"
#include "agent/reconcile/hypervisor.h"
#include "agent/reconcile/report.h"
#include "agent/reconcile/templates.h"

namespace blixard::agent {

struct GuestOptions {
  Clock::duration stop_timeout = kDefaultStopTimeout;        // before a guest is killed
  Clock::duration stall_timeout = std::chrono::seconds(15);  // before a transfer is aborted
};

// Each step inspects the guest, then either acts or reports. A reported state therefore comes from
// an inspection made after all earlier work had ended, never from the result of a call.
//
// Not thread-safe. The destructor cancels a program, and waits for the background call.
class GuestReconciler {
 public:
  enum class Next { kNow, kPoll, kLater, kOnChange };
  struct Result {
    std::optional<GuestReport> report{};
    Next next = Next::kPoll;
    bool inspected = true;
  };

  GuestReconciler(Hypervisor& hypervisor, Templates& templates, const GuestOptions& options)
      : hypervisor_(hypervisor), templates_(templates), options_(options) {}

  // The inspection can block for long, so the step acts only if `is_current` holds after it.
  Result Step(const Assignment& assignment, Clock::time_point now,
              const std::function<bool()>& is_current);

  bool HasBackgroundCall() const;

 private:
  // What has been done for the current generation.
  struct Progress {
    bool attempted = false;     // the start, shutdown, transfer or admission check
    bool owns_call = false;     // `call_` is not left over from an earlier generation
    bool runs_program = false;  // `call_` is, or was, the prepare or release program
    bool checked_disks = false;
    bool prepared = false;
    std::shared_ptr<DiskReport> disks{};       // `call_` writes it, so read it only once `prepared`
    std::shared_ptr<std::string> leftovers{};  // likewise, once the release has ended
    bool resumed = false;
    bool tested_pause = false;  // by a resume, since Guest::may_have_crashed was last unset
    bool killed = false;
    bool removed = false;
    Exit exit = Exit::kNone;
    std::string outcome{};  // why the agent has killed the guest or aborted its transfer
    std::string departure{};
    absl::Status error{};
    std::optional<Clock::time_point> kill_at{};
    std::optional<Clock::time_point> repeat_at{};  // the shutdown request, resume or percentage
    // Of the transfer.
    uint64_t sent_bytes = 0;
    Clock::time_point sent_at{};
    std::optional<uint32_t> percent{};
  };

  Result Act(const Guest& guest, Clock::time_point now);
  Result LeaveAlone(const Guest& foreign, std::string why) const;
  void Mark();
  void NoteDeparture(const Guest& guest);
  void AddStatus(const Guest& guest, GuestReport& report) const;

  Result Run(const Guest& guest, Clock::time_point now);
  Result KeepRunning(const Guest& guest, Clock::time_point now);
  Result Start();
  Result Stop(const Guest& guest, Clock::time_point now);
  Result Remove();
  Result Release(const Guest& guest);
  Result Observe(const Guest& guest);
  Result Receive(const Guest& guest);
  Result Send(const Guest& guest, Clock::time_point now);
  void FollowTransfer(const Guest& guest, Clock::time_point now);
  Result Kill(std::string outcome = {});
  Result AwaitIdle(const Guest& guest);

  bool IsIdle(const Guest& guest) const;
  void CallInBackground(std::function<absl::Status(const std::stop_token&)> call);
  void CollectCall();
  std::string ErrorOr(std::string fallback) const;
  Result Settled(ReportedState state, std::string message = {}) const;
  Result Ongoing(ReportedState state, std::string message = {}) const;

  Hypervisor& hypervisor_;
  Templates& templates_;
  const GuestOptions options_;
  Assignment assignment_;
  Progress progress_;
  bool was_told_to_migrate_ = false;  // since the guest last ran here
  // A call that a later step may have to interrupt: a program, a transfer, or a shutdown request,
  // which blocks for as long as the guest's process is frozen.
  std::future<absl::Status> call_;
  std::jthread caller_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_GUEST_RECONCILER_H_
