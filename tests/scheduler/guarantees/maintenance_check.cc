// Guarantee 5: a host that may be powered off stays empty, and a rollout neither costs the quorum
// nor goes on after it has done harm.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

class MaintenanceCheck final : public Check {
 public:
  using Check::Check;

  void OnArrival(const GuestOnHost& guest, bool succeeds) override {
    const auto drain = truth_.intent.drains.find(guest.host);
    if (succeeds && drain != truth_.intent.drains.end() && drain->second.has_succeeded) {
      Report(5, kUnknownCause, guest.vm, " arrived on ", guest.host,
             ", which the operator has drained");
    }
    if (succeeds && !truth_.IsRunning(guest.vm)) {
      uses_cpu_feature_[guest.vm] = !SimulatedHosts::UsesBaselineCpu(guest.vm) &&
                                    !truth_.HasDamage(guest.host, Damage::kCpuFeature);
    }
    if (!succeeds && patched_.contains(guest.host) &&
        truth_.HasDamage(guest.host, Damage::kHypervisor))
      ++patched_[guest.host].refusals;
  }

  void OnMaintenanceCommand(const std::string& host) override {
    FollowRollout();
    ++history_.coverage["maintenance commands"];
    if (truth_.RunsReplica(host)) CheckQuorum(host);
    for (const auto& [earlier, step] : patched_) {
      const absl::string_view harm = FindVisibleHarm(earlier);
      if (!harm.empty() && harmed_.Get(earlier) > kReactionSeconds)
        Report(5, kUnknownCause, host, " is patched, although the patch has broken the ", harm,
               " of ", earlier);
    }
    patched_[host] = {};
  }

  void OnMaintenanceReboot(const std::string& host) override {
    const std::vector<std::string> guests = truth_.GuestsOn(host);
    // A restored cluster cannot know of a command that is still running.
    if (guests.empty() || truth_.now - restored_at_ < kReactionSeconds) return;
    Report(5, kUnknownCause, "the reboot of ", host, " killed ", absl::StrJoin(guests, ", "));
  }

  void OnRestore() override { restored_at_ = truth_.now; }

  void OnSecond() override {
    FollowRollout();
    for (auto& [host, step] : patched_) {
      step.was_drained |= truth_.intent.drains.contains(host);
      harmed_.Update(host, !FindVisibleHarm(host).empty());
    }
    if (!truth_.rollout) return former_guests_.clear();
    if (std::exchange(operation_, truth_.rollout->operation) != truth_.rollout->operation)
      former_guests_.clear();
    for (const std::string& host : truth_.rollout->hosts) {
      if (!patched_.contains(host) && !view_.IsCordoned(host)) {
        former_guests_[host] = truth_.GuestsOn(host);
        for (const std::string& vm : former_guests_[host])
          used_cpu_feature_[host][vm] = uses_cpu_feature_[vm];
      }
      std::erase_if(former_guests_[host],
                    [&](const std::string& vm) { return !truth_.ShouldRun(vm); });
    }
  }

 private:
  struct Step {
    int refusals = 0;          // starts and migrations that have failed since the patch
    bool was_drained = false;  // by the operator, who then decides on its return
  };

  // An operator who resumes a rollout accepts what it has done so far.
  void FollowRollout() {
    if (!truth_.rollout || truth_.rollout->confirmed_at == confirmed_at_) return;
    confirmed_at_ = truth_.rollout->confirmed_at;
    patched_.clear();
    harmed_ = {};
  }

  void CheckQuorum(const std::string& host) {
    for (const auto& [name, other] : truth_.hosts) {
      if (name == host || other.replica.empty()) continue;
      if (truth_.RunsReplica(name) && other.reboot_at <= truth_.now) continue;
      Report(5, kUnknownCause, host, " is handed over while the replica on ", name,
             " is down or about to reboot");
    }
  }

  // Returns what is broken. Empty if the cluster has no evidence that
  // the host cannot take VMs like those that it had.
  absl::string_view FindVisibleHarm(const std::string& host) {
    if (!truth_.IsOn(host) && view_.Node(host).silent() && !view_.IsCordoned(host) &&
        !patched_.at(host).was_drained)
      return "kernel";
    const std::vector<std::string>& guests = former_guests_[host];
    if (truth_.hosts.at(host).heard_seconds == 0 || guests.empty()) return "";
    if (truth_.HasDamage(host, Damage::kHypervisor) && patched_.at(host).refusals > 1)
      return "hypervisor";
    if (truth_.HasDamage(host, Damage::kTemplates)) return "templates";
    if (truth_.HasDamage(host, Damage::kCpuFeature) &&
        std::ranges::any_of(guests,
                            [&](const std::string& vm) { return used_cpu_feature_[host][vm]; }))
      return "CPU features";
    return "";
  }

  uint64_t operation_ = 0;  // a rollout can start in the second in which the last one ends
  int confirmed_at_ = 0;
  int restored_at_ = 0;
  NameMap<std::vector<std::string>> former_guests_;  // by host, before its turn
  NameMap<Step> patched_;
  // Whether a guest has booted with the feature that a bad patch removes: by VM, and as of its time
  // on each host.
  NameMap<bool> uses_cpu_feature_;
  NameMap<NameMap<bool>> used_cpu_feature_;
  Durations harmed_;
};

}  // namespace

std::unique_ptr<Check> MakeMaintenanceCheck(const Check::Context& context) {
  return std::make_unique<MaintenanceCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
