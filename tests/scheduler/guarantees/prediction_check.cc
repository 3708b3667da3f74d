// Guarantee 7: what a dry run or `cluster capacity` has promised happens, unless something changes.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>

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
    if (IsPreemptedByOtherRequest(guest.vm)) {
      if (promise.kind == Promise::Kind::kPlacement) return;
      // The victim uses up its budget and changes the targets of a rollout's later drains.
      if (promise.kind == Promise::Kind::kRollout) return open_.reset();
    }
    const bool lists_stops =
        promise.kind == Promise::Kind::kDrain || promise.kind == Promise::Kind::kPlacement;
    if (lists_stops && promise.hosts.contains(guest.host) && !promise.stops.contains(guest.vm))
      Break(guest.vm + " was stopped, which the dry run did not list");
  }

  void OnSecond() override {
    if (!IsOpen()) return;
    if (open_->promise.kind == Promise::Kind::kFailover) return CheckFailover();
    if (open_->promise.kind == Promise::Kind::kPlacement) return CheckPlacement();
    const Promise& promise = open_->promise;
    const stored::Operation& operation = view_.Operation(promise.operation);
    if (operation.state() == stored::Operation::SUCCEEDED) return CheckResult();
    open_->blocked_seconds = operation.blocked() ? open_->blocked_seconds + 1 : 0;
    if (IsFinished(operation) || open_->blocked_seconds > kBlockedSeconds ||
        age() > kDrainSecondsPerHost * std::ssize(promise.hosts))
      Break(absl::StrCat("operation ", promise.operation, " does not succeed as its dry run did: ",
                         operation.blocked_vm(), ": ", operation.reason()));
  }

 private:
  struct Open {
    Promise promise{};
    int changes = 0;
    int made_at = 0;
    int blocked_seconds = 0;
    NameMap<std::string> nodes{};  // by VM, when the promise was made
  };

  bool IsOpen() const { return open_.has_value() && open_->changes == truth_.changes; }
  int age() const { return truth_.now - open_->made_at; }

  // Room that the predicted command frees can let a queued VM preempt.
  bool IsPreemptedByOtherRequest(const std::string& vm) const {
    const uint64_t preemptor = view_.Status(vm).operation;
    return preemptor != 0 && std::ranges::any_of(open_->nodes, [&](const auto& other) {
             return other.first != open_->promise.vm && other.second.empty() &&
                    view_.Status(other.first).operation == preemptor;
           });
  }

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
    if (age() > 2 * kReactionSeconds) Break(vm + " does not start, although its dry run placed it");
  }

  void CheckFailover() {
    const std::set<std::string>& hosts = open_->promise.hosts;
    const auto is_back = [&](const std::string& host) {
      return truth_.IsOn(host) || truth_.hosts.at(host).heard_seconds > 0;
    };
    if (std::ranges::any_of(hosts, is_back)) return open_.reset();
    for (const auto& [vm, node] : open_->nodes) {
      if (!hosts.contains(node) || !truth_.ShouldRun(vm) ||
          truth_.guests.at(vm).state != GuestTruth::State::kLostWithHost)
        continue;
      if (age() <= kFailoverSeconds) return;
      // The check promises room. Guarantee 6 covers a fence that is deferred.
      if (!view_.Node(node).fenced()) return open_.reset();
      return Break("the loss of " + node + " was called absorbed, but " + vm + " is down");
    }
    Keep("failovers as predicted");
  }

  void Keep(const std::string& counter) {
    ++history_.coverage[counter];
    open_.reset();
  }

  void Break(const std::string& message) {
    Report(7, kUnknownCause, message);
    open_.reset();
  }

  std::optional<Open> open_;
};

}  // namespace

std::unique_ptr<Check> MakePredictionCheck(const Check::Context& context) {
  return std::make_unique<PredictionCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
