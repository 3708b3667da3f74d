#include "tests/scheduler/lifecycle/rollout_simulation.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "memory_optimization/split_mix.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::scheduler::lifecycle {
namespace {

class RolloutSimulation {
 public:
  explicit RolloutSimulation(uint64_t seed) : random_(seed) {}

  uint64_t Run() {
    SetUp();
    must_recover_ = RecoversWithoutRollout();
    // It makes every forecast short of room.
    if (OneIn(2)) cluster_.Do(calls::Submit(kHugeVm, {.vcpus = 30, .node = kDeadHost}));
    StartPausedRollout();
    if (cluster_.table().FindMaintenance() == 0) return 0;
    cluster_.Observe([this] { CountDrains(); });
    hosts_[kDeadHost].PowerOff();
    while (cluster_.table().index().silent.empty()) Wait(1);
    for (uint32_t left = Between(1, 5); left > 0; --left) {
      PlayOperator();
      Wait(Between(1, 2 * kIntervalSeconds));
    }
    Log("fence");
    cluster_.Try(calls::Delete(kHugeVm));
    Fence(cluster_);
    Wait((overcommits_ ? 5 : 1) * kIntervalSeconds);
    CHECK(!must_recover_ || HasRecovered(cluster_)) << "a VM is not recovered:\n" << timeline_;
    return drains_.size();
  }

 private:
  using Event = calls::Body::MaintenanceEvent;
  static constexpr char kDeadHost[] = "h0";
  static constexpr char kHugeVm[] = "huge";
  static constexpr int kIntervalSeconds = 10;  // of the samples, and the length of a lease
  static constexpr size_t kMaxDrains = 20;

  uint32_t Between(uint32_t low, uint32_t high) { return low + random_.Below(high - low + 1); }
  bool OneIn(uint32_t count) { return random_.Below(count) == 0; }

  template <class... Parts>
  void Log(const Parts&... event) {
    absl::StrAppend(&timeline_, now_, " s: ", event..., "\n");
  }

  void SetUp() {
    cluster_.Do(calls::Configure(
        [](stored::Settings& settings) { settings.set_lease_seconds(kIntervalSeconds); }));
    cluster_.Do(calls::AddGroup("apart", {.kind = GroupRuleKind::kApart}));
    for (uint32_t i = 0, count = Between(4, 5); i < count; ++i) AddHost(absl::StrCat("h", i));
    hosts_.SetTransferSeconds(Between(0, 1));
    cluster_.Do(calls::Configure([&](stored::Settings& settings) {
      settings.set_load_interval_seconds(kIntervalSeconds);
      settings.set_load_aware_placement(overcommits_);
      settings.set_host_settle_seconds(1);
      settings.set_guest_boot_seconds(1);
    }));
    Wait(overcommits_ ? 4 * kIntervalSeconds : 3);
  }

  void AddHost(const std::string& host) {
    const bool is_dead = host == kDeadHost;
    uint32_t unused_gib = is_dead ? 20 : Between(8, 18);
    NodeSpec node = {.name = host, .capacity = Size(is_dead ? 128 : unused_gib)};
    if (overcommits_) {
      node.capacity.vcpu_milli = 128000;
      node.overcommit.memory = 1500;
    }
    if (!is_dead) node.labels = {{"maintain", "yes"}};
    Log(host, " has ", unused_gib, " GiB", overcommits_ ? ", overcommitted" : "");
    cluster_.Do(calls::AddNode(node));
    hosts_[host] = {};
    hosts_.Install(host, "t");
    cluster_.Wait(3);
    for (uint32_t left = is_dead ? Between(2, 6) : Between(0, 3); left > 0; --left) {
      const Wish wish = {.vcpus = Between(1, 7),
                         .node = host,
                         .group = OneIn(3) ? "apart" : "",
                         .priority = OneIn(3),
                         .template_name = "t",
                         .eviction = ChooseEviction()};
      const uint32_t used_gib = overcommits_ ? Between(1, wish.vcpus) : wish.vcpus;
      const std::string vm = absl::StrCat(host, "-", left);
      if (used_gib > unused_gib || cluster_.Try(calls::Submit(vm, wish)).code != OutcomeCode::kOk)
        continue;
      unused_gib -= used_gib;
      if (overcommits_) hosts_.SetDemand(vm, 100, used_gib * 1024);
      Log(vm, " uses ", used_gib, " of ", wish.vcpus, " GiB, priority ", wish.priority, ", ",
          stored::Eviction_Name(wish.eviction), " ", wish.group);
    }
  }

  stored::Eviction ChooseEviction() {
    if (!OneIn(3)) return stored::EVICTION_MIGRATE;
    return OneIn(2) ? stored::EVICTION_STOP : stored::EVICTION_RESTART;
  }

  static void Fence(TestCluster& cluster) {
    const NodeId dead = cluster.state().ledger().fleet().Find(kDeadHost);
    cluster.Do(calls::Fence(kDeadHost, cluster.table().node(dead).incarnation()));
  }

  static bool HasRecovered(const TestCluster& cluster) {
    const Fleet& fleet = cluster.state().ledger().fleet();
    return fleet.view(fleet.Find(kDeadHost)).vm_count == 0;
  }

  // The VMs must all fit at once, and without their own samples.
  bool RecoversWithoutRollout() const {
    SimulatedHosts hosts = hosts_;
    TestCluster copy(hosts, cluster_.Snapshot());
    hosts[kDeadHost].PowerOff();
    copy.Wait(overcommits_ ? 4 * kIntervalSeconds : 1);
    Fence(copy);
    return HasRecovered(copy);
  }

  void StartPausedRollout() {
    const calls::Rollout rollout = {.selector = {{.key = "maintain", .op = LabelOperator::kExists}},
                                    .parallel = Between(1, 3),
                                    .runs_command = false,
                                    .fallback = ChooseEviction()};
    Log("maintain ", rollout.parallel, " at once, ", stored::Eviction_Name(rollout.fallback));
    rollout_ = cluster_.Do(calls::Maintain(rollout));
    cluster_.Do(calls::Steer(Event::PAUSE));
    Wait(2);
  }

  // The hosts that are handed over last never return.
  void PlayOperator() {
    if (OneIn(6)) {
      Log("election");
      cluster_.Elect();
      Wait(1);
    }
    cluster_.Try(calls::Steer(Event::RESUME));
    for (const auto& [name, host] : hosts_.all()) cluster_.Try(calls::Steer(Event::CONFIRM, name));
  }

  void CountDrains() {
    cluster_.table().records().Scan(RecordKind::kOperation, 0, [&](const stored::Record& record) {
      if (record.operation().rollout() != 0 && drains_.insert(record.id()).second)
        Log("drain ", record.operation().subject());
      CHECK_LE(drains_.size(), kMaxDrains) << "the rollout keeps starting over:\n" << timeline_;
      return true;
    });
  }

  void LogChange(const std::string& subject, const std::string& text) {
    if (std::exchange(logged_[subject], text) != text) Log(subject, ":", text);
  }

  void Wait(uint32_t seconds) {
    for (; seconds > 0; --seconds, ++now_) {
      cluster_.Wait(1);
      for (const auto& [name, host] : hosts_.all()) {
        const Fleet& fleet = cluster_.state().ledger().fleet();
        std::string text = fleet.is_cordoned(fleet.Find(name)) ? " (cordoned)" : "";
        for (const auto& [id, vm] : host.running) absl::StrAppend(&text, " ", vm);
        LogChange(name, text);
      }
      LogChange("rollout", " " + cluster_.table().operation(rollout_).reason());
    }
  }

  memory::SplitMix random_;
  const bool overcommits_ = OneIn(3);
  SimulatedHosts hosts_;
  TestCluster cluster_{hosts_};
  bool must_recover_ = false;
  uint64_t rollout_ = 0;
  std::set<uint64_t> drains_;
  std::map<std::string, std::string> logged_;  // by subject
  int now_ = 0;
  std::string timeline_;
};

}  // namespace

uint64_t SimulateRolloutWithDeadHost(uint64_t seed) { return RolloutSimulation(seed).Run(); }

}  // namespace blixard::scheduler::lifecycle
