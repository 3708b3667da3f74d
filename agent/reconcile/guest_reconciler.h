// Drives one guest towards its assignment.
#ifndef BLIXARD_AGENT_RECONCILE_GUEST_RECONCILER_H_
#define BLIXARD_AGENT_RECONCILE_GUEST_RECONCILER_H_

#include <functional>
#include <future>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "agent/reconcile/assignment.h"
#include "agent/reconcile/hypervisor.h"

namespace blixard::agent {

// Each step inspects the guest, then either acts or reports. A reported state therefore comes from
// an inspection made after all earlier work had ended, never from the result of a call.
//
// Not thread-safe. The destructor waits for the background call.
class GuestReconciler {
 public:
  enum class Next { kNow, kPoll, kOnChange };
  struct Result {
    std::optional<GuestReport> report{};
    Next next = Next::kPoll;
    bool inspected = true;
  };

  GuestReconciler(Hypervisor& hypervisor, Clock::duration stop_timeout)
      : hypervisor_(hypervisor), stop_timeout_(stop_timeout) {}

  // The inspection can block for long, so the step acts only if `is_current` holds after it.
  Result Step(const Assignment& assignment, Clock::time_point now,
              const std::function<bool()>& is_current);

  bool HasBackgroundCall() const;

 private:
  // What has been done for the current generation.
  struct Progress {
    bool attempted = false;  // the start, shutdown, transfer or admission check
    bool owns_call = false;  // `call_` is not left over from an earlier generation
    bool killed = false;
    absl::Status error{};
    std::optional<Clock::time_point> kill_at{};
  };

  Result Run(const Guest& guest);
  Result Stop(const Guest& guest, Clock::time_point now);
  Result Remove();
  Result Observe(const Guest& guest);
  Result Receive(const Guest& guest);
  Result Send(const Guest& guest);
  Result Kill();
  Result AwaitIdle(const Guest& guest);

  bool IsIdle(const Guest& guest) const;
  void CallInBackground(std::function<absl::Status()> call);
  void CollectCall();
  std::string ErrorOr(std::string fallback) const;
  Result Settled(ReportedState state, std::string message = {}) const;
  Result Ongoing(ReportedState state, std::string message = {}) const;

  Hypervisor& hypervisor_;
  const Clock::duration stop_timeout_;
  Assignment assignment_;
  Progress progress_;
  // A call that a later step may have to interrupt: a transfer, or a shutdown request, which blocks
  // for as long as the guest's process is frozen.
  std::future<absl::Status> call_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_GUEST_RECONCILER_H_
