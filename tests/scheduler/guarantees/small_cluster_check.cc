// Guarantees 5 and 6 where room is scarce: a drain stops no guest for the sake of a stopped VM, and
// a node without an agent gets only the VMs that fit no other.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "tests/scheduler/guarantees/check.h"

namespace blixard::scheduler::lifecycle::guarantees {
namespace {

class SmallClusterCheck final : public Check {
 public:
  using Check::Check;

  void OnEntry() override {
    if (std::exchange(changes_, truth_.changes) != truth_.changes) taken_.clear();
    for (const auto& [vm, should_run] : truth_.intent.should_run) {
      const std::string& node = view_.NodeOf(vm);
      const std::string previous = std::exchange(nodes_[vm], node);
      if (!should_run && !previous.empty() && !node.empty() && node != previous &&
          view_.IsCordoned(previous) && AreAllSettled()) {
        if (!FollowsRunningMember(vm, node)) taken_[previous][node] += truth_.specs.at(vm).vcpus;
        ++history_.coverage["stopped VMs drained"];
      }
    }
    for (const auto& [name, host] : truth_.hosts) {
      free_vcpus_[name] = view_.IsSchedulable(name) ? view_.FreeVcpus(name) : 0;
    }
  }

  // Only a drain that has not been disturbed could foresee what its running VMs need.
  void OnStop(const GuestOnHost& guest) override {
    const std::string& vm = guest.vm;
    if (changes_ != truth_.changes || !truth_.ShouldRun(vm) || !AreAllSettled() ||
        !view_.Status(vm).is_parked || !view_.Status(vm).target.empty() ||
        truth_.specs.at(vm).eviction != stored::EVICTION_MIGRATE)
      return;
    for (const auto& [host, vcpus] : taken_[guest.host]) {
      const uint32_t needed = truth_.specs.at(vm).vcpus;
      if (Accepts(host, vm) && truth_.hosts.at(host).cpu == truth_.hosts.at(guest.host).cpu &&
          view_.FreeVcpus(host) < needed && view_.FreeVcpus(host) + vcpus >= needed)
        Report(5, kUnknownCause, vm, " was stopped, because stopped VMs took its room on ", host);
    }
  }

  void OnLastResort(const std::string& vm) override {
    ++history_.coverage["VMs on the node without an agent"];
    if (view_.Status(vm).observed == stored::VM_MIGRATING && AreAllSettled())
      Report(5, kUnknownCause, vm, " migrates live to the node without an agent");
    const std::string& source = nodes_[vm];
    const auto may_hold_room = [&](const auto& host) {
      return host.first != source &&
             (!truth_.IsSettled(host.first) || truth_.IsUnderMaintenance(host.first));
    };
    if (!truth_.ShouldRun(vm) || std::ranges::any_of(truth_.hosts, may_hold_room)) return;
    for (const auto& [name, host] : truth_.hosts) {
      if (name != source && Accepts(name, vm) && (source.empty() || host.storage == "san1") &&
          std::min(free_vcpus_[name], view_.FreeVcpus(name)) >=
              truth_.specs.at(vm).vcpus + CountVcpusOn(source))
        Report(6, kUnknownCause, vm, " goes to the node without an agent, although it fits ", name);
    }
  }

 private:
  bool AreAllSettled() const {
    return std::ranges::all_of(truth_.hosts,
                               [&](const auto& host) { return truth_.IsSettled(host.first); });
  }

  // Required affinity takes a stopped VM along, so its room is part of the running member's.
  bool FollowsRunningMember(const std::string& vm, const std::string& node) const {
    const std::string& group = truth_.specs.at(vm).group;
    if (!group.starts_with(kTiedGroups)) return false;
    return std::ranges::any_of(truth_.intent.should_run, [&](const auto& entry) {
      const auto& [member, should_run] = entry;
      return should_run && truth_.specs.at(member).group == group &&
             (view_.NodeOf(member) == node || view_.Status(member).target == node);
    });
  }

  // Apart from its capacity.
  bool Accepts(const std::string& host, const std::string& vm) const {
    const Wish& spec = truth_.specs.at(vm);
    return !spec.pinned && !spec.local_disks && spec.group.empty() && view_.IsSchedulable(host) &&
           truth_.IsCompatible(vm, host);
  }

  // Room may be held for these.
  uint32_t CountVcpusOn(const std::string& host) const {
    return host.empty() ? 0 : truth_.hosts.at(host).vcpus - view_.FreeVcpus(host);
  }

  int changes_ = 0;
  NameMap<NameMap<uint32_t>> taken_;  // the vCPUs of drained stopped VMs, by source and target
  // As of the previous entry.
  NameMap<std::string> nodes_;
  NameMap<uint32_t> free_vcpus_;
};

}  // namespace

std::unique_ptr<Check> MakeSmallClusterCheck(const Check::Context& context) {
  return std::make_unique<SmallClusterCheck>(context);
}

}  // namespace blixard::scheduler::lifecycle::guarantees
