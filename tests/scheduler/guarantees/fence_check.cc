// Guarantees 4 and 5: an automatic fence is due, and does not cost the quorum.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

class FenceCheck final : public Check {
 public:
  using Check::Check;

  void OnFenceCommand(const std::string& name) override {
    const HostTruth& host = truth_.hosts.at(name);
    ++history_.coverage["fence commands"];
    if (host.silent_seconds < 2 * kLeaseSeconds) {
      Report(4, kUnknownCause, name, " is fenced after only ", host.silent_seconds,
             " s in which a leader could have heard it");
    }
    if (HasMassFailure()) Report(4, kUnknownCause, name, " is fenced during a mass failure");
    if (truth_.intent.pauses_fencing) Report(4, kUnknownCause, name, " is fenced during a pause");
    if (truth_.IsInRollout(name) && truth_.now < host.command_ends_at &&
        handed_over_by_[name] == truth_.rollout->operation)
      Report(4, kUnknownCause, name, " is fenced while its maintenance command runs");
    const auto drain = truth_.intent.drains.find(name);
    if (drain != truth_.intent.drains.end() && drain->second.has_succeeded &&
        view_.IsCordoned(name)) {
      Report(4, kUnknownCause, name, " is fenced, although its drain has succeeded");
    }
    // A leader needs an election timeout to miss a follower.
    if (truth_.RunsReplica(name) && truth_.CountLostReplicas() > 0 && degraded_seconds_ > 2)
      Report(5, kUnknownCause, name, " is fenced, and has one of the last two replicas");
  }

  void OnMaintenanceCommand(const std::string& host) override {
    handed_over_by_[host] = truth_.rollout->operation;
  }

  void OnSecond() override {
    for (const auto& [name, host] : truth_.hosts) CheckMarks(name, host);
    degraded_seconds_ = truth_.CountLostReplicas() > 0 ? degraded_seconds_ + 1 : 0;
  }

 private:
  // Silence permits restarts without a fence, so it needs the same evidence.
  void CheckMarks(const std::string& name, const HostTruth& host) {
    const stored::NodeRecord& node = view_.Node(name);
    if (node.unheard()) ++history_.coverage["seconds with an unheard node"];
    if (!std::exchange(was_silent_[name], node.silent()) && node.silent() &&
        host.silent_seconds < kLeaseSeconds)
      Report(4, kUnknownCause, name, " is silent after only ", host.silent_seconds,
             " s in which a leader could have heard it");
    int& alive = alive_seconds_[name];
    alive = node.silent() && !node.fenced() && host.silent_seconds == 0 &&
                    truth_.leader_seconds > 0 && truth_.deaf_at != truth_.now
                ? alive + 1
                : 0;
    if (alive == kLeaseSeconds / 4)
      Report(4, kUnknownCause, name, " stays silent, although its agent reaches a replica");
    if (node.incarnation() != 0 && truth_.IsOverdue(name) && view_.IsSchedulable(name))
      Report(6, kUnknownCause, name, " is ready after ", host.unheard_seconds,
             " s without a heartbeat");
  }

  // By the default limit of 40 %. It leaves out cordoned hosts, which may be off on purpose.
  bool HasMassFailure() const {
    int failed = 0;
    for (const auto& [name, host] : truth_.hosts)
      failed += truth_.IsOverdue(name) && !view_.IsCordoned(name);
    return failed > 1 && 100 * failed > 40 * std::ssize(truth_.hosts);
  }

  NameMap<uint64_t> handed_over_by_;
  NameMap<bool> was_silent_;
  NameMap<int> alive_seconds_;  // while marked as silent
  int degraded_seconds_ = 0;
};

}  // namespace

std::unique_ptr<Check> MakeFenceCheck(const Check::Context& context) {
  return std::make_unique<FenceCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
