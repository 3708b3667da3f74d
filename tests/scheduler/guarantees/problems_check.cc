// Guarantee 8: `cluster problems` names a VM that stays down, or the cause.
#include <map>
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
      const int seconds =
          unlisted_.Update(vm, should_run && !truth_.IsServing(vm) && !IsExplained(vm));
      // By the end, the cause may be gone and the guest booting.
      if (seconds == kUnlistedSeconds / 2) causes_[vm] = Diagnose(vm);
      if (seconds != kUnlistedSeconds) continue;
      Report(8, causes_[vm] == kUnknownCause ? Diagnose(vm) : causes_[vm], vm, " on ",
             view_.NodeOf(vm), " has been down for five minutes, and no problem names either");
    }
  }

  void OnRestore() override { unlisted_ = {}; }

 private:
  bool IsExplained(const std::string& vm) const {
    const std::string node = view_.NodeOf(vm);
    const VmStatus status = view_.Status(vm);
    const bool is_planned = status.is_parked && truth_.IsUnderMaintenance(node);
    if (status.observed == stored::VM_PENDING || is_planned) return true;
    const ClientView::Problems& problems = view_.problems();
    return problems.Names(vm) || problems.Names(node) || problems.has_unreported_node ||
           (!status.target.empty() && problems.Names(status.target));
  }

  absl::string_view Diagnose(const std::string& vm) const {
    const std::string node = view_.NodeOf(vm);
    if (view_.Status(vm).is_parked && view_.IsCordoned(node)) {
      const bool is_lost = truth_.guests.at(vm).state == GuestTruth::State::kLostWithHost;
      return is_lost ? "drain-keeps-lost-vm-stopped" : "vm-stopped-by-ended-rollout";
    }
    if (view_.Node(node).in_maintenance() && view_.Node(node).silent())
      return "stale-maintenance-mark";
    return kUnknownCause;
  }

  Durations unlisted_;
  std::map<std::string, absl::string_view> causes_;
};

}  // namespace

std::unique_ptr<Check> MakeProblemsCheck(const Check::Context& context) {
  return std::make_unique<ProblemsCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
