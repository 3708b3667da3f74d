// Guarantee 5: every wait of automation has a named reason, and a way out.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

// Longer than a backoff, a maintenance command, a boot or the time to settle.
constexpr int kWaitSeconds = 150;

class WaitCheck final : public Check {
 public:
  using Check::Check;

  void OnSecond() override {
    const bool is_healthy = std::ranges::all_of(
        truth_.hosts, [&](const auto& host) { return truth_.IsSettled(host.first); });
    healthy_seconds_ = is_healthy ? healthy_seconds_ + 1 : 0;
    for (const uint64_t id : view_.ActiveOperations()) CheckOperation(id);
    for (const auto& [name, host] : truth_.hosts) CheckFence(name);
    if (healthy_seconds_ == 1 && view_.problems().has_quorum_wait)
      Report(5, kUnknownCause, "a fence waits for the quorum, although all hosts are healthy");
  }

  void OnFenceCommand(const std::string& host) override { unfenced_.Update(host, false); }
  void OnRestore() override { unfenced_ = {}; }

 private:
  void CheckOperation(uint64_t id) {
    using stored::Operation;
    const Operation& operation = view_.Operation(id);
    if (operation.kind() != Operation::DRAIN && operation.kind() != Operation::MAINTAIN &&
        operation.kind() != Operation::RECOVER)
      return;
    const std::string name = absl::StrCat(id);
    const std::string progress = absl::StrCat(operation.done(), " done, ", operation.failed(),
                                              " failed: ", operation.blocked() ? "blocked: " : "",
                                              operation.blocked_vm(), ": ", operation.reason());
    const int seconds = unchanged_.Update(name, std::exchange(progress_[id], progress) == progress);
    if (seconds == kReactionSeconds && operation.reason().empty())
      Report(5, kUnknownCause, "operation ", id, " waits without a reason");
    if (seconds == kReactionSeconds && operation.blocked() && !view_.problems().Names(name))
      Report(8, kUnknownCause, "operation ", id, " is blocked, and is no problem");
    // A wait ends with its cause or calls for an operator, who can always cancel.
    const bool needs_operator = operation.blocked() && operation.state() == Operation::RUNNING;
    if (std::min(seconds, healthy_seconds_) == kWaitSeconds && !needs_operator)
      Report(5, kUnknownCause, "operation ", id, " still waits on healthy hosts: ", progress);
  }

  // The recovery check covers hosts that are off.
  void CheckFence(const std::string& host) {
    bool is_due = truth_.RunsReplica(host) && truth_.IsOverdue(host) && view_.Node(host).silent() &&
                  !view_.Node(host).fenced() && !truth_.GuestsOn(host).empty();
    if (is_due) {
      const ClientView::Problems& problems = view_.problems();
      const bool is_quorum_at_risk = std::ranges::any_of(truth_.hosts, [&](const auto& entry) {
        const auto& [name, other] = entry;
        return name != host && !other.replica.empty() &&
               (!truth_.IsSettled(name) || view_.IsCordoned(name));
      });
      history_.coverage["seconds of fences that wait for the quorum"] += problems.has_quorum_wait;
      is_due = !problems.has_detection_pause && !view_.Node(host).has_refusal() &&
               !problems.has_mass_failure && !problems.has_fencing_pause &&
               !(problems.has_quorum_wait && is_quorum_at_risk);
    }
    if (unfenced_.Update(host, is_due) == 2 * kLeaseSeconds + kReactionSeconds)
      Report(6, kUnknownCause, "the fence of ", host, " waits, and no problem says why");
  }

  int healthy_seconds_ = 0;
  std::map<uint64_t, std::string> progress_;
  Durations unchanged_;
  Durations unfenced_;
};

}  // namespace

std::unique_ptr<Check> MakeWaitCheck(const Check::Context& context) {
  return std::make_unique<WaitCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
