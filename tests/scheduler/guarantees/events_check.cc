// Guarantee 8: the events say what has happened to guests and hosts, and invent nothing.
#include <memory>
#include <set>
#include <string>

#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

using stored::Event;

class EventsCheck final : public Check {
 public:
  using Check::Check;

  void OnEntry() override {
    for (const stored::Record& record : view_.EventsAfter(last_id_)) {
      const Event& event = record.event();
      if (record.id() != ++last_id_ || event.unix_ms() != int64_t{1000} * truth_.now ||
          !HasHappened(event))
        Report(8, kUnknownCause, "event ", record.id(), " is untrue: ", event.vm(), " ",
               Event::Kind_Name(event.kind()), " on ", event.node(), " by ",
               Event::Cause_Name(event.cause()));
      Follow(event);
      ++history_.coverage["events"];
    }
  }

  // A reader of the events must learn where each guest runs, once its host has had time to report.
  void OnSecond() override {
    for (const auto& [vm, should_run] : truth_.intent.should_run) {
      const GuestTruth& guest = truth_.guests.at(vm);
      const bool differs = running_on_[vm] != (truth_.IsRunning(vm) ? guest.host : "");
      const bool is_untold = differs && !guest.host.empty() && truth_.IsSettled(guest.host) &&
                             view_.NodeOf(vm) == guest.host && view_.Status(vm).target.empty();
      if (untold_.Update(vm, is_untold) == 2 * kReactionSeconds)
        Report(8, kUnknownCause, "no event says that ", vm,
               truth_.IsRunning(vm) ? " runs on " : " is down on ", guest.host);
    }
    for (const auto& [name, host] : truth_.hosts) {
      if (view_.Node(name).fenced() && !fenced_.contains(name))
        Report(8, kUnknownCause, "no event says that ", name, " is fenced");
    }
  }

  void OnArrival(const GuestOnHost& guest, bool succeeds) override {
    untold_.Update(guest.vm, false);
    if (succeeds) hosts_of_[guest.vm].insert(guest.host);
  }
  void OnFenceCommand(const std::string& host) override { fence_target_ = host; }
  void OnMaintenanceCommand(const std::string& host) override {
    OnEntry();
    if (handed_over_.erase(host) == 0)
      Report(8, kUnknownCause, "no event says that ", host, " was handed over");
  }

  void OnRestore() override {
    last_id_ = 0;
    running_on_.clear();
    untold_ = {};
    for (const stored::Record& record : view_.EventsAfter(0)) {
      last_id_ = record.id();
      Follow(record.event());
    }
  }

 private:
  bool HasHappened(const Event& event) {
    switch (event.kind()) {
      case Event::STARTED:
        return hosts_of_[event.vm()].contains(event.node());
      case Event::MOVED:
        return HasCause(event);
      case Event::PREEMPTED:
        return truth_.specs.at(event.vm()).preemptible && event.operation() != 0;
      case Event::FENCE_FAILED:
        return event.node() == fence_target_;
      case Event::FENCED:
        return !truth_.IsOn(event.node()) &&
               (event.cause() == Event::REQUEST || event.node() == fence_target_);
      default:
        return true;
    }
  }

  // Whether a move's cause agrees with what `operation get` says.
  bool HasCause(const Event& move) const {
    if (move.operation() == 0)
      return move.cause() == Event::RESTART_POLICY || move.cause() == Event::RESTORE;
    const stored::Operation& operation = view_.Operation(move.operation());
    switch (move.cause()) {
      case Event::REQUEST:
        return operation.kind() == stored::Operation::MIGRATE;
      case Event::RECOVERY:
        return operation.kind() == stored::Operation::RECOVER;
      case Event::DRAIN:
      case Event::MAINTENANCE:
        return operation.kind() == stored::Operation::DRAIN;
      default:
        return move.cause() == Event::BALANCER && operation.automatic();
    }
  }

  void Follow(const Event& event) {
    std::string& host = running_on_[event.vm()];
    switch (event.kind()) {
      case Event::STARTED:
        host = event.node();
        break;
      case Event::MOVED:
        if (!host.empty()) host = event.target();
        break;
      case Event::STARTING:
      case Event::STOPPED:
      case Event::FAILED:
        host.clear();
        break;
      case Event::FENCED:
        fenced_.insert(event.node());
        break;
      case Event::READY:
        fenced_.erase(event.node());
        break;
      case Event::MAINTENANCE_STARTED:
        handed_over_.insert(event.node());
        break;
      default:
        break;
    }
  }

  // The ground truth.
  NameMap<std::set<std::string>> hosts_of_;  // where each VM has ever run
  std::string fence_target_;                 // of the latest command
  Durations untold_;
  // What the events say.
  uint64_t last_id_ = 0;
  NameMap<std::string> running_on_;
  std::set<std::string> fenced_;
  std::set<std::string> handed_over_;
};

}  // namespace

std::unique_ptr<Check> MakeEventsCheck(const Check::Context& context) {
  return std::make_unique<EventsCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
