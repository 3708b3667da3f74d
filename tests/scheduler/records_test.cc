// GetRecord and Restore.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler.h"
#include "tests/scheduler/random_cluster.h"
#include "tests/scheduler/small_fleet.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

using Record = Scheduler::VmRecord;

Record RecordOf(const Scheduler& scheduler, const PlacedVm& vm) {
  Record record;
  EXPECT_EQ(scheduler.GetRecord(vm, record), absl::OkStatus());
  return record;
}

// The use of all nodes and pools, and of the tenants of `vms`.
std::string DescribeBookings(const Scheduler& scheduler, const std::vector<PlacedVm>& vms) {
  const Fleet& fleet = scheduler.fleet();
  std::string text;
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeId node = Fleet::IdOfRow(row);
    if (!fleet.Contains(node)) continue;
    const NodeUsage usage = fleet.ComputeUsage(node);
    absl::StrAppend(&text, "\n", fleet.name(node), " ", testing::PrintToString(usage.used), " ",
                    fleet.room(row).vms, " ", fleet.expected_end(row));
    for (const auto& cell : usage.cells)
      absl::StrAppend(&text, " ", cell.used.vcpu_milli, "/", cell.used.memory_mib);
    for (const auto& device : usage.devices) absl::StrAppend(&text, " ", device.used);
    for (const auto& other : usage.others)
      absl::StrAppend(&text, " ", other.used, testing::PrintToString(other.used_by_cell));
  }
  for (int i = 0; i < 7; ++i) {
    const PoolId pool = fleet.pools().Find(absl::StrCat("p", i));
    if (pool != kNoPool) absl::StrAppend(&text, "\npool ", fleet.pools().at(pool).used);
  }
  for (const PlacedVm& vm : vms) {
    absl::StrAppend(&text, "\n", testing::PrintToString(scheduler.tenants().at(vm.tenant).used),
                    " ", vm.group_count);
  }
  return absl::StrCat(text, "\nviolations ", scheduler.FindViolations().size());
}

class RecordsTest : public SmallFleetTest {
 protected:
  const NodeId a_ =
      Add({.name = "a", .capacity = Size(16, 64, 1000), .devices = {{.model = "T4", .count = 2}}});
  const NodeId b_ =
      Add({.name = "b", .capacity = Size(16, 64, 1000), .devices = {{.model = "T4", .count = 2}}});
  Scheduler restored_ = scheduler_;  // the same nodes
};

TEST_F(RecordsTest, KeepsEveryField) {
  DefineGroup({{.kind = GroupRuleKind::kApart}});
  Record record = {.request = {.vm = {.resources = Size(2),
                                      .devices = {.count = 1},
                                      .policy = "spread_across_failure_domains"},
                               .tenant = "acme",
                               .groups = {"g"},
                               .node = "a",
                               .until = 99,
                               .devices = 2,
                               .id = 7,
                               .name = "web",
                               .labels = {{"tier", "front"}}},
                   .target_node = "b",
                   .target_devices = 2,
                   .options = {.priority = -3,
                               .is_preemptible = true,
                               .is_pinned = true,
                               .eviction = EvictionStrategy::kStop,
                               .is_stopped = true,
                               .can_migrate_live = false,
                               .cpu_features = {"aes", "avx"},
                               .disks_moved = true}};
  const PlacedVm vm = scheduler_.Restore(record).value();
  EXPECT_TRUE(RecordOf(scheduler_, vm) == record);

  const PlacedVm plain = scheduler_.Place({.vm = {Size(1)}, .node = "b"}).value();
  ASSERT_TRUE(scheduler_.GetRecord(plain, record).ok());
  EXPECT_TRUE(record == RecordOf(scheduler_, plain)) << "nothing of the last VM stays";
  scheduler_.Remove(vm);
  EXPECT_TRUE(absl::IsNotFound(scheduler_.GetRecord(vm, record)));
}

TEST_F(RecordsTest, MoveInFlightKeepsItsTargetDespiteACordon) {
  const PlacedVm vm = scheduler_.Place({.vm = {Size(12, 48)}, .node = "a"}).value();
  ASSERT_TRUE(scheduler_.BeginMoves(scheduler_.PlanMigration(vm).value()).ok());
  restored_.SetCordoned(b_, true);
  const PlacedVm again = restored_.Restore(RecordOf(scheduler_, vm)).value();
  EXPECT_EQ(restored_.fleet().ComputeUsage(b_).used, Size(12, 48));
  EXPECT_EQ(restored_.ConfirmMove(restored_.FindMove(again).value()).value().node(), b_);
  EXPECT_EQ(restored_.fleet().ComputeUsage(a_).used, Resources{});
}

TEST_F(RecordsTest, DiskJoinsNoLaterDefaultPool) {
  const PlacedVm vm = scheduler_.Place({.vm = {Size(2, 4, 900)}, .node = "a"}).value();
  ASSERT_TRUE(restored_.SetPool({.name = "ceph", .is_default_storage = true}).ok());
  const PlacedVm again = restored_.Restore(RecordOf(scheduler_, vm)).value();
  EXPECT_EQ(restored_.fleet().ComputeUsage(a_).used.disk_gib, 900U);
  EXPECT_EQ(restored_.spec(again).storage_pool, "");
}

TEST_F(RecordsTest, FindsNodesByName) {
  const PlacedVm vm = scheduler_.Place({.vm = {Size(2)}, .node = "b"}).value();
  Scheduler without_a;
  const NodeId b = without_a.AddNode(fleet_.spec(b_)).value();
  ASSERT_NE(b, b_);
  EXPECT_EQ(without_a.Restore(RecordOf(scheduler_, vm)).value().node(), b);
}

TEST_F(RecordsTest, InvalidRecordChangesNothing) {
  const Record valid = {.request = {.vm = {.resources = Size(2), .devices = {.count = 1}},
                                    .node = "a",
                                    .devices = 1,
                                    .id = 1}};
  const auto code_after = [&](const auto& change) {
    Record record = valid;
    change(record);
    return scheduler_.Restore(record).status().code();
  };
  using enum absl::StatusCode;
  EXPECT_EQ(code_after([](Record& r) { r.request.node = ""; }), kNotFound);
  EXPECT_EQ(code_after([](Record& r) { r.request.node = "c"; }), kNotFound);
  EXPECT_EQ(code_after([](Record& r) { r.request.groups = {"g"}; }), kNotFound);
  EXPECT_EQ(code_after([](Record& r) { r.request.vm.storage_pool = "p"; }), kNotFound);
  EXPECT_EQ(code_after([](Record& r) { r.request.vm.resources = {}; }), kInvalidArgument);
  EXPECT_EQ(code_after([](Record& r) { r.request.devices = 0; }), kFailedPrecondition);
  EXPECT_EQ(code_after([](Record& r) { r.request.devices = 4; }), kFailedPrecondition);
  EXPECT_EQ(code_after([](Record& r) { r.request.cells = 1; }), kFailedPrecondition);
  EXPECT_EQ(code_after([](Record& r) { r.options.cpu_features = {"a,b"}; }), kInvalidArgument);
  EXPECT_EQ(code_after([](Record& r) { r.target_node = "c", r.options.is_preemptible = true; }),
            kNotFound);
  EXPECT_EQ(code_after([](Record& r) { r.target_node = "b"; }), kFailedPrecondition);
  EXPECT_EQ(DescribeBookings(scheduler_, {}), DescribeBookings(restored_, {}));
  EXPECT_TRUE(scheduler_.Restore(valid).ok());
  EXPECT_TRUE(absl::IsAlreadyExists(scheduler_.Restore(valid).status()));
}

// The records are restored in another order, after nodes, pools and quotas have changed.
TEST(RandomRecordsTest, RestoreBooksWhatWasBooked) {
  size_t moves = 0;
  for (uint64_t seed = TestSeed(); seed < TestSeed() + 8; ++seed) {
    SCOPED_TRACE(seed);
    RandomCluster random(seed, /*has_pools=*/true);
    Scheduler original;
    random.Populate(original, 150);
    for (int i = 0; i < 800; ++i) {
      random.Change(original);
      if (i % 2 == 0) random.Place(original, random.Request()).IgnoreError();
    }
    for (const PlacedVm& vm : random.vms()) {
      if (random.Below(3) != 0) continue;
      ASSERT_TRUE(original.SetOptions(vm, {.priority = 1, .is_preemptible = true}).ok());
      if (const auto plan = original.PlanMigration(vm); plan.ok())
        moves += original.BeginMoves(*plan).ok();
    }

    Scheduler restored = original;
    std::vector<Record> records;
    for (const PlacedVm& vm : random.vms()) {
      records.push_back(RecordOf(original, vm));
      restored.Remove(vm);
    }
    std::vector<PlacedVm> vms(records.size());
    for (size_t i = records.size(); i-- > 0;) {
      const absl::StatusOr<PlacedVm> vm = restored.Restore(records[i]);
      ASSERT_EQ(vm.status(), absl::OkStatus());
      EXPECT_TRUE(RecordOf(restored, *vm) == records[i]);
      vms[i] = *vm;
    }
    EXPECT_EQ(DescribeBookings(restored, vms), DescribeBookings(original, random.vms()));
  }
  EXPECT_GT(moves, 20U);
}

}  // namespace
}  // namespace blixard::scheduler
