// Guarantee 6: a dead host is noticed, its VMs come back, and nothing of lower rank takes their
// room.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"
#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

// Two leases until the fence is due, and time for the fence commands of other hosts.
constexpr int kRecoverySeconds = 2 * kLeaseSeconds + 2 * kReactionSeconds;
// The longest backoff, and one reaction each to confirm the failure and to start the guest.
constexpr int kRestartSeconds = 64 + 2 * kReactionSeconds;

class RecoveryCheck final : public Check {
 public:
  using Check::Check;

  void OnSecond() override {
    for (const auto& [name, host] : truth_.hosts) {
      silent_.Update(name, view_.Node(name).silent());
      failing_storage_.Update(name, truth_.HasLostStorage(name) && host.heard_seconds > 0 &&
                                        CountAssignedGuests(name) > 1);
    }
    for (const auto& [vm, should_run] : truth_.intent.should_run) {
      const bool is_down = should_run && !truth_.IsRunning(vm);
      const std::string& host = truth_.guests.at(vm).host;
      bool& is_kept = kept_stopped_[vm];
      is_kept = is_down && !host.empty() && view_.Status(vm).is_parked &&
                (is_kept || truth_.hosts.at(host).heard_seconds > 0);
      const bool is_lost = is_down && IsOnDeadHost(vm);
      if (is_lost) CheckNoticed(vm);
      const bool is_due = is_lost && IsRecoveryDue(vm);
      if (!(is_due && AwaitsDetection(vm)) && unrecovered_.Update(vm, is_due) == kRecoverySeconds)
        Report(6, kUnknownCause, vm, " of the dead host ", view_.NodeOf(vm),
               " is not recovered: ", view_.Status(vm).message);
      if (unstarted_.Update(vm, is_down && IsRestartDue(vm)) == kRestartSeconds)
        Report(6, kUnknownCause, vm, " is not started on the healthy host ", view_.NodeOf(vm), ": ",
               view_.Status(vm).message);
    }
  }

  void OnEntry() override {
    for (const auto& [vm, should_run] : truth_.intent.should_run) {
      const std::string& node = view_.NodeOf(vm);
      const std::string previous = std::exchange(nodes_[vm], node);
      const std::string target = std::exchange(targets_[vm], FindOperatorsTarget(vm));
      // A migration or a preemption has booked the room earlier.
      if (!node.empty() && node != previous && node != target &&
          view_.FreeVcpus(node) < free_vcpus_[node])
        CheckPlacement(vm, node, previous);
    }
    for (const auto& [name, host] : truth_.hosts) free_vcpus_[name] = view_.FreeVcpus(name);
    std::erase_if(unreturned_, [&](const std::string& host) { return !view_.IsCordoned(host); });
  }

  void OnRestore() override {
    is_restored_ = true;
    free_vcpus_.clear();
    unrecovered_ = unstarted_ = failing_storage_ = {};
  }

  void OnArrival(const GuestOnHost& guest, bool succeeds) override {
    const GuestTruth& before = truth_.guests.at(guest.vm);
    if (!succeeds || before.state != GuestTruth::State::kLostWithHost || before.host == guest.host)
      return;
    ++history_.coverage["VMs recovered"];
    if (truth_.specs.at(guest.vm).group.starts_with(kTiedGroups))
      ++history_.coverage["VMs with affinity recovered"];
  }

  void OnMaintenanceCommand(const std::string& host) override {
    // No recovery could use a host that an operator or an earlier rollout has left cordoned.
    if (!unreturned_.insert(host).second || truth_.intent.drains.contains(host)) return;
    for (const auto& [vm, should_run] : truth_.intent.should_run) {
      if (IsUnconstrained(vm) && NeedsRoomOn(vm, host) &&
          view_.FreeVcpus(host) >= truth_.specs.at(vm).vcpus)
        Report(6, kUnknownCause, host, " is handed over, although only it has room for ", vm);
    }
  }

 private:
  // An agent reports the I/O errors of these only. A restore can leave it with others.
  int64_t CountAssignedGuests(const std::string& host) const {
    return std::ranges::count_if(truth_.GuestsOn(host), [&](const std::string& vm) {
      return view_.NodeOf(vm) == host ||
             (!view_.NodeOf(vm).empty() && view_.Status(vm).target == host);
    });
  }

  // Of a migration from a host that is not heard. The fence completes it, in the same entry as the
  // recoveries.
  std::string FindOperatorsTarget(const std::string& vm) const {
    const std::string& node = view_.NodeOf(vm);
    if (node.empty() || truth_.hosts.at(node).heard_seconds > 0) return "";
    const VmStatus& status = view_.Status(vm);
    return view_.Operation(status.operation).kind() == stored::Operation::MIGRATE ? status.target
                                                                                  : "";
  }

  // A VM that a maintenance keeps stopped would be down anyway.
  bool IsOnDeadHost(const std::string& vm) const {
    const GuestTruth& guest = truth_.guests.at(vm);
    return guest.state == GuestTruth::State::kLostWithHost && !truth_.IsOn(guest.host) &&
           view_.NodeOf(vm) == guest.host &&
           !(kept_stopped_.contains(vm) && kept_stopped_.at(vm)) &&
           !(view_.Status(vm).is_parked && truth_.IsUnderMaintenance(guest.host));
  }

  // Whether any compatible host with enough vCPUs can take it.
  bool IsUnconstrained(const std::string& vm) const {
    const Wish& spec = truth_.specs.at(vm);
    return !spec.pinned && !spec.local_disks && spec.group.empty();
  }

  bool HasRoom(const std::string& vm, const std::string& host) const {
    return view_.FreeVcpus(host) >= truth_.specs.at(vm).vcpus && view_.IsSchedulable(host) &&
           truth_.IsCompatible(vm, host) &&
           !(IsAntiAffine(vm) && HasMember(host, truth_.specs.at(vm).group));
  }

  bool IsAntiAffine(const std::string& vm) const {
    return truth_.specs.at(vm).group == kBudgetedGroup || IsTwin(vm);
  }

  bool IsTwin(const std::string& vm) const {
    return truth_.specs.at(vm).group.starts_with(kPairGroups);
  }

  bool HasMember(const std::string& host, const std::string& group) const {
    return std::ranges::any_of(truth_.intent.should_run, [&](const auto& vm) {
      const std::string& node = view_.NodeOf(vm.first);
      return truth_.specs.at(vm.first).group == group &&
             (node == host ||
              (IsTwin(vm.first) && !node.empty() && view_.Status(vm.first).target == host));
    });
  }

  // Each listed reason counts only if the ground truth can explain it.
  bool IsDeferred(const std::string& dead) const {
    const ClientView::Problems& problems = view_.problems();
    int unheard = 0;
    int fenced = 0;
    for (const auto& [name, host] : truth_.hosts) {
      const bool is_unheard =
          std::min(host.heard_seconds, truth_.leader_seconds) < kReactionSeconds;
      unheard += is_unheard && !view_.Node(name).fenced();
      fenced += view_.Node(name).fenced();
    }
    return (problems.has_mass_failure && unheard + fenced > 1) ||
           (problems.has_unreported_node && is_restored_ && unheard > 0) ||
           (problems.has_fencing_pause && truth_.intent.pauses_fencing) ||
           (problems.failed_fences.contains(dead) && HasFenceFailed(dead));
  }

  bool HasFenceFailed(const std::string& host) const {
    return truth_.hosts.at(host).fence_fails_until > truth_.now - kRecoverySeconds;
  }

  // This suspends the bound, and does not restart it.
  bool AwaitsDetection(const std::string& vm) const {
    return !view_.Node(view_.NodeOf(vm)).fenced() && view_.problems().has_detection_pause &&
           truth_.now - truth_.deaf_at < kLeaseSeconds;
  }

  void CheckNoticed(const std::string& vm) {
    const std::string& host = truth_.guests.at(vm).host;
    const stored::NodeRecord& node = view_.Node(host);
    if (StateOf(node) == NodeState::kSilent && !node.fence_error().empty() &&
        !view_.problems().failed_fences.contains(host))
      Report(6, kUnknownCause, "the fence of ", host, " has failed, and no problem says so");
    if (!truth_.IsOverdue(host) || view_.problems().Names(host)) return;
    Report(6, kUnknownCause, host, " died with ", vm, ", and is not listed as a problem");
  }

  bool IsRecoveryDue(const std::string& vm) const {
    const std::string& dead = truth_.guests.at(vm).host;
    if (!(IsUnconstrained(vm) || IsTwin(vm)) || IsDeferred(dead)) return false;
    if (truth_.hosts.at(dead).heard_seconds > 0) return false;  // it was back within this second
    // The room may be held for another host that has not been fenced yet.
    for (const auto& [other, should_run] : truth_.intent.should_run) {
      std::string node = view_.NodeOf(other);
      if (!node.empty() && view_.Node(node).fenced()) node = view_.Status(other).target;
      if (should_run && !node.empty() && node != dead && truth_.hosts.at(node).heard_seconds == 0 &&
          !view_.Node(node).fenced() && silent_.Get(node) <= kRecoveryHoldSeconds &&
          truth_.specs.at(other).priority > truth_.specs.at(vm).priority)
        return false;
    }
    // It may have arrived at the target of its migration, so that node must answer or be fenced.
    const std::string& target = view_.Status(vm).target;
    if (!target.empty() && !truth_.IsSettled(target) && !view_.Node(target).fenced()) return false;
    return std::ranges::any_of(truth_.hosts, [&](const auto& host) {
      return truth_.IsSettled(host.first) && HasRoom(vm, host.first);
    });
  }

  bool IsRestartDue(const std::string& vm) const {
    const std::string& host = view_.NodeOf(vm);
    if (host.empty() || !truth_.IsSettled(host) || view_.IsCordoned(host) ||
        !truth_.IsCompatible(vm, host))
      return false;
    // Any other host might have a copy, after a migration or a restore.
    return std::ranges::all_of(truth_.hosts,
                               [](const auto& each) { return each.second.heard_seconds > 0; });
  }

  // Whether the VM awaits a recovery that the cluster can foresee, and has no other host to go to.
  bool NeedsRoomOn(const std::string& vm, const std::string& host) const {
    const Wish& needs = truth_.specs.at(vm);
    if (!truth_.ShouldRun(vm) || needs.pinned || needs.local_disks || !IsOnDeadHost(vm))
      return false;
    const std::string& dead = truth_.guests.at(vm).host;
    const bool is_foreseen =
        view_.Node(dead).fenced() ||
        (view_.Node(dead).silent() && truth_.hosts.at(dead).unheard_seconds < kRecoverySeconds);
    if (!is_foreseen || view_.Status(vm).is_parked || !view_.Status(vm).target.empty() ||
        !truth_.IsSettled(host) || !truth_.IsCompatible(vm, host))
      return false;
    const auto could_preempt = [&](const auto& other) {
      const Wish& spec = truth_.specs.at(other.first);
      return spec.preemptible && spec.priority < truth_.specs.at(vm).priority;
    };
    return std::ranges::none_of(truth_.intent.should_run, could_preempt) &&
           std::ranges::none_of(truth_.hosts,
                                [&](const auto& each) { return HasRoom(vm, each.first); });
  }

  void CheckPlacement(const std::string& vm, const std::string& host, const std::string& previous) {
    const Wish& spec = truth_.specs.at(vm);
    // After a restore, the booking follows a running guest.
    if (truth_.IsRunning(vm)) return;
    if (failing_storage_.Get(host) > kReactionSeconds && truth_.HasLostStorage(host) &&
        !truth_.GuestsOn(host).empty())
      Report(6, kUnknownCause, vm, " is placed on ", host, ", where every guest has I/O errors");
    const bool is_recovery = !previous.empty() && view_.Node(previous).fenced();
    // A VM with affinity may be pulled along, and an operator's migration ranks first.
    if (!(spec.group.empty() || IsAntiAffine(vm)) || !(previous.empty() || is_recovery)) return;
    for (const auto& [lost, should_run] : truth_.intent.should_run) {
      const Wish& needs = truth_.specs.at(lost);
      // One member's placement proves that the group's rule allowed the host.
      if (!needs.group.empty() && needs.group != spec.group) continue;
      if (needs.priority <= spec.priority || view_.FreeVcpus(host) + spec.vcpus < needs.vcpus ||
          !NeedsRoomOn(lost, host) || IsDeferred(truth_.guests.at(lost).host))
        continue;
      Report(6, kUnknownCause, vm, " took the room on ", host, " that ", lost,
             " of higher priority needs");
    }
  }

  bool is_restored_ = false;
  std::set<std::string> unreturned_;  // hosts that have been cordoned since their hand-over
  // By VM: a drain has kept it stopped on a live host, so that no later outage is why it is down.
  NameMap<bool> kept_stopped_;
  Durations unrecovered_;
  Durations unstarted_;
  Durations silent_;
  Durations failing_storage_;
  // As of the previous entry.
  NameMap<std::string> nodes_;    // by VM
  NameMap<std::string> targets_;  // by VM
  NameMap<uint32_t> free_vcpus_;
};

}  // namespace

std::unique_ptr<Check> MakeRecoveryCheck(const Check::Context& context) {
  return std::make_unique<RecoveryCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
