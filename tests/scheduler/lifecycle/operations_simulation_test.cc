// Cluster operations in the Raft simulator: replicas suffer partitions, crashes and elections while
// hosts fail and an operator keeps starting work. Then all faults stop, and one replica continues
// from the latest state until nothing changes, and the drills (drills.h) run on the result.
// BLIXARD_SEEDS and BLIXARD_FIRST_SEED select the seeds.
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "glog/logging.h"
#include "gtest/gtest.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/state/rule_violations.h"
#include "tests/raft/runtime/memory_stream.h"
#include "tests/scheduler/lifecycle/datacenter.h"
#include "tests/scheduler/lifecycle/disk_simulation.h"
#include "tests/scheduler/lifecycle/drills.h"
#include "tests/scheduler/lifecycle/invariants.h"
#include "tests/scheduler/lifecycle/memory_simulation.h"
#include "tests/scheduler/lifecycle/rollout_simulation.h"
#include "tests/scheduler/lifecycle/seed_range.h"
#include "tests/scheduler/lifecycle/test_cluster.h"
#include "tests/scheduler/simulation/combined_machine.h"
#include "tests/simulation/world.h"

namespace blixard::scheduler::lifecycle {
namespace {

using stored::Operation;

// What the replicas of one run share.
struct Shared {
  Datacenter datacenter;
  raft::LogIndex committed{};
  std::string latest_state{};
  uint64_t entries_until_backup = 0;
  std::string backup{};
  uint64_t processes = 0;
};

class Replica final : public CombinedMachine, private raft::OutcomeSink {
 public:
  explicit Replica(Shared& shared)
      : CombinedMachine(kSmallMachine, {.clock = [&shared] { return shared.datacenter.now(); }}),
        shared_(shared) {}

  ~Replica() override {
    if (placement_.is_upgraded() && placement_.applied_index() == shared_.committed)
      shared_.latest_state = Snapshot();
  }

 private:
  std::string Snapshot() const {
    raft::MemorySink sink;
    CHECK(placement_.CopyState()->WriteTo(sink).ok());
    return sink.bytes();
  }

  memory::Buffer PlanPlacement(raft::LogIndex index) override {
    if (placement_.level() < kOldestLevel) return {};
    const std::vector<std::string> requests =
        shared_.datacenter.Step(placement_planner_, driver_, automation_);
    if (requests.empty()) return {};
    memory::Buffer entry = memory::BufferPool::Default().Acquire(size_t{512} << 10).value();
    placement_planner_.Plan(index, std::vector<absl::string_view>(requests.begin(), requests.end()),
                            entry);
    return entry;
  }

  void ApplyPlacement(raft::EntryId id, absl::string_view entry) override {
    placement_.Apply(id, entry, *this);
    placement_.Read([&](const ClusterState& state, raft::LogIndex) {
      CHECK_NE(state.last_conflict(), id.index);
    });
    automation_.OnApplied(entry);
    if (id.index <= shared_.committed) return;
    shared_.committed = id.index;
    shared_.datacenter.hosts().OnCommitted(id.index, entry);
    const bool is_set_up = placement_.Read([&](const ClusterState& state, raft::LogIndex) {
      CheckInvariants(state);
      CheckNoNodeIsOverfull(state);
      shared_.datacenter.hosts().CheckBookings(state);
      return state.vm_count() > 0;
    });
    if (is_set_up && --shared_.entries_until_backup == 0) shared_.backup = Snapshot();
  }

  void Set(size_t /*position*/, absl::string_view /*outcome*/) override {}

  Shared& shared_;
  LifecycleDriver driver_{placement_planner_};
  SimulatedAutomation automation_{placement_planner_, driver_, shared_.datacenter.hosts(),
                                  (uint64_t{3} << 32) + ++shared_.processes};
};

// Counts the operations by kind and final state.
struct Coverage : std::map<std::pair<Operation::Kind, Operation::State>, uint64_t> {
  uint64_t balancer_moves = 0;
};

void ExpectOperationsFinishedOrBlocked(const LifecycleTable& table, Coverage& coverage) {
  table.records().Scan(RecordKind::kOperation, 0, [&](const stored::Record& record) {
    const Operation& operation = record.operation();
    if (!operation.automatic()) ++coverage[{operation.kind(), operation.state()}];
    if (operation.automatic()) coverage.balancer_moves += operation.done();
    if (IsFinished(operation)) return true;
    // A pending request may wait behind an identical one, which names the blocker.
    EXPECT_TRUE(operation.kind() == Operation::PLACE
                    ? !operation.reason().empty()
                    : operation.blocked() && !operation.blocked_vm().empty())
        << Operation::Kind_Name(operation.kind()) << " " << operation.subject() << ": "
        << operation.blocked_vm() << ": " << operation.reason();
    return true;
  });
  EXPECT_TRUE(table.index().transfers_by_node.empty() &&
              table.index().victims_by_operation.empty());
  EXPECT_TRUE(table.index().fenced.empty() && table.index().silent.empty());
}

void ExpectAntiAffinityHolds(const ClusterState& state) {
  const Ledger& ledger = state.ledger();
  EXPECT_TRUE(FindViolations(ledger, ledger.groups().Find("apart").value()).empty());
}

void RunDrills(const SimulatedHosts& hosts, const std::string& snapshot, const std::string& backup,
               uint64_t seed, Coverage& coverage) {
  for (const auto drill :
       {&Drill::LoseRack, &Drill::DrainNodes, &Drill::WithdrawRestarts, &Drill::Compete,
        &Drill::RefuseMigrations, &Drill::RefuseStarts, &Drill::DelayMessages, &Drill::StopAgents})
    (Drill(hosts, snapshot, seed).*drill)();
  Drill(hosts, snapshot, seed).Restore(seed % 2 == 0 ? backup : "");
  Drill(hosts, snapshot, seed).HoldRestore(seed % 2 == 1 ? backup : "");
  Drill(hosts, snapshot, seed).ForceQuorum();
  Drill(hosts, snapshot, seed).PutBackOlderCopy();
  Drill repeated(hosts, snapshot, seed);
  for (int i = 0; i < 4; ++i)
    coverage[{Operation::REBALANCE, Operation::SUCCEEDED}] += repeated.Rebalance();
}

// With an operator's help, a rolling maintenance ends or names the VM in its way. The balancer
// comes to rest once the load is steady.
void FinishAutomation(TestCluster& cluster) {
  using Event = calls::Body::MaintenanceEvent;
  const auto& table = [&]() -> const LifecycleTable& { return cluster.table(); };
  for (int round = 0; round < 8 && table().FindMaintenance() != 0; ++round) {
    const stored::Maintenance state = table().operation(table().FindMaintenance()).maintenance();
    for (const auto& node : state.nodes()) cluster.Try(calls::Steer(Event::CONFIRM, node.name()));
    cluster.Try(calls::Steer(Event::RESUME));
    cluster.Settle();
  }
  if (const uint64_t id = table().FindMaintenance()) {
    EXPECT_TRUE(table().operation(id).blocked() && !table().operation(id).blocked_vm().empty())
        << table().operation(id).reason();
    cluster.Do(calls::Cancel(id));
    cluster.Settle();
  }
  EXPECT_EQ(table().FindMaintenance(), 0U);
  cluster.Do(calls::Configure([](stored::Settings& settings) {
    settings.set_balancer_mode(stored::Settings::OFF);
    settings.set_load_aware_placement(false);
    settings.set_failover_reserve_percent(0);
  }));
  cluster.Settle();
}

void Heal(Shared& shared, uint64_t seed, Coverage& coverage) {
  SimulatedHosts& hosts = shared.datacenter.hosts();
  for (auto& [name, host] : hosts.all()) host.Repair();
  TestCluster cluster(hosts, shared.latest_state);
  if (cluster.table().index().policies.empty()) return;  // the faults prevented the setup
  cluster.Wait(30);
  cluster.Settle();
  if (cluster.table().settings().balancer_mode() != stored::Settings::OFF)
    FinishAutomation(cluster);
  ExpectOperationsFinishedOrBlocked(cluster.table(), coverage);
  ExpectHostsMatch(cluster.state(), hosts);
  ExpectAntiAffinityHolds(cluster.state());
  EXPECT_FALSE(cluster.planner().GetControllerStatus().has_work);
  // A new leader tries everything again, so progress now would reveal a missed wake-up.
  const auto progress = [&] {
    return std::tuple(cluster.table().cluster().last_id(), cluster.table().index().history.size(),
                      cluster.state().vm_count());
  };
  const auto before = progress();
  cluster.Elect();
  cluster.Wait(1);
  EXPECT_EQ(progress(), before);
  // The balancer is off by now, and its rounds for overload marks would take half of the run time.
  if (!cluster.table().settings().load_aware_placement())
    cluster.Do(calls::Configure([](stored::Settings& all) { all.set_load_interval_seconds(300); }));
  RunDrills(hosts, cluster.Snapshot(), shared.backup, seed, coverage);
}

TEST(OperationsSimulationTest, NoVmRunsTwiceAndEveryOperationEnds) {
  FLAGS_minloglevel = google::GLOG_FATAL;  // the replicas log every injected fault
  const SeedRange seeds = SeedRange::FromEnvironment();
  Coverage coverage;
  uint64_t transfers = 0;
  uint64_t reboots = 0;
  for (uint64_t seed = seeds.first; seed < seeds.end() && !HasFailure(); ++seed) {
    const SeedScope scope(seed);
    Shared shared = {.datacenter = Datacenter(seed), .entries_until_backup = 1 + seed % 97};
    const auto make = [&](raft::ReplicaId, uint32_t) { return std::make_unique<Replica>(shared); };
    const raft::WorldResult result =
        raft::RunWorld({.seed = seed,
                        .replicas = 3,
                        .chaos = 20 * raft::kSecond,
                        .state = {.make = make,
                                  .times_larger = 128,
                                  .old_level = {raft::kNewestRaftLevel, kNewestLevel}}});
    ASSERT_EQ(result.violation, "");
    Heal(shared, seed, coverage);
    EXPECT_EQ(shared.datacenter.hosts().incompatible_transfers(), 0U);
    transfers += shared.datacenter.hosts().transfers();
    reboots += shared.datacenter.hosts().maintained().size();
  }
  std::cerr << transfers << " live migrations, " << coverage.balancer_moves
            << " moves of the balancer, " << reboots << " maintenance commands\n";
  for (const auto& [key, count] : coverage)
    std::cerr << Operation::Kind_Name(key.first) << " " << Operation::State_Name(key.second) << ": "
              << count << "\n";
  if (seeds.count < SeedRange::kDefaultCount || HasFailure()) return;
  EXPECT_GT(transfers, seeds.count);
  EXPECT_GT(coverage.balancer_moves, seeds.count / 4);
  EXPECT_GT(reboots, seeds.count / 4);
  EXPECT_GT((coverage[{Operation::REBALANCE, Operation::SUCCEEDED}]),
            (coverage[{Operation::REBALANCE, Operation::FAILED}]));
  for (int kind = 0; kind <= Operation::Kind_MAX; ++kind) {
    for (const Operation::State state : {Operation::SUCCEEDED, Operation::CANCELLED}) {
      EXPECT_TRUE(coverage.contains({static_cast<Operation::Kind>(kind), state}))
          << kind << " " << state;
    }
  }
}

TEST(OperationsSimulationTest, DisksAreWhereTheClusterSays) {
  const SeedRange seeds = SeedRange::FromEnvironment();
  uint64_t destroyed = 0;
  for (uint64_t seed = seeds.first; seed < seeds.end() && !HasFailure(); ++seed) {
    const SeedScope scope(seed);
    destroyed += SimulateDisks(seed);
  }
  if (seeds.count < SeedRange::kDefaultCount || HasFailure()) return;
  EXPECT_GT(destroyed, seeds.count);
}

TEST(OperationsSimulationTest, LostVmsGetTheirMeasuredMemory) {
  constexpr uint64_t kSchedulesPerSeed = 4;
  const SeedRange seeds = SeedRange::FromEnvironment();
  uint64_t recovered = 0;
  for (uint64_t seed = seeds.first; seed < seeds.end() && !HasFailure(); ++seed) {
    const SeedScope scope(seed);
    // A schedule is short, and few of them have a preemption beside a hold.
    for (uint64_t i = 0; i < kSchedulesPerSeed; ++i)
      recovered += SimulateMemoryOvercommit(kSchedulesPerSeed * seed + i);
  }
  if (seeds.count < SeedRange::kDefaultCount || HasFailure()) return;
  EXPECT_GT(recovered, kSchedulesPerSeed * seeds.count / 2);
}

TEST(OperationsSimulationTest, RolloutLeavesRoomForLostVms) {
  const SeedRange seeds = SeedRange::FromEnvironment();
  uint64_t drains = 0;
  for (uint64_t seed = seeds.first; seed < seeds.end() && !HasFailure(); ++seed) {
    const SeedScope scope(seed);
    drains += SimulateRolloutWithDeadHost(seed);
  }
  if (seeds.count < SeedRange::kDefaultCount || HasFailure()) return;
  EXPECT_GT(drains, seeds.count);
}

// Host b is drained to the returned host a, while both agents are slow at random.
void ExpectFairProbation(uint64_t seed) {
  const bool is_broken = seed % 4 == 0;
  SimulatedHosts hosts(seed);
  TestCluster cluster(hosts);
  cluster.Do(calls::Configure([](stored::Settings& all) { all.set_host_settle_seconds(1); }));
  for (const char* name : {"a", "b"}) {
    cluster.Do(calls::AddNode({.name = name, .capacity = Size(8)}));
    hosts.Install(name, "t");
    hosts[name] = {};
  }
  cluster.Wait(30);
  for (const char* vm : {"watched-x", "watched-y"})
    cluster.Do(calls::Submit(vm, {.node = "b", .template_name = "t"}));
  cluster.Wait(30);
  const uint64_t id = cluster.Do(calls::Maintain());
  const auto rollout = [&]() -> const Operation& { return cluster.table().operation(id); };
  for (int second = 0; !IsFinished(rollout()) && !rollout().maintenance().is_paused(); ++second) {
    ASSERT_LT(second, 300) << rollout().reason();
    hosts["a"].fails_transfers = hosts["b"].stalls_transfers = is_broken;
    cluster.Wait(1);
    for (const auto& probation : rollout().maintenance().probations())
      ASSERT_TRUE(is_broken || probation.failures() == 0) << "a healthy host is blamed";
  }
  EXPECT_EQ(rollout().reason().find("has failed twice") != std::string::npos, is_broken)
      << rollout().reason();
}

TEST(OperationsSimulationTest, RolloutBlamesATargetOnlyForFailedTransfers) {
  const SeedRange seeds = SeedRange::FromEnvironment();
  for (uint64_t seed = seeds.first; seed < seeds.end() && !HasFailure(); ++seed) {
    const SeedScope scope(seed);
    ExpectFairProbation(seed);
  }
}

}  // namespace

}  // namespace blixard::scheduler::lifecycle
