#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/change_format.h"
#include "scheduler/core/scheduler.h"
#include "tests/scheduler/codec/samples.h"
#include "tests/scheduler/small_fleet.h"

namespace blixard::scheduler {
namespace {

using enum absl::StatusCode;

// `scheduler_` leads.
class ChangesTest : public SmallFleetTest {
 protected:
  ChangesTest() {
    for (const char* name : {"a", "b"}) Add({.name = name, .capacity = Size(16, 64)});
    follower_ = scheduler_;
  }

  std::string Record(const std::function<void()>& change) {
    Scheduler::Recording recording(scheduler_);
    change();
    std::string changes;
    EXPECT_EQ(recording.Encode(changes), absl::OkStatus());
    recording.Commit();
    return changes;
  }
  absl::StatusCode Apply(absl::string_view changes) {
    const std::string before = Encoded(follower_);
    const size_t size = changes.size();
    const absl::Status status = follower_.ApplyChanges(changes);
    EXPECT_EQ(changes.size(), status.ok() ? 0 : size);
    EXPECT_TRUE(status.ok() || Encoded(follower_) == before);
    return status.code();
  }
  // Returns the size of the changes.
  size_t Replicate(const std::function<void()>& change) {
    const std::string changes = Record(change);
    EXPECT_EQ(Apply(changes), kOk);
    EXPECT_TRUE(Encoded(follower_) == Encoded(scheduler_));
    return changes.size();
  }
  PlacedVm Place(uint64_t id, uint32_t vcpus = 2) {
    return scheduler_.Place({.vm = {Size(vcpus)}, .node = "a", .id = id}).value();
  }

  const NodeId a_{1};
  const NodeId b_{2};
  Scheduler follower_;
};

TEST_F(ChangesTest, HaveTheDocumentedLayout) {
  const std::string changes = Record([&] {
    ASSERT_EQ(scheduler_.DefineGroup("db", {{GroupRuleKind::kSpread, "z", 2}}), absl::OkStatus());
    ASSERT_EQ(scheduler_.RemoveGroup("db"), absl::OkStatus());
  });
  EXPECT_EQ(absl::BytesToHexString(changes),
            "01"                                    // version
            "0a"                                    // type
            "32000000"                              // length
            "f5b43a6c0a46355e"                      // digest before
            "f5b43a6c0a46355e"                      // and afterwards
            "0203"                                  // a group exists afterwards
            "01030c0000000264620103017a0200000001"  // its value
            "00"                                    // no CPU features
            "0103"                                  // a group existed before
            "026462"                                // its name
            "9732e01698e0e867");                    // checksum
}

TEST_F(ChangesTest, DamagedBytesAreRefused) {
  const std::string changes = Record([&] { Place(1); });
  for (size_t i = 0; i < changes.size(); ++i) {
    EXPECT_EQ(Apply(changes.substr(0, i)), kDataLoss) << i;
    std::string flipped = changes;
    flipped[i] ^= 0x40;
    EXPECT_EQ(Apply(flipped), i == 0 ? kUnimplemented : i == 1 ? kInvalidArgument : kDataLoss) << i;
  }
  EXPECT_EQ(Apply(changes), kOk);
}

TEST_F(ChangesTest, AFailureHalfwayChangesNothing) {
  const std::string changes = Record([&] { Place(1); });
  absl::string_view in = changes;
  const internal::ChangeSet good = internal::ConsumeChangeSet(in).value();
  const std::string twice = absl::StrCat(good.changes, good.changes);
  for (const internal::ChangeSet& bad :
       {internal::ChangeSet{good.digest_before, good.digest_after, twice},
        internal::ChangeSet{good.digest_before, good.digest_after + 1, good.changes}}) {
    std::string forged;
    ASSERT_EQ(internal::AppendChangeSet(bad, forged), absl::OkStatus());
    EXPECT_EQ(Apply(forged), kDataLoss);
  }
  EXPECT_EQ(Apply(changes), kOk);
}

TEST_F(ChangesTest, MissedRepeatedAndUnrecordedChangesAreNoticed) {
  const std::string first = Record([&] { Place(1); });
  const std::string second = Record([&] { Place(2); });
  EXPECT_EQ(Apply(second), kFailedPrecondition);
  EXPECT_EQ(Apply(first), kOk);
  EXPECT_EQ(Apply(first), kFailedPrecondition);
  EXPECT_EQ(Apply(second), kOk);
  scheduler_.SetCordoned(b_, true);
  const std::string third = Record([&] { Place(3); });
  EXPECT_EQ(Apply(third), kFailedPrecondition);
  follower_.SetCordoned(b_, true);
  EXPECT_EQ(Apply(third), kOk);
}

TEST_F(ChangesTest, ARecordingGoesOnAfterACommitAndOtherDataMayFollow) {
  std::string log;
  {
    Scheduler::Recording recording(scheduler_);
    for (const uint64_t id : {1, 2}) {
      Place(id);
      ASSERT_EQ(recording.Encode(log), absl::OkStatus());
      recording.Commit();
    }
    Place(3);
  }
  absl::string_view in = log += "rest";
  for (int i = 0; i < 2; ++i) ASSERT_EQ(follower_.ApplyChanges(in), absl::OkStatus());
  EXPECT_EQ(in, "rest");
  EXPECT_EQ(follower_.ListVms().size(), 2);
  EXPECT_TRUE(Encoded(follower_) == Encoded(scheduler_));
}

TEST_F(ChangesTest, ARollbackRevivesOldHandlesAndMakesNewOnesStale) {
  const PlacedVm kept = Place(1);
  PlacedVm undone;
  {
    const Scheduler::Recording recording(scheduler_);
    scheduler_.Remove(kept);
    undone = Place(2);
  }
  EXPECT_EQ(scheduler_.TryRemove(undone).code(), kNotFound);
  EXPECT_EQ(scheduler_.TryRemove(kept).code(), kOk);
}

TEST_F(ChangesTest, AnExceptionRollsBack) {
  const auto place_twice = [&] {
    Place(1);
    scheduler_.AddScore([](auto&&...) -> float { throw std::runtime_error("score"); });
    scheduler_.Place({.vm = {Size(1)}}).IgnoreError();
  };
  EXPECT_THROW(Record(place_twice), std::runtime_error);
  EXPECT_TRUE(Encoded(scheduler_) == Encoded(follower_));
}

TEST_F(ChangesTest, ACopyDoesNotRecordAndLoadIsRefused) {
  Replicate([&] {
    Place(1);
    Scheduler copy = scheduler_;
    EXPECT_TRUE(copy.Place({.vm = {Size(1)}}).ok());
    EXPECT_EQ(DecodeAll(Encoded(copy), scheduler_).code(), kFailedPrecondition);
  });
  EXPECT_EQ(follower_.ListVms().size(), 1);
}

using ChangesDeathTest = ChangesTest;

TEST_F(ChangesDeathTest, AssignmentAndAnOuterCommitAreFatal) {
  Scheduler::Recording outer(scheduler_);
  EXPECT_DEATH(scheduler_ = follower_, "while a Recording is open");
  const Scheduler::Recording inner(scheduler_);
  EXPECT_DEATH(outer.Commit(), "an inner Recording must end first");
}

TEST_F(ChangesTest, ARollbackRestoresAGroupBeyondTheLimit) {
  DefineGroup({{}});
  for (size_t i = 1; i < kMaxGroups; ++i)
    ASSERT_EQ(scheduler_.DefineGroup(absl::StrCat("g", i), {{}}), absl::OkStatus());
  Adopt({.vm = {.resources = Size(1), .policy = "locality_aware"}, .node = "a"});  // one more group
  {
    const Scheduler::Recording recording(scheduler_);
    ASSERT_EQ(scheduler_.RemoveGroup("g"), absl::OkStatus());
    ASSERT_EQ(scheduler_.DefineGroup("g", {{}}).code(), kResourceExhausted);
  }
  EXPECT_EQ(scheduler_.ListGroups().size(), kMaxGroups);
}

TEST_F(ChangesTest, TheCallbackGetsThePreemptedVmsRecord) {
  Replicate(
      [&] { ASSERT_TRUE(scheduler_.SetOptions(Place(1, 16), {.is_preemptible = true}).ok()); });
  const std::string changes = Record(
      [&] { ASSERT_TRUE(scheduler_.Preempt({{.vm = {Size(8)}, .node = "a", .id = 2}}, 5).ok()); });
  std::vector<std::pair<uint64_t, uint64_t>> ids;
  const auto on_vm = [&](const Scheduler::VmRecord* before, const Scheduler::VmRecord* after) {
    ids.emplace_back(before ? before->request.id : 0, after ? after->request.id : 0);
  };
  absl::string_view in = changes;
  ASSERT_EQ(follower_.ApplyChanges(in, on_vm), absl::OkStatus());
  EXPECT_THAT(ids, testing::ElementsAre(testing::Pair(1, 0), testing::Pair(0, 2)));
}

TEST_F(ChangesTest, AChangedVmKeepsItsLoadHistory) {
  for (const uint64_t id : {1, 2}) {
    Replicate([&] { Place(id, 8); });
    for (uint32_t now = 1; now <= 20; ++now)
      ASSERT_TRUE(follower_.RecordLoad(*follower_.FindById(id), now, {.cpu_milli = 8000}).ok());
  }
  const RebalanceOptions options = {.goal = RebalanceGoal::kLoad, .load = {.now = 20}};
  const RebalancePlan before = follower_.PlanRebalance(options).value();
  ASSERT_EQ(before.moves.size(), 1);
  Replicate(
      [&] { ASSERT_TRUE(scheduler_.SetOptions(*scheduler_.FindById(1), {.priority = 1}).ok()); });
  const RebalancePlan after = follower_.PlanRebalance(options).value();
  EXPECT_EQ(after.before, before.before);
  EXPECT_EQ(after.moves.size(), 1);
}

TEST_F(ChangesTest, TheNextLeaderKnowsThatAMoveRestarts) {
  Replicate([&] {
    ASSERT_TRUE(scheduler_.SetOptions(Place(1), {.can_migrate_live = false}).ok());
    const DrainPlan plan = scheduler_.PlanDrain(a_, EvictionStrategy::kRestart).value();
    ASSERT_TRUE(scheduler_.BeginMoves(plan.moves).value().at(0).restarts);
  });
  EXPECT_TRUE(follower_.ListMoves().at(0).restarts);
  Scheduler loaded;
  ASSERT_EQ(DecodeAll(Encoded(follower_), loaded), absl::OkStatus());
  EXPECT_TRUE(loaded.ListMoves().at(0).restarts);

  Replicate([&] { ASSERT_TRUE(scheduler_.AbortMove(scheduler_.ListMoves().at(0)).ok()); });
  Scheduler::VmRecord record;
  ASSERT_EQ(follower_.GetRecord(*follower_.FindById(1), record), absl::OkStatus());
  EXPECT_FALSE(record.restarts);
}

TEST_F(ChangesTest, CpuFeaturesAreWrittenOnlyWhereAReplicaCannotKnowThem) {
  std::vector<std::string> features(150);
  for (size_t i = 0; i < features.size(); ++i) features[i] = absl::StrCat("feature", i);
  EXPECT_GT(Replicate([&] { ASSERT_TRUE(scheduler_.SetCpuFeatures(a_, features).ok()); }), 1500);
  EXPECT_LT(Replicate([&] { Place(1); }), 200);
  EXPECT_LT(Replicate([&] { scheduler_.SetCordoned(a_, true); }), 200);
  const PlacedVm vm = *scheduler_.FindById(1);
  EXPECT_LT(
      Replicate([&] { ASSERT_TRUE(scheduler_.BeginMoves(*scheduler_.PlanMigration(vm)).ok()); }),
      200);
  EXPECT_LT(Replicate([&] { ASSERT_TRUE(scheduler_.ConfirmMove(*scheduler_.FindMove(vm)).ok()); }),
            200);
  EXPECT_LT(Replicate([&] { scheduler_.Remove(vm); }), 200);
}

TEST_F(ChangesTest, ApplyingAddsNoCpuFeatures) {
  Replicate([&] {
    ASSERT_TRUE(scheduler_.SetCpuFeatures(a_, {"avx2"}).ok());
    ASSERT_TRUE(scheduler_.Restore({.request = {.vm = {Size(1)}, .node = "a", .id = 1}}).ok());
  });
  Scheduler::VmRecord record;
  ASSERT_EQ(follower_.GetRecord(*follower_.FindById(1), record), absl::OkStatus());
  EXPECT_THAT(record.options.cpu_features, testing::IsEmpty());
}

}  // namespace
}  // namespace blixard::scheduler
