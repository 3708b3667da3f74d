// Guarantee 5: an agent stops a guest only with permission, and within its disruption budget.
#include <algorithm>
#include <memory>
#include <set>
#include <string>

#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

class StopCheck final : public Check {
 public:
  using Check::Check;

  void OnStop(const GuestOnHost& guest) override {
    const std::string& vm = guest.vm;
    Renew(vm);
    const Permits& permits = permits_[vm];
    if (permits.by_owner > 0) return;
    ++history_.coverage["guests stopped by automation"];
    if (permits.by_policy == 0) {
      Report(5, kUnknownCause, vm, " was stopped on ", guest.host, " without permission");
    }
    // A guest that was paused when the stop was ordered did not count as available.
    const bool was_paused =
        truth_.now < truth_.hosts.at(guest.host).storage_lost_until + kReactionSeconds;
    if (truth_.specs.at(vm).group == kBudgetedGroup && truth_.IsServing(vm) && !was_paused)
      CheckBudget(vm);
  }

  // Agents may still carry out an order of the discarded history, or of the backup's time.
  void OnRestore() override {
    for (const auto& [vm, spec] : truth_.specs) permits_[vm].by_owner = kReactionSeconds;
    disrupted_.clear();
  }

  void OnEntry() override {
    for (const auto& [vm, should_run] : truth_.intent.should_run) Renew(vm);
  }

  // An order can wait for an agent, or for the other end of a migration, for any time. So a permit
  // expires only while all agents are heard.
  void OnSecond() override {
    std::erase_if(disrupted_, [&](const std::string& vm) {
      return truth_.IsServing(vm) || !truth_.ShouldRun(vm);
    });
    if (std::ranges::any_of(truth_.hosts,
                            [](const auto& host) { return host.second.heard_seconds == 0; }))
      return;
    for (auto& [vm, permits] : permits_) {
      if (permits.by_owner == 1 || permits.by_policy == 1) Renew(vm);
      for (int* left : {&permits.by_owner, &permits.by_policy}) *left = std::max(*left - 1, 0);
    }
  }

 private:
  // The seconds for which each reason still explains a stop.
  struct Permits {
    int by_owner = 0;
    int by_policy = 0;
  };

  void Renew(const std::string& vm) {
    Permits& permits = permits_[vm];
    if (!truth_.ShouldRun(vm)) permits.by_owner = kReactionSeconds;
    if (MayBePreempted(vm) || MayFollowItsGroup(vm)) permits.by_policy = kReactionSeconds;
    const bool accepts_stops = truth_.specs.at(vm).eviction != stored::EVICTION_MIGRATE;
    const std::string& host = truth_.IsRunning(vm) ? truth_.guests.at(vm).host : view_.NodeOf(vm);
    const auto drain = truth_.intent.drains.find(host);
    if (drain != truth_.intent.drains.end() && (accepts_stops || drain->second.has_fallback))
      permits.by_policy = kReactionSeconds;
    if (!truth_.IsInRollout(host)) return;
    if (accepts_stops || truth_.rollout->agreed_stops.contains(vm))
      permits.by_policy = kReactionSeconds;
  }

  // A recovery can split an affinity group. A drain of one member then moves the others too, each
  // by its own eviction strategy.
  bool MayFollowItsGroup(const std::string& vm) const {
    const Wish& spec = truth_.specs.at(vm);
    if (spec.eviction != stored::EVICTION_RESTART || !spec.group.starts_with(kTiedGroups))
      return false;
    return std::ranges::any_of(truth_.intent.should_run, [&](const auto& other) {
      return truth_.specs.at(other.first).group == spec.group &&
             truth_.IsUnderMaintenance(view_.NodeOf(other.first));
    });
  }

  bool MayBePreempted(const std::string& vm) const {
    const Wish& victim = truth_.specs.at(vm);
    if (!victim.preemptible || victim.pinned || victim.local_disks) return false;
    return std::ranges::any_of(truth_.intent.should_run, [&](const auto& other) {
      const auto& [name, should_run] = other;
      const Wish& spec = truth_.specs.at(name);
      if (spec.priority <= victim.priority || truth_.IsRunning(name)) return false;
      // Either it asked for that, or its host has failed.
      const std::string& node = view_.NodeOf(name);
      return node.empty() ? spec.preempt : should_run && !truth_.IsSettled(node);
    });
  }

  // Only members that automation has stopped count, because it may not know of other failures yet.
  void CheckBudget(const std::string& vm) {
    for (const std::string& other : disrupted_) {
      const GuestTruth::State state = truth_.guests.at(other).state;
      const bool is_booting =
          truth_.IsRunning(other) && truth_.now < truth_.guests.at(other).booted_at;
      if (other == vm || !truth_.ShouldRun(other) ||
          !(is_booting || state == GuestTruth::State::kStopped))
        continue;
      Report(5, kUnknownCause, vm, " was stopped while ", other,
             " of its group was still unavailable");
    }
    disrupted_.insert(vm);
  }

  NameMap<Permits> permits_;
  std::set<std::string> disrupted_;  // members that have not served since automation stopped them
};

}  // namespace

std::unique_ptr<Check> MakeStopCheck(const Check::Context& context) {
  return std::make_unique<StopCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
