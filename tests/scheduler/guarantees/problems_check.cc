// Guarantee 8: `cluster problems` names a VM that stays down, or the cause, and no VM that is fine.
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

constexpr int kUnlistedSeconds = 300 + kReactionSeconds;

class ProblemsCheck final : public Check {
 public:
  using Check::Check;

  void OnSecond() override {
    for (const auto& [vm, should_run] : truth_.intent.should_run) {
      const bool is_down = should_run && !truth_.IsServing(vm);
      const int seconds = unlisted_.Update(vm, is_down && !IsExplained(vm));
      if (seconds == kUnlistedSeconds)
        Report(8, kUnknownCause, vm, " on ", view_.NodeOf(vm),
               " has been down for five minutes, and no problem names either");
      const int unstarted = unstarted_.Update(vm, is_down && AwaitsStart(vm));
      const int paused = paused_.Update(vm, is_down && AwaitsStorage(vm));
      // Only this kind pages.
      if ((unstarted == kUnlistedSeconds || paused == 2 * kReactionSeconds) &&
          !view_.problems().down_vms.contains(vm))
        Report(8, kUnknownCause, vm, paused > 0 ? " has lost its storage" : " does not start",
               ", but is not listed as down");
      const int fine_seconds = fine_.Update(vm, !should_run || IsFine(vm, is_down));
      if (fine_seconds % (2 * kReactionSeconds) == 2 * kReactionSeconds - 1 &&
          view_.problems().down_vms.contains(vm))
        Report(8, kUnknownCause, vm,
               " is listed as down, although it runs or was stopped on purpose");
    }
  }

  void OnRestore() override { unlisted_ = unstarted_ = paused_ = fine_ = {}; }

 private:
  bool IsExplained(const std::string& vm) const {
    const std::string& node = view_.NodeOf(vm);
    const VmStatus& status = view_.Status(vm);
    const bool is_planned = status.is_parked && truth_.IsUnderMaintenance(node);
    if (status.observed == stored::VM_PENDING || is_planned) return true;
    const ClientView::Problems& problems = view_.problems();
    return problems.Names(vm) || problems.Names(node) || problems.has_unreported_node ||
           (!status.target.empty() && problems.Names(status.target));
  }

  bool AwaitsStart(const std::string& vm) const {
    if (truth_.IsRunning(vm)) return false;
    const stored::VmState observed = view_.Status(vm).observed;
    return observed == stored::VM_STARTING || observed == stored::VM_FAILED;
  }

  // On a host that can report that.
  bool AwaitsStorage(const std::string& vm) const {
    const std::string& host = truth_.guests.at(vm).host;
    return truth_.IsRunning(vm) && truth_.HasLostStorage(host) &&
           truth_.hosts.at(host).heard_seconds > 0 && host == view_.NodeOf(vm) &&
           view_.Status(vm).observed == stored::VM_RUNNING;
  }

  // For a VM that should run.
  bool IsFine(const std::string& vm, bool is_down) const {
    const std::string& node = view_.NodeOf(vm);
    if (node.empty()) return true;
    const VmStatus& status = view_.Status(vm);
    if (!status.target.empty()) return false;
    if (status.is_parked)
      return truth_.intent.drains.contains(node) && !view_.Node(node).in_maintenance();
    return !is_down && truth_.guests.at(vm).host == node && truth_.IsSettled(node);
  }

  Durations unlisted_;
  Durations unstarted_;
  Durations paused_;
  Durations fine_;
};

}  // namespace

std::unique_ptr<Check> MakeProblemsCheck(const Check::Context& context) {
  return std::make_unique<ProblemsCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
