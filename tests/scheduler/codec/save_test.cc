// The contract of Scheduler::Save and Scheduler::Load.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/codec.h"
#include "tests/scheduler/codec/samples.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kVersionByte = 7;

PlaceRequest SmallVm(uint64_t id = 0) { return {.vm = {.resources = {1000, 1024}}, .id = id}; }

Scheduler WithNodes(const std::vector<std::string>& names, const SchedulerOptions& options = {}) {
  Scheduler scheduler(options);
  for (const std::string& name : names) {
    EXPECT_TRUE(scheduler.AddNode({.name = name, .capacity = {4'000'000, 4'000'000}}).ok());
  }
  return scheduler;
}

// Its save has several blocks.
Scheduler WithManyVms() {
  Scheduler scheduler = WithNodes({"a", "b"});
  for (uint64_t id = 1; id <= 3000; ++id) EXPECT_TRUE(scheduler.Place(SmallVm(id)).ok());
  return scheduler;
}

// Loads into a scheduler with a VM, which must stay as it is.
absl::StatusCode CodeOfRefusedLoad(absl::string_view bytes) {
  Scheduler target = WithNodes({"kept"});
  const PlacedVm vm = target.Adopt({.vm = SmallVm().vm, .node = "kept"}).value();
  const std::string before = Encoded(target);
  const absl::Status status = DecodeAll(bytes, target);
  EXPECT_EQ(Encoded(target), before);
  EXPECT_EQ(target.TryRemove(vm), absl::OkStatus());
  return status.code();
}

TEST(SaveTest, AnEmptySaveReplacesEverything) {
  Scheduler target = SampleScheduler();
  ASSERT_EQ(DecodeAll(Encoded(Scheduler()), target), absl::OkStatus());
  EXPECT_EQ(target.fleet().size(), 0);
  EXPECT_EQ(Encoded(target), Encoded(Scheduler()));
}

TEST(SaveTest, EqualBookingsGiveEqualBytes) {
  const auto build = [](const std::vector<std::string>& names) {
    Scheduler scheduler = WithNodes(names);
    for (const std::string& name : names) {
      absl::Status status = scheduler.SetPool({.name = name});
      status.Update(scheduler.DefineGroup(name, {{}}));
      status.Update(scheduler.SetQuota(name, {.amounts = {}}));
      for (const std::string& node : names) {
        status.Update(scheduler.Adopt({.vm = SmallVm().vm, .tenant = name, .node = node}).status());
      }
      EXPECT_EQ(status, absl::OkStatus());
    }
    return scheduler;
  };
  Scheduler other = build({"c", "a", "b"});
  const NodeId passing = other.AddNode({.name = "passing", .capacity = {1000, 1024}}).value();
  other.Remove(other.Place({.vm = SmallVm().vm, .tenant = "gone", .id = 5}).value());
  ASSERT_EQ(other.RemoveNode(passing), absl::OkStatus());
  ASSERT_EQ(other.SetOptions(other.FindBySlot(0).value(), {}), absl::OkStatus());
  EXPECT_EQ(Encoded(other), Encoded(build({"a", "b", "c"})));
}

TEST(SaveTest, FleetKeepsItsAddressAcrossLoadAndAssignment) {
  Scheduler scheduler;
  const Fleet* const fleet = &scheduler.fleet();
  ASSERT_EQ(DecodeAll(Encoded(WithNodes({"a"})), scheduler), absl::OkStatus());
  ASSERT_EQ(&scheduler.fleet(), fleet);
  EXPECT_EQ(fleet->size(), 1U);
  scheduler = WithNodes({"a", "b"});
  ASSERT_EQ(&scheduler.fleet(), fleet);
  EXPECT_EQ(fleet->size(), 2U);
}

TEST(SaveTest, StreamsAndStopsAtTheFirstErrorOfTheWriter) {
  const Scheduler scheduler = WithManyVms();
  int pieces = 0;
  ASSERT_TRUE(scheduler
                  .Save([&](absl::string_view bytes) {
                    EXPECT_LT(bytes.size(), 65 << 10);
                    ++pieces;
                    return absl::OkStatus();
                  })
                  .ok());
  ASSERT_GT(pieces, 4);
  for (int failing = 1; failing <= pieces; ++failing) {
    int calls = 0;
    const auto write = [&](absl::string_view /*bytes*/) {
      return ++calls == failing ? absl::AbortedError("full") : absl::OkStatus();
    };
    EXPECT_EQ(scheduler.Save(write), absl::AbortedError("full"));
    EXPECT_EQ(calls, failing);
  }
}

TEST(LoadTest, TakesPiecesOfAnySizeAndNothingBeyondTheSave) {
  const std::string save = Encoded(WithManyVms());
  const std::string stream = save + "what follows";
  for (const size_t piece : {size_t{1}, size_t{1000}, stream.size()}) {
    absl::string_view in = stream;
    const auto read = [&](absl::Span<char> into) -> absl::StatusOr<size_t> {
      EXPECT_FALSE(into.empty());
      const size_t bytes = in.copy(into.data(), std::min(piece, into.size()));
      in.remove_prefix(bytes);
      return bytes;
    };
    Scheduler loaded;
    ASSERT_EQ(loaded.Load(read), absl::OkStatus());
    EXPECT_EQ(in, "what follows");
    EXPECT_TRUE(Encoded(loaded) == save);
  }
}

TEST(LoadTest, ReturnsTheErrorOfTheReader) {
  Scheduler target = SampleScheduler();
  const auto read = [](absl::Span<char> /*into*/) -> absl::StatusOr<size_t> {
    return absl::AbortedError("gone");
  };
  EXPECT_EQ(target.Load(read), absl::AbortedError("gone"));
  EXPECT_EQ(Encoded(target), Encoded(SampleScheduler()));
}

TEST(LoadTest, EveryTruncationAndEveryFlippedByteChangesNothing) {
  const std::string save = Encoded(SampleScheduler());
  for (size_t i = 0; i < save.size(); ++i) {
    EXPECT_EQ(CodeOfRefusedLoad(save.substr(0, i)), absl::StatusCode::kDataLoss) << i;
    std::string flipped = save;
    flipped[i] ^= 0x40;
    EXPECT_EQ(CodeOfRefusedLoad(flipped),
              i == kVersionByte ? absl::StatusCode::kUnimplemented : absl::StatusCode::kDataLoss)
        << i;
  }
}

TEST(LoadTest, NoticesAMissingBlock) {
  std::vector<std::string> pieces;
  ASSERT_TRUE(WithManyVms()
                  .Save([&](absl::string_view bytes) {
                    pieces.emplace_back(bytes);
                    return absl::OkStatus();
                  })
                  .ok());
  for (const std::string& missing : pieces) {
    std::string rest;
    for (const std::string& piece : pieces) rest += &piece == &missing ? "" : piece;
    EXPECT_EQ(CodeOfRefusedLoad(rest), absl::StatusCode::kDataLoss);
  }
}

TEST(LoadTest, RefusesNewerAndInvalidValuesBehindAMatchingChecksum) {
  std::string pool = Encoded(SamplePool());
  Scheduler loaded;
  EXPECT_EQ(DecodeAll(SaveOfValues(pool), loaded), absl::OkStatus());
  for (const std::string& invalid :
       {Encoded(SampleRecord()), Encoded(VmSpec{}), Encoded(PoolSpec{})}) {
    EXPECT_EQ(CodeOfRefusedLoad(SaveOfValues(pool + invalid)), absl::StatusCode::kDataLoss);
  }
  pool[0] = 2;
  EXPECT_EQ(CodeOfRefusedLoad(SaveOfValues(pool)), absl::StatusCode::kUnimplemented);
}

TEST(LoadTest, KeepsThePluginsOfTheTarget) {
  Scheduler target;
  const auto reject = [](const auto&... /*arguments*/) { return false; };
  ASSERT_EQ(target.AddPlugin({.name = "closed", .filter = reject}), absl::OkStatus());
  ASSERT_EQ(DecodeAll(Encoded(WithManyVms()), target), absl::OkStatus());
  EXPECT_NE(target.Place(SmallVm()).status().message().find("closed"), absl::string_view::npos);
}

TEST(LoadTest, KeepsTheOptionsAndResetsTheLearntState) {
  const std::vector<std::string> names = {"a", "b", "c", "d", "e"};
  const auto place_at_random = [](Scheduler& scheduler) {
    PlaceRequest request = SmallVm();
    request.vm.policy = "random";
    std::string nodes;
    for (int i = 0; i < 30; ++i) {
      absl::StrAppend(&nodes, scheduler.fleet().name(scheduler.Place(request).value().node()));
    }
    return nodes;
  };
  Scheduler target = WithNodes(names, {.seed = 7});
  const std::string first = place_at_random(target);
  Scheduler source = WithNodes(names, {.seed = 8});
  ASSERT_EQ(DecodeAll(Encoded(source), target), absl::OkStatus());
  EXPECT_EQ(place_at_random(target), first);
  EXPECT_NE(place_at_random(source), first);
}

TEST(LoadTest, EarlierHandlesAreStale) {
  Scheduler scheduler = WithNodes({"a"});
  const PlacedVm before = scheduler.Place(SmallVm(1)).value();
  ASSERT_EQ(DecodeAll(Encoded(scheduler), scheduler), absl::OkStatus());
  EXPECT_EQ(scheduler.TryRemove(before).code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(scheduler.Place(SmallVm(1)).status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_EQ(scheduler.TryRemove(scheduler.FindById(1).value()), absl::OkStatus());
  EXPECT_TRUE(scheduler.Place(SmallVm(1)).ok());
}

TEST(LoadTest, AMoveInFlightCanBeConfirmedOrAborted) {
  Scheduler source = WithNodes({"b", "a"});
  const PlacedVm placed = source.Adopt({.vm = SmallVm().vm, .node = "a", .id = 1}).value();
  EXPECT_FALSE(source.FindMove(placed).has_value());
  const Move begun = source.BeginMoves(source.PlanMigration(placed).value()).value().front();
  EXPECT_TRUE(source.FindMove(placed) == begun);
  for (const bool confirms : {true, false}) {
    const auto end = [&](Scheduler& scheduler, const Move& move) {
      return confirms ? scheduler.ConfirmMove(move).status() : scheduler.AbortMove(move);
    };
    Scheduler loaded;
    ASSERT_EQ(DecodeAll(Encoded(source), loaded), absl::OkStatus());
    EXPECT_FALSE(loaded.FindMove(placed).has_value());
    const PlacedVm vm = loaded.FindById(1).value();
    EXPECT_EQ(end(loaded, loaded.FindMove(vm).value()), absl::OkStatus());
    EXPECT_FALSE(loaded.FindMove(vm).has_value());
    Scheduler expected = source;
    EXPECT_EQ(end(expected, begun), absl::OkStatus());
    EXPECT_EQ(Encoded(loaded), Encoded(expected));
  }
}

}  // namespace
}  // namespace blixard::scheduler
