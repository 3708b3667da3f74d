// Guarantee 7: what a dry run or `cluster capacity` has promised happens, unless something changes.
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

// A rollout can count as blocked while a host reboots and its guests boot.
constexpr int kBlockedSeconds = 100;
constexpr int kFailoverSeconds = 2 * kLeaseSeconds + 3 * kReactionSeconds;
constexpr int kDrainSecondsPerHost = 180;

class PredictionCheck final : public Check {
 public:
  using Check::Check;

  void OnPromise(const Promise& promise) override {
    open_ = {.promise = promise, .changes = truth_.changes, .made_at = truth_.now};
    for (const auto& [vm, should_run] : truth_.intent.should_run)
      open_->nodes[vm] = view_.NodeOf(vm);
    open_->had_reservation = std::ranges::any_of(
        promise.hosts, [&](const std::string& host) { return had_reservation_[host]; });
  }

  // On healthy hosts, only a missing disk makes this fail. That is reported under guarantee 3.
  void OnArrival(const GuestOnHost& guest, bool succeeds) override {
    if (!succeeds &&
        truth_.hosts.at(guest.host).templates.contains(truth_.specs.at(guest.vm).template_name))
      open_.reset();
  }

  // The stops of a rollout are checked under guarantee 5, also on a cluster that changes.
  void OnStop(const GuestOnHost& guest) override {
    if (!IsOpen()) return;
    const Promise& promise = open_->promise;
    const bool lists_stops =
        promise.kind == Promise::Kind::kDrain || promise.kind == Promise::Kind::kPlacement;
    if (lists_stops && promise.hosts.contains(guest.host) && !promise.stops.contains(guest.vm))
      Break(guest.vm, guest.vm + " was stopped, which the dry run did not list");
  }

  void OnSecond() override {
    for (const auto& [name, host] : truth_.hosts)
      had_reservation_[name] = view_.HasReservation(name);
    if (!IsOpen()) return;
    if (open_->promise.kind == Promise::Kind::kFailover) return CheckFailover();
    if (open_->promise.kind == Promise::Kind::kPlacement) return CheckPlacement();
    const Promise& promise = open_->promise;
    const stored::Operation& operation = view_.Operation(promise.operation);
    if (operation.state() == stored::Operation::SUCCEEDED) return CheckResult();
    open_->blocked_seconds = operation.blocked() ? open_->blocked_seconds + 1 : 0;
    if (IsFinished(operation) || open_->blocked_seconds > kBlockedSeconds ||
        age() > kDrainSecondsPerHost * std::ssize(promise.hosts))
      Break(operation.blocked_vm(),
            absl::StrCat("operation ", promise.operation, " does not succeed as its dry run did: ",
                         operation.blocked_vm(), ": ", operation.reason()));
  }

 private:
  struct Open {
    Promise promise{};
    int changes = 0;
    int made_at = 0;
    int blocked_seconds = 0;
    bool had_reservation = false;                // on one of the promise's hosts
    std::map<std::string, std::string> nodes{};  // by VM, when the promise was made
  };

  bool IsOpen() const { return open_.has_value() && open_->changes == truth_.changes; }
  int age() const { return truth_.now - open_->made_at; }

  void CheckResult() {
    const bool is_drain = open_->promise.kind == Promise::Kind::kDrain;
    for (const std::string& host : open_->promise.hosts) {
      if (is_drain ? truth_.GuestsOn(host).empty()
                   : truth_.hosts.at(host).reboot_at > open_->made_at)
        continue;
      Report(7, kUnknownCause, "the operation has succeeded, but ", host,
             is_drain ? " has guests" : " was not patched");
    }
    Keep(is_drain ? "drains as predicted" : "rollouts as predicted");
  }

  void CheckPlacement() {
    const std::string& vm = open_->promise.vm;
    if (truth_.IsRunning(vm)) return Keep("placements as predicted");
    if (age() > 2 * kReactionSeconds)
      Break(vm, vm + " does not start, although its dry run placed it");
  }

  void CheckFailover() {
    const std::set<std::string>& hosts = open_->promise.hosts;
    if (truth_.IsOn(*hosts.begin())) return open_.reset();
    for (const auto& [vm, node] : open_->nodes) {
      if (!hosts.contains(node) || !truth_.ShouldRun(vm) ||
          truth_.guests.at(vm).state != GuestTruth::State::kLostWithHost)
        continue;
      if (age() <= kFailoverSeconds) return;
      // The check promises room. Guarantee 6 covers a fence that is deferred.
      if (!view_.Node(node).fenced()) return open_.reset();
      return Break(vm, "the loss of " + node + " was called absorbed, but " + vm + " is down");
    }
    Keep("failovers as predicted");
  }

  void Keep(const std::string& counter) {
    ++history_.coverage[counter];
    open_.reset();
  }

  // `vm` is the one that did not get its place, if any.
  void Break(const std::string& vm, const std::string& message) {
    Report(7, Diagnose(vm), message);
    open_.reset();
  }

  absl::string_view Diagnose(const std::string& vm) const {
    const Promise& promise = open_->promise;
    const stored::Operation& operation = view_.Operation(promise.operation);
    if (absl::StrContains(operation.reason(), "still in maintenance"))
      return "dry-run-ignores-replica-in-maintenance";
    if (absl::StrContains(operation.reason(), "nothing was changed") &&
        promise.hosts.size() < truth_.hosts.size())
      return "dry-run-ignores-preferred-targets";
    if (vm.empty()) return kUnknownCause;
    // Who has arrived on the hosts that the VM could have used.
    bool has_admitted = false;
    bool has_moved = false;
    bool has_moved_from_other_host = false;
    for (const auto& [other, before] : open_->nodes) {
      const std::string node = view_.NodeOf(other);
      if (node.empty() || node == before || !truth_.IsCompatible(vm, node)) continue;
      (before.empty() ? has_admitted : has_moved) = true;
      has_moved_from_other_host |= !before.empty() && before != view_.NodeOf(vm);
    }
    if (promise.kind == Promise::Kind::kFailover) {
      if (has_admitted) return "queue-takes-room-of-failover";
      if (has_moved_from_other_host) return "domain-recovers-host-by-host";
    } else if (promise.kind == Promise::Kind::kRollout &&
               absl::StrContains(operation.reason(), "no other node fits")) {
      if (has_admitted) return "queue-takes-room-of-rollout";
      if (has_moved && operation.done() > 0) return "dry-run-ignores-earlier-drains";
      if (has_moved_from_other_host) return "dry-run-ignores-parallel-drains";
    } else if (promise.kind == Promise::Kind::kRollout && truth_.rollout &&
               truth_.rollout->request.parallel > 1 &&
               absl::StrContains(operation.reason(), "disruption budget")) {
      return "dry-run-ignores-parallel-drains";
    }
    return open_->had_reservation ? "reservation-moves-before-vms" : kUnknownCause;
  }

  std::optional<Open> open_;
  std::map<std::string, bool> had_reservation_;  // by host, before this second's requests
};

}  // namespace

std::unique_ptr<Check> MakePredictionCheck(const Check::Context& context) {
  return std::make_unique<PredictionCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
