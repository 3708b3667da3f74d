// Guarantee 6: work that waits says why, and a wait for held room ends with its cause.
#include <algorithm>
#include <memory>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

class HeldRoomCheck final : public Check {
 public:
  using Check::Check;

  void OnSecond() override {
    for (const auto& [name, host] : truth_.hosts) {
      silent_.Update(name, view_.Node(name).silent());
    }
    for (const uint64_t id : view_.ActiveOperations()) CheckWait(id);
    // Only the first request of its kind is tried again, and so has a current reason.
    std::set<uint64_t> queue;
    for (const auto& [vm, should_run] : truth_.intent.should_run) {
      if (view_.NodeOf(vm).empty()) queue.insert(view_.Status(vm).operation);
    }
    if (!queue.empty()) CheckWait(*queue.begin());
  }

  void OnRestore() override { silent_ = unexplained_ = {}; }

 private:
  void CheckWait(uint64_t id) {
    const stored::Operation& operation = view_.Operation(id);
    const std::string& reason = operation.reason();
    const bool is_for_room = absl::StrContains(reason, "capacity that is held") ||
                             absl::StrContains(reason, "needs the capacity of");
    if (is_for_room) ++history_.coverage["seconds waited for held room"];
    const auto is_cause = [&](const auto& host) {
      return absl::StrContains(reason, "\"" + host.first + "\", which") && MayHoldRoom(host.first);
    };
    const bool is_unexplained =
        is_for_room ? std::ranges::none_of(truth_.hosts, is_cause)
                    : reason.empty() && operation.kind() != stored::Operation::RESERVE;
    if (unexplained_.Update(absl::StrCat(id), is_unexplained) == kReactionSeconds)
      Report(6, kUnknownCause, "operation ", id, " waits without a valid reason: ", reason);
  }

  bool MayHoldRoom(const std::string& host) const {
    // A fenced host's VMs wait only for the reports after a restore, or for a silent host's.
    if (view_.Node(host).fenced()) return view_.problems().has_unreported_node;
    // Like every time bound, this one starts again with a new leader.
    if (silent_.Get(host) > 0)
      return std::min(silent_.Get(host), truth_.leader_seconds) <= kRecoveryHoldSeconds &&
             !view_.problems().has_mass_failure;
    if (truth_.intent.drains.contains(host)) return true;
    if (!truth_.IsInRollout(host)) return false;
    const stored::Operation& rollout = view_.Operation(truth_.rollout->operation);
    return view_.IsCordoned(host) || !(rollout.blocked() || rollout.maintenance().is_paused());
  }

  Durations silent_;
  Durations unexplained_;
};

}  // namespace

std::unique_ptr<Check> MakeHeldRoomCheck(const Check::Context& context) {
  return std::make_unique<HeldRoomCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
