#include "tests/scheduler/lifecycle/memory_simulation.h"

#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/operations/failover.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Each VM uses a fixed part of its memory, so only a placement can exhaust a host.
class MemorySimulation {
 public:
  explicit MemorySimulation(uint64_t seed) : random_(seed) {}

  uint64_t Run() {
    SetUp();
    if (!AbsorbsLoss()) return 0;
    const auto lost = hosts_[kDeadHost].running;
    hosts_[kDeadHost].PowerOff();
    Wait(kIntervalSeconds + 3);
    Log(kDeadHost, " is silent");
    for (int left = Between(1, 6); left > 0; --left) {
      RequestAnything();
      Wait(random_.Below(2) == 0 ? 0 : Between(1, 2 * kIntervalSeconds));
    }
    const NodeId dead = cluster_.state().ledger().fleet().Find(kDeadHost);
    cluster_.Do(calls::Fence(kDeadHost, cluster_.table().node(dead).incarnation()));
    Wait(4 * kIntervalSeconds);
    for (const auto& [id, vm] : lost)
      CHECK_EQ(hosts_.HostsOf(vm).size(), 1U) << vm << " is not recovered:\n" << timeline_;
    return lost.size();
  }

 private:
  static constexpr char kDeadHost[] = "h0";
  static constexpr uint32_t kPhysicalGib = 16;
  static constexpr int kIntervalSeconds = 10;  // of the samples, and the length of a lease

  uint32_t Between(uint32_t low, uint32_t high) { return low + random_.Below(high - low + 1); }

  template <class... Parts>
  void Log(const Parts&... event) {
    absl::StrAppend(&timeline_, now_, " s: ", event..., "\n");
  }

  void SetUp() {
    const uint32_t count = Between(2, 4);
    for (uint32_t i = 0; i < count; ++i) {
      const std::string host = absl::StrCat("h", i);
      cluster_.Do(
          calls::AddNode({.name = host,
                          .capacity = {.vcpu_milli = 64000, .memory_mib = kPhysicalGib * 1024},
                          .overcommit = {.memory = 1500}}));
      hosts_[host] = {};
      Wait(2);
      // The VMs that come last must fit even if they use all of their memory.
      for (int left = i == 0 ? Between(1, 2) : Between(1, 3); left > 0; --left) {
        const uint32_t gib = Between(2, 10);
        if (UsedGib(host) + gib > kPhysicalGib) continue;
        Submit({.vcpus = gib, .node = host, .preemptible = i != 0 && random_.Below(3) != 0});
        Wait(2);
      }
    }
    cluster_.Do(calls::Configure([](stored::Settings& settings) {
      settings.set_lease_seconds(kIntervalSeconds);
      settings.set_load_interval_seconds(kIntervalSeconds);
      settings.set_load_aware_placement(true);
    }));
    Wait(4 * kIntervalSeconds + Between(0, kIntervalSeconds));
  }

  bool AbsorbsLoss() const {
    Sandbox sandbox(cluster_.planner());
    const auto vms = sandbox.ListResidents(Sandbox::Purpose::kFailover);
    return PlanFailover(sandbox.engine(), vms, "", [] { return false; })
        .value()
        .at(0)
        .is_absorbed();
  }

  std::string NameNewVm(uint32_t gib) {
    std::string vm = absl::StrCat("vm", used_gib_.size());
    used_gib_[vm] = random_.Below(2) == 0 ? 1 : Between(gib / 2, gib);
    hosts_.SetDemand(vm, 100, used_gib_[vm] * 1024);
    Log(vm, " will use ", used_gib_[vm], " of ", gib, " GiB");
    return vm;
  }

  void Request(const Call& call, const std::string& what) {
    Log(what, " ", cluster_.Try(call).message);
  }

  void Submit(const Wish& wish) {
    Request(calls::Submit(NameNewVm(wish.vcpus), wish),
            absl::StrCat("create it", wish.node.empty() ? "" : " on ", wish.node,
                         wish.wait ? ", queued" : "", wish.preempt ? ", preempting" : "",
                         wish.preemptible ? ", preemptible" : ""));
  }

  // All of this work ranks below a recovery.
  void RequestAnything() {
    const auto& [name, host] =
        *std::next(hosts_.all().begin(), Between(1, hosts_.all().size() - 1));
    const uint32_t gib = Between(2, 10);
    const Wish preemptor = {.vcpus = gib, .priority = 1, .wait = true, .preempt = true};
    switch (random_.Below(8)) {
      case 0:
        return Submit({.vcpus = gib, .wait = random_.Below(2) == 0});
      case 1:
        return Submit({.vcpus = gib, .node = name});
      case 2:
        return Request(calls::SubmitGang({NameNewVm(gib), NameNewVm(gib)}, preemptor),
                       "create both as a preempting gang");
      case 3:
        return Request(calls::Reserve(1, {.vcpus = gib, .tenant = "other", .wait_seconds = 3600}),
                       absl::StrCat("reserve ", gib, " GiB"));
      case 4:
        // Without any measured VM, only the bookings would limit memory.
        if (host.running.size() < 2) return;
        return Request(calls::Delete(host.running.rbegin()->second),
                       "delete " + host.running.rbegin()->second);
      default:
        return Submit(preemptor);
    }
  }

  uint32_t UsedGib(const std::string& host) {
    uint32_t gib = 0;
    for (const auto& [id, vm] : hosts_[host].running) gib += used_gib_.at(vm);
    return gib;
  }

  void Wait(int seconds) {
    for (; seconds > 0; --seconds, ++now_) {
      cluster_.Wait(1);
      for (const auto& [name, host] : hosts_.all()) {
        std::string guests;
        for (const auto& [id, vm] : host.running) absl::StrAppend(&guests, " ", vm);
        if (std::exchange(guests_[name], guests) != guests) Log(name, " runs:", guests);
        CHECK_LE(UsedGib(name), kPhysicalGib) << name << " is out of memory:\n" << timeline_;
      }
    }
  }

  memory::SplitMix random_;
  SimulatedHosts hosts_;
  TestCluster cluster_{hosts_};
  std::map<std::string, uint32_t> used_gib_;   // by VM
  std::map<std::string, std::string> guests_;  // by host, as last logged
  int now_ = 0;
  std::string timeline_;
};

}  // namespace

uint64_t SimulateMemoryOvercommit(uint64_t seed) { return MemorySimulation(seed).Run(); }

}  // namespace blixard::scheduler::lifecycle
