// Steps a GuestReconciler on a manual clock.
#ifndef BLIXARD_TESTS_AGENT_GUEST_DRIVER_H_
#define BLIXARD_TESTS_AGENT_GUEST_DRIVER_H_

#include <functional>
#include <optional>
#include <string>
#include <thread>

#include "agent/reconcile/assignment.h"
#include "agent/reconcile/guest_reconciler.h"
#include "agent/reconcile/hypervisor.h"
#include "tests/agent/scripted_hypervisor.h"

namespace blixard::agent {

inline constexpr VmId kVm{1};
inline constexpr std::chrono::seconds kStopTimeout{60};

inline Assignment Order(Action action, uint64_t generation, VmId vm = kVm) {
  return {.vm = vm,
          .generation = generation,
          .action = action,
          .name = "web",
          .tenant = "blue",
          .template_name = "small",
          .vcpu_milli = 2000,
          .memory_mib = 64,
          .mac_address = "52:00:00:00:00:01"};
}

// The timeout only keeps a failing test from hanging.
inline bool Eventually(const std::function<bool()>& condition) {
  const Clock::time_point deadline = Clock::now() + std::chrono::seconds(30);
  while (!condition()) {
    if (Clock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

// "STATE" or "STATE: MESSAGE"; empty without a report.
inline std::string Describe(const std::optional<GuestReport>& report) {
  if (!report) return "";
  constexpr const char* kNames[] = {"unknown", "running",   "stopping",
                                    "stopped", "migrating", "failed"};
  const std::string state = kNames[static_cast<int>(report->state)];
  return report->message.empty() ? state : state + ": " + report->message;
}

class GuestDriver {
 public:
  explicit GuestDriver(Hypervisor& hypervisor) : hypervisor_(hypervisor), templates_(no_programs_) {
    RestartAgent();
  }
  explicit GuestDriver(ScriptedHypervisor& host) : GuestDriver(host, host) {}
  GuestDriver(Hypervisor& hypervisor, Templates& templates)
      : hypervisor_(hypervisor), templates_(templates) {
    RestartAgent();
  }

  void RestartAgent() {
    guest_.emplace(hypervisor_, templates_, GuestOptions{.stop_timeout = kStopTimeout});
  }
  void Advance(Clock::duration duration) { now_ += duration; }

  // Steps until the reconciler has to wait, and describes its report.
  std::string Step(const Assignment& assignment) {
    do {
      last_ = guest_->Step(assignment, now_, [] { return true; });
    } while (last_.next == GuestReconciler::Next::kNow);
    return Describe(last_.report);
  }

  // Steps until nothing is in progress.
  std::string Settle(const Assignment& assignment) {
    const bool settled = Eventually([&] {
      Step(assignment);
      return last_.next == GuestReconciler::Next::kOnChange;
    });
    return (settled ? "" : "still ") + Describe(last_.report);
  }

  GuestReport report() const { return last_.report.value_or(GuestReport()); }
  GuestStatus status() const { return report().status.value_or(GuestStatus()); }

 private:
  ScriptedHypervisor no_programs_;
  Hypervisor& hypervisor_;
  Templates& templates_;
  std::optional<GuestReconciler> guest_;
  GuestReconciler::Result last_;
  Clock::time_point now_;
};

}  // namespace blixard::agent

#endif  // BLIXARD_TESTS_AGENT_GUEST_DRIVER_H_
