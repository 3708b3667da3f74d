// The file "scheduler" has twelve encoded values, and then the save of a Scheduler that was built
// from some of them. tests/scheduler/codec compares every field of the format with its sample.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler.h"
#include "tests/stored_data/stored_archive.h"

namespace blixard::stored_data {
namespace {

using scheduler::Scheduler;

class StoredSchedulerTest : public StoredArchiveTest {
 protected:
  // Decodes the next value, which must survive today's encoding too.
  template <class Value>
  Value Next() {
    Value value{};
    EXPECT_EQ(Decode(rest_, value), absl::OkStatus());
    std::string encoded;
    EXPECT_EQ(Encode(value, encoded), absl::OkStatus());
    absl::string_view in = encoded;
    Value again{};
    EXPECT_EQ(Decode(in, again), absl::OkStatus());
    EXPECT_TRUE(again == value);
    return value;
  }

  absl::string_view rest_;
};

TEST_P(StoredSchedulerTest, TheSaveHoldsTheValuesAndPlacesMore) {
  const std::string file = ReadWholeFile("scheduler");
  rest_ = file;
  const auto node = Next<scheduler::NodeSpec>();
  EXPECT_EQ(node.name, "a");
  EXPECT_EQ(node.capacity.vcpu_milli, 64'000u);
  EXPECT_THAT(node.device_cells, testing::ElementsAre(0, 1, 1));
  EXPECT_TRUE(Next<scheduler::NodeSpec>().disk_unknown);
  EXPECT_TRUE(Next<scheduler::NodeSpec>() == scheduler::NodeSpec{.name = "plain"});
  EXPECT_EQ(Next<scheduler::PoolSpec>().capacity, 5000u);
  EXPECT_TRUE(Next<scheduler::PoolSpec>() == scheduler::PoolSpec{.name = "plain"});
  const auto group = Next<scheduler::GroupSpec>();
  EXPECT_EQ(group.name, "blue:web");
  EXPECT_EQ(Next<scheduler::QuotaSpec>().tenant, "blue");
  const auto vm = Next<scheduler::VmSpec>();
  EXPECT_EQ(vm.huge_page_mib, 2u);
  EXPECT_TRUE(Next<scheduler::VmSpec>() == scheduler::VmSpec{});
  const auto request = Next<scheduler::PlaceRequest>();
  EXPECT_TRUE(request.vm == vm);
  const auto moving = Next<Scheduler::VmRecord>();
  EXPECT_TRUE(moving.request == request);
  EXPECT_EQ(moving.target_node, "b");
  EXPECT_TRUE(Next<Scheduler::VmRecord>().options.disks_moved);

  Scheduler loaded;
  ASSERT_EQ(Decode(rest_, loaded), absl::OkStatus());
  EXPECT_EQ(rest_, "");
  const scheduler::Fleet& fleet = loaded.fleet();
  EXPECT_TRUE(fleet.spec(fleet.Find("a")) == node);
  EXPECT_THAT(loaded.ListGroups(), testing::ElementsAre(group));
  EXPECT_EQ(fleet.failover_reserve_percent(), 25u);
  EXPECT_EQ(loaded.VmsOn(fleet.Find("c")).size(), 900u);
  const scheduler::PlacedVm booked = loaded.FindById(7000).value();
  Scheduler::VmRecord record;
  ASSERT_EQ(loaded.GetRecord(booked, record), absl::OkStatus());
  EXPECT_TRUE(record == moving);

  EXPECT_EQ(loaded.ConfirmMove(loaded.FindMove(booked).value()).value().node(), fleet.Find("b"));
  const auto added =
      loaded.AddNode({.name = "later", .capacity = {.vcpu_milli = 8000, .memory_mib = 8192}});
  ASSERT_EQ(added.status(), absl::OkStatus());
  const auto placed = loaded.Place({.vm = {.resources = {.vcpu_milli = 1000, .memory_mib = 1024}}});
  ASSERT_EQ(placed.status(), absl::OkStatus());
  EXPECT_EQ(placed->node(), fleet.Find("later"));
}

INSTANTIATE_TEST_SUITE_P(Releases, StoredSchedulerTest, ArchivesOf("scheduler"), ReleaseName);

}  // namespace
}  // namespace blixard::stored_data
