#include "tests/scheduler/lifecycle/disk_simulation.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "scheduler/replicated/machine/state_snapshot.h"
#include "scheduler/replicated/store/ownership.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/lifecycle/test_cluster.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Of an empty cluster.
std::string MakeBackupWithoutRecords(uint32_t level) {
  ClusterState state(kSmallMachine.limits, kSmallMachine.cache_bytes);
  state.RaiseTo(level);
  raft::MemorySink sink;
  EXPECT_TRUE(WriteState({.cluster = state.Freeze(),
                          .checkpoints = CheckpointRing(kSmallMachine.checkpoint_interval)},
                         sink)
                  .ok());
  return sink.bytes();
}

class DiskSimulation final : private HostEnvironment {
 public:
  explicit DiskSimulation(uint64_t seed)
      : random_(seed), node_gib_(seed > kLastMutantSeed && seed % 3 == 0 ? 2 : 1000) {
    hosts_.set_environment(*this);
    cluster_.Do(calls::Configure([](stored::Settings& settings) {
      settings.set_lease_seconds(kLease);
      settings.set_restart_backoff_seconds(1);
    }));
    for (const std::string& name : mounted_) {
      cluster_.Do(calls::AddNode(
          {.name = name, .capacity = {16'000, 16'384, node_gib_}, .labels = {{"name", name}}}));
      hosts_.Install(name, "t", /*prepares=*/true);
      hosts_[name].host_id = name;
      hosts_[name].autostarts_guests = false;
    }
    if (has_pool_) DeclarePool();
    if (!has_pool_ && !OneIn(3)) mounted_.clear();
    cluster_.Do(calls::SetDiskQuota("default", quota_gib_));
    Wait(2);
  }

  uint64_t Run() {
    for (int step = 0; step < 50 && !testing::Test::HasFailure(); ++step) {
      if (step == 35 && OneIn(4)) Rehearse();
      if (vms_.empty() || OneIn(5)) Create();
      if (!vms_.empty()) ChangeVm();
      if (OneIn(2)) ChangeHost(AnyHost());
      Wait(OneIn(2) ? 1 : 2 * kLease);
    }
    RestoreAfterReplacing(AnyHost());
    return destroyed_;
  }

  // These need healthy hosts, so they run on a cluster of their own.
  void RunDrills() {
    while (vms_.empty()) Create();
    auto& [id, vm] = *vms_.begin();
    if (OneIn(2)) return RestoreFromBeforeFirstRun(id, vm);
    Wait(kLease);
    OneIn(2) ? MeetNamesake(id, vm) : ChangeHostId(hosts_.HostsOf(vm.name).at(0));
  }

  // Each cluster's new VM would boot the disk of an earlier one with its ID.
  void RestoreRepeatedly() {
    std::vector<std::string> backups = {MakeBackupWithoutRecords(OneIn(2) ? 4 : kNewestLevel)};
    for (int round = 0; round < 4; ++round) {
      const VmId used_below = cluster_.state().next_vm_id();
      backups.push_back(cluster_.Snapshot());
      cluster_.RestoreBackup(backups[random_.Below(backups.size())]);
      EXPECT_GT(cluster_.state().next_vm_id(), used_below) << "a restore reuses VM IDs";
      cluster_.set_restore_gap(uint64_t{1} << (17 + random_.Below(20)));
    }
  }

  // The operator leaves a copy on the source. At least one host's domain shows the move.
  void RestoreFromBeforeDiskMove() {
    cluster_.Do(calls::Submit("db", {.node = "h0", .template_name = "t", .local_disks = true}));
    const auto id =
        static_cast<uint64_t>(cluster_.state().FindVm({"", "db"}).value_or(VmPlacement{}).id);
    Vm& vm = vms_[id] = {.name = "db", .is_local = true, .is_reported = OneIn(2)};
    Define("h0", id).set_stopped(true);
    Wait(kLease);
    if (OneIn(2)) Try(calls::Stop("db"));
    Wait(kLease);
    cluster_.RestoreBackup(cluster_.Snapshot());
    vm.stale_copy = std::exchange(vm.disk, "h1");
    hosts_["h0"].running.clear();
    if (OneIn(3)) FenceAndRepair("h0");
    const uint64_t evidence = random_.Below(3);
    Define("h0", id).set_stopped(true);
    if (evidence != 0) hosts_["h0"].definitions.clear();
    if (evidence != 1) Define("h1", id).set_stopped(true);
    Host& late = hosts_[AnyHost()];
    late.is_connected = false;
    if (OneIn(6)) vm.may_be_released = Try(calls::Delete("db"));
    for (int second = 0; second < 6 * kLease; ++second) {
      if (OneIn(4)) Try(OneIn(3) ? calls::Stop("db") : calls::Start("db"));
      late.is_connected |= second >= kLease || OneIn(2);
      Wait(1);
    }
    vm.may_be_released |= Try(calls::Delete("db"));
    Wait(2 * kLease);
  }

  // Each host has storage of its own, and only the agents say so.
  void KeepUndeclaredLocalDisks() {
    if (has_pool_) return;
    mounted_.clear();
    finds_local_file_systems_ = true;
    while (vms_.empty() || !OneIn(3)) Create();
    Wait(kLease);
    for (int step = 0; step < 10; ++step) {
      ChangeVm();
      const std::string host = AnyHost();
      if (OneIn(3))
        Try(calls::Drain(host, OneIn(2) ? stored::EVICTION_RESTART : stored::EVICTION_MIGRATE));
      if (OneIn(3)) Try(calls::SetCordoned(host, false));
      if (OneIn(4)) FenceAndRepair(host);
      hosts_[host].fails_starts = OneIn(4);
      Wait(OneIn(2) ? 1 : 2 * kLease);
      for (const auto& [id, vm] : vms_) {
        EXPECT_TRUE(vm.disk.empty() || cluster_.table().disks(id).node_name() == vm.disk)
            << vm.name << " has left its disk on " << vm.disk;
      }
    }
  }

 private:
  static constexpr uint64_t kLastMutantSeed = 1000;  // mutants rely on the histories up to it
  static constexpr int kLease = 4;
  static constexpr uint32_t kImageGib = 3;
  static constexpr uint32_t kPoolGib = 8;
  static constexpr char kShared[] = "san";

  struct Vm {
    std::string name{};
    bool is_local = false;  // by its request
    bool is_reported = false;
    bool is_deleted = false;
    bool may_be_released = false;
    bool is_copied = false;    // by a rehearsal
    std::string disk{};        // kShared or a host ID; empty if there is none
    std::string stale_copy{};  // likewise
  };

  bool OneIn(uint64_t n) { return random_.Below(n) == 0; }
  std::string AnyHost() { return absl::StrCat("h", random_.Below(3)); }
  bool Try(const Call& call) { return cluster_.Try(call).code == OutcomeCode::kOk; }
  const stored::NodeRecord& RecordOf(const std::string& node) const {
    return cluster_.table().node(cluster_.state().ledger().fleet().Find(node));
  }
  // Where the host's programs look for the disk.
  std::string StorageOf(const GuestOnHost& guest) {
    return mounted_.contains(guest.host) && !vms_.at(guest.id).is_local
               ? kShared
               : hosts_[guest.host].host_id;
  }

  void DeclarePool() {
    cluster_.Do(calls::SetPool(
        {.name = kShared,
         .selector = {{"name", LabelOperator::kIn, {mounted_.begin(), mounted_.end()}}},
         .capacity = kPoolGib,
         .is_default_storage = true}));
    is_pool_new_ = true;
  }

  void Wait(int seconds) {
    for (; seconds > 0; --seconds) {
      cluster_.Wait(1);
      is_pool_new_ = false;
    }
    for (const auto& [id, vm] : vms_) {
      if (vm.disk.empty()) continue;
      EXPECT_EQ(cluster_.table().disks(id).name(), vm.name) << "its disk is not listed";
      EXPECT_NE(cluster_.table().disks(id).state(), stored::Disks::RELEASED)
          << "the disk of " << vm.name << " is still on " << vm.disk;
    }
  }

  void Create() {
    const Vm vm = {
        .name = absl::StrCat("vm", vms_.size()), .is_local = OneIn(6), .is_reported = !OneIn(4)};
    const Wish wish = {.node = AnyHost(),
                       .template_name = "t",
                       .eviction = OneIn(3) ? stored::EVICTION_STOP : stored::EVICTION_MIGRATE,
                       .disk_gib = OneIn(3) ? 1U : 0U,
                       .local_disks = vm.is_local};
    if ((has_pool_ && !mounted_.contains(wish.node)) || !Try(calls::Submit(vm.name, wish))) return;
    uint64_t total_gib = 0;
    uint64_t shared_gib = 0;
    uint64_t local_gib = 0;
    for (const auto& [id, other] : vms_) {
      if (!other.is_reported || other.disk.empty()) continue;
      if (!other.may_be_released) total_gib += kImageGib;
      if (other.disk == kShared) shared_gib += kImageGib;
      if (other.is_local && other.disk == hosts_[wish.node].host_id) local_gib += kImageGib;
    }
    EXPECT_TRUE(!vm.is_local || local_gib <= node_gib_)
        << vm.name << " was admitted to an overfull node";
    EXPECT_LE(total_gib, quota_gib_) << vm.name << " was admitted beyond the quota";
    EXPECT_TRUE(!has_pool_ || vm.is_local || shared_gib <= kPoolGib)
        << vm.name << " was admitted to an overfull pool";
    vms_[static_cast<uint64_t>(cluster_.state().FindVm({"", vm.name}).value_or(VmPlacement{}).id)] =
        vm;
  }

  void ChangeVm() {
    auto& [id, vm] = *std::next(vms_.begin(), static_cast<int>(random_.Below(vms_.size())));
    if (vm.is_deleted) {
      vm.may_be_released |= Try(calls::ReleaseDisks(id));
    } else if (OneIn(6)) {
      const bool keeps = id % 3 == 0 && Try(calls::KeepDisks(vm.name));
      vm.is_deleted = Try(calls::Delete(vm.name));
      vm.may_be_released = vm.is_deleted && !keeps;
    } else if (OneIn(3)) {
      Try(calls::Migrate(vm.name));
    } else if (OneIn(3)) {
      for (auto& [name, host] : hosts_.all()) host.running.erase(id);
    } else {
      Try(OneIn(2) ? calls::Stop(vm.name) : calls::Start(vm.name));
    }
  }

  void ChangeHost(const std::string& name) {
    switch (random_.Below(10)) {
      case 0:
        hosts_[name].is_connected = false;
        return;
      case 1:
        hosts_[name].fails_releases = true;
        return;
      case 2:
        return Replace(name);
      case 3:
        Try(calls::Drain(name));
        return;
      case 4:
      case 5:
        if (!has_pool_) return;
        if (!mounted_.insert(name).second && mounted_.size() > 1) mounted_.erase(name);
        return DeclarePool();
      default:
        hosts_[name].Repair();
        Try(calls::SetCordoned(name, false));
    }
  }

  void FenceAndRepair(const std::string& name) {
    hosts_[name].PowerOff();
    cluster_.Do(calls::Fence(name, RecordOf(name).incarnation()));
    hosts_[name].Repair();
  }

  void Replace(const std::string& name) {
    FenceAndRepair(name);
    hosts_[name].host_id += "x";
  }

  void Rehearse() {
    cluster_.RestoreBackup(cluster_.Snapshot(), /*rehearsal_owner=*/1);
    for (auto& [id, vm] : vms_) vm.is_copied = true;
    for (auto& [name, host] : hosts_.all()) {
      host.PowerOff();
      host.Repair();
    }
  }

  // The backup binds the node to its former host, and so refuses a healthy one.
  void RestoreAfterReplacing(const std::string& name) {
    for (auto& [each, host] : hosts_.all()) host.Repair();
    Wait(2 * kLease);
    const std::string backup = cluster_.Snapshot();
    Replace(name);
    cluster_.RestoreBackup(backup);
    ExpectNoFenceWhileRefused(name);
  }

  // The agent restarts with another machine ID or libvirt address, while its guests run.
  void ChangeHostId(const std::string& name) {
    hosts_[name].host_id += OneIn(2) ? "x" : "/socket";
    hosts_[name].agent = {};
    ExpectNoFenceWhileRefused(name);
  }

  void ExpectNoFenceWhileRefused(const std::string& name) {
    for (int second = 0; second < 5 * kLease; ++second) {
      // As LifecycleDriver::OnJoin does.
      if (IsSignOfLife(RecordOf(name), hosts_[name].host_id, hosts_[name].boot_id))
        cluster_.RefuseAgent(name);
      Wait(1);
      ASSERT_FALSE(cluster_.NextToFence()) << "a healthy host would be fenced";
    }
  }

  stored::UnknownGuest& Define(const std::string& host, uint64_t id) {
    stored::UnknownGuest& guest = hosts_[host].definitions[id];
    guest.set_vm(id);
    guest.set_owner_id(cluster_.table().cluster().owner().id());
    return guest;
  }

  void RestoreFromBeforeFirstRun(uint64_t id, Vm& vm) {
    const auto perform = [&](const Call& call) {
      Try(call);
      Wait(kLease);
    };
    perform(calls::Stop(vm.name));
    const std::string backup = cluster_.Snapshot();
    if (OneIn(2)) perform(calls::Migrate(vm.name));
    perform(calls::Start(vm.name));
    const std::string host = hosts_.HostsOf(vm.name).at(0);
    perform(calls::Stop(vm.name));
    hosts_[host].details.clear();
    const bool keeps_domain = !OneIn(3);
    if (keeps_domain) Define(host, id).set_stopped(true);
    cluster_.RestoreBackup(backup);
    has_lost_first_run_ = true;
    cluster_.Wait(3 * kLease);
    EXPECT_FALSE(keeps_domain && cluster_.table().vm(id).config().never_ran())
        << vm.name << " would get an empty disk, or be refused its own";
    // Without a trace of the guest, a start would be the operator's word that it has no disk.
    EXPECT_TRUE(keeps_domain || has_pool_ || IsBlocked(cluster_.table().vm(id))) << vm.name;
    if (!OneIn(4) && (keeps_domain || !IsFirstRunInDoubt(cluster_.table().vm(id))))
      Try(calls::Start(vm.name));
    cluster_.Wait(kLease);
    vm.may_be_released = Try(calls::Delete(vm.name));
    Wait(2 * kLease);
  }

  // Another cluster's guest has the VM's ID. That of a 0.3.0 cluster has no mark.
  void MeetNamesake(uint64_t id, const Vm& vm) {
    const std::string own = hosts_.HostsOf(vm.name).at(0);
    const std::string other = own == "h0" ? "h1" : "h0";
    hosts_[other].claimed_vm = id;
    Define(other, id).set_owner_id(OneIn(2) ? FormatOwnerId(1) : "");
    if (OneIn(2)) {
      hosts_[own].running.clear();
      cluster_.RestoreBackup(cluster_.Snapshot());
    }
    Wait(3 * kLease);
    Try(calls::Lifecycle(vm.name, [&](calls::Body& body) {
      body.mutable_migrate()->set_target(other);
      body.mutable_migrate()->set_already_done(true);
    }));
    EXPECT_EQ(cluster_.table().disks(id).node_name(), own)
        << vm.name << " has followed another cluster's guest";
  }

  // As the shipped release program does. The programs of 0.3.0 neither report nor mark a disk.
  bool LeavesUnmarkedDisk(const GuestOnHost& guest) {
    const auto& orders = hosts_[guest.host].agent.assignments;
    return orders && !vms_.at(guest.id).is_reported &&
           std::ranges::any_of(*orders, [&](const Assignment& each) {
             return each.vm.id == VmId{guest.id} && each.config.never_ran() && !each.claims.disks;
           });
  }

  bool Start(const GuestOnHost& guest) override {
    Vm& vm = vms_.at(guest.id);
    EXPECT_FALSE(vm.is_copied) << "a rehearsal boots the original's disk of " << vm.name;
    EXPECT_TRUE(!has_pool_ || vm.is_local || mounted_.contains(guest.host))
        << vm.name << " starts on " << guest.host << ", which has left the pool";
    EXPECT_NE(vm.stale_copy, StorageOf(guest)) << vm.name << " boots a stale copy of its disk";
    if (vm.disk.empty()) vm.disk = StorageOf(guest);
    if (vm.disk != StorageOf(guest)) {
      EXPECT_FALSE(has_lost_first_run_ && cluster_.table().vm(guest.id).config().never_ran())
          << vm.name << " gets a second, empty disk";
      return false;
    }
    calls::Body::Report::Guest& report = hosts_[guest.host].details[guest.id];
    report.set_prepared(true);
    if (finds_local_file_systems_) report.set_on_local_file_system(true);
    if (vm.is_reported) report.mutable_disks()->set_size_gib(kImageGib);
    return true;
  }

  bool Receive(const GuestOnHost& guest) override {
    // A transfer can finish before the source's agent has heard of the abort.
    const bool is_aborted =
        cluster_.table().vm(guest.id).migration().phase() == stored::Migration::SETTLE_SOURCE;
    EXPECT_TRUE(!has_pool_ || is_pool_new_ || is_aborted || mounted_.contains(guest.host))
        << guest.vm << " migrates to " << guest.host << ", which has left the pool";
    return vms_.at(guest.id).disk == StorageOf(guest);
  }

  // Like the shipped program, it succeeds if it finds no disk.
  bool Release(const GuestOnHost& guest) override {
    Vm& vm = vms_.at(guest.id);
    EXPECT_TRUE(vm.may_be_released && !vm.is_copied) << "the disk of " << vm.name << " must stay";
    if (vm.disk != StorageOf(guest) || LeavesUnmarkedDisk(guest)) return true;
    vm.disk.clear();
    ++destroyed_;
    return true;
  }

  // There is no rolling maintenance, and no host runs a replica.
  void Stop(const GuestOnHost& /*guest*/) override {}
  void StartCommand(const std::string& /*host*/) override {}
  CommandState PollCommand(const std::string& /*host*/) const override {
    return CommandState::kFailed;
  }
  Replicas ListReplicas() const override { return {}; }
  void TransferLeadership() override {}

  memory::SplitMix random_;
  const uint32_t node_gib_;
  const bool has_pool_ = OneIn(2);
  const uint64_t quota_gib_ = OneIn(3) ? 7 : 1000;
  SimulatedHosts hosts_;
  TestCluster cluster_{hosts_};
  std::set<std::string> mounted_ = {"h0", "h1", "h2"};  // the hosts that reach the shared storage
  bool is_pool_new_ = false;         // no agent can have reacted to its change yet
  bool has_lost_first_run_ = false;  // by a restore
  bool finds_local_file_systems_ = false;
  std::map<uint64_t, Vm> vms_;
  uint64_t destroyed_ = 0;
};

}  // namespace

uint64_t SimulateDisks(uint64_t seed) {
  DiskSimulation(seed).RunDrills();
  DiskSimulation(seed).RestoreRepeatedly();
  DiskSimulation(seed).RestoreFromBeforeDiskMove();
  DiskSimulation(seed).KeepUndeclaredLocalDisks();
  return DiskSimulation(seed).Run();
}

}  // namespace blixard::scheduler::lifecycle
