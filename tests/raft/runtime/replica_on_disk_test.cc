#include "raft/runtime/replica_on_disk.h"

#include <glog/logging.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "memory_optimization/buffer_pool.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/string_state_machine.h"
#include "tests/raft/runtime/log_lines.h"
#include "tests/raft/runtime/replica_group.h"
#include "tests/raft/runtime/stateless_machine.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::raft {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class Text : public StringStateMachine {
  std::string CarryOut(absl::string_view request) override {
    text_.append(request.data(), request.size());
    return text_;
  }
  std::string Save() override { return text_; }
  absl::Status Load(absl::string_view state) override {
    text_ = std::string(state);
    return absl::OkStatus();
  }

  std::string text_;
};

class ReplicaOnDiskTest : public ::testing::Test {
 protected:
  // A lone voter.
  absl::StatusOr<std::unique_ptr<ReplicaOnDisk>> Start(
      Text& text, uint64_t cluster = 1,
      std::function<void(const absl::Status&)> on_failure = nullptr) {
    ReplicaConfig config{.cluster = ClusterId{cluster}, .id = ReplicaId{1}};
    config.voters = voters_;
    config.tick = absl::Milliseconds(1);
    config.snapshot_entries = snapshot_entries_;
    return ReplicaOnDisk::Start(config, {.directory = directory_, .segment_bytes = segment_bytes_},
                                {.transport = network_, .state_machine = text},
                                std::move(on_failure));
  }

  // Until it leads.
  static std::string Propose(Replica& replica, absl::string_view request) {
    for (const absl::Time end = absl::Now() + absl::Seconds(60); absl::Now() < end;) {
      const absl::StatusOr<std::string> outcome = ProposeAndWait(replica, request);
      if (outcome.ok()) return *outcome;
      absl::SleepFor(absl::Milliseconds(1));
    }
    return "no answer";
  }

  // Names ascend.
  std::string NewestSegment() const {
    std::string newest;
    for (const auto& file : std::filesystem::directory_iterator(directory_ + "/wal")) {
      if (file.path().extension() == ".wal") newest = std::max(newest, file.path().string());
    }
    return newest;
  }

  LocalTransport network_;
  VolatileDirectory volatile_;
  const std::string directory_ = volatile_.path() + "/replica";
  uint64_t segment_bytes_ = DiskOptions().segment_bytes;
  uint64_t snapshot_entries_ = 3;
  std::vector<ReplicaId> voters_ = {ReplicaId{1}};
};

TEST_F(ReplicaOnDiskTest, KeepsTheSegmentsAndBuffersThatASnapshotReleases) {
  class Forgetful : public StatelessMachine {
    void Apply(EntryId /*id*/, absl::string_view /*payload*/, OutcomeSink& /*outcomes*/) override {}
  } state_machine;
  constexpr size_t kSnapshotBytes = 8 << 20;
  ReplicaConfig config{.cluster = ClusterId{1}, .id = ReplicaId{1}, .voters = {ReplicaId{1}}};
  config.tick = absl::Milliseconds(1);
  config.max_request_bytes = 30'000;
  config.snapshot_bytes = kSnapshotBytes;
  config.max_retained_bytes = kSnapshotBytes / 8;
  auto started =
      ReplicaOnDisk::Start(config, {.directory = directory_, .segment_bytes = kSnapshotBytes / 4},
                           {.transport = network_, .state_machine = state_machine}, nullptr);
  ASSERT_TRUE(started.ok()) << started.status();
  memory::BufferPool& buffers = memory::BufferPool::Default();
  buffers.TrimIdle();
  const size_t usual_idle_bytes = buffers.options().max_retained_bytes + (1 << 20);
  const std::string request(config.max_request_bytes, 'x');
  bool keeps_buffers = false;
  bool keeps_segments = false;
  for (int i = 0; i < 3000 && !(keeps_buffers && keeps_segments); ++i) {
    ASSERT_EQ(Propose((*started)->replica(), request), "");
    keeps_buffers |= buffers.Stats().idle_bytes > usual_idle_bytes;
    size_t free_segments = 0;
    for (const auto& file : std::filesystem::directory_iterator(directory_ + "/wal")) {
      if (file.path().extension() == ".free") ++free_segments;
    }
    keeps_segments |= free_segments >= 4;
  }
  EXPECT_TRUE(keeps_buffers);
  EXPECT_TRUE(keeps_segments);
}

TEST_F(ReplicaOnDiskTest, StartsInANewDirectoryAndAgainWithWhatItHolds) {
  for (const char* expected : {"a", "aa", "aaa", "aaaa", "aaaaa", "aaaaaa"}) {
    Text text;
    auto started = Start(text);
    ASSERT_TRUE(started.ok()) << started.status();
    EXPECT_EQ(Propose((*started)->replica(), "a"), expected);
  }
  EXPECT_FALSE(std::filesystem::is_empty(directory_ + "/snapshots")) << "after every third entry";
}

TEST_F(ReplicaOnDiskTest, SegmentsMayHaveAnotherSizeAtEachStart) {
  constexpr uint64_t kSmallest = 68 << 10;  // an entry of max_batch_bytes, framed
  const std::string request(4000, 'a');
  std::string expected;
  for (const uint64_t size : {uint64_t{1} << 20, kSmallest, kSmallest, uint64_t{1} << 20}) {
    segment_bytes_ = size;
    Text text;
    auto started = Start(text);
    ASSERT_TRUE(started.ok()) << started.status();
    for (int i = 0; i < 30; ++i) {  // more than the smallest holds
      expected += request;
      ASSERT_EQ(Propose((*started)->replica(), request), expected) << size;
    }
    const std::string newest = NewestSegment();
    EXPECT_EQ(std::filesystem::file_size(newest), size) << newest;
  }
}

TEST_F(ReplicaOnDiskTest, SegmentsThatAreTooSmallAreRefusedBeforeAnythingIsWritten) {
  struct Case {
    uint64_t size;
    const char* error;
  };
  for (const Case& c : std::vector<Case>{
           {64 << 10, "segment_bytes: want at least 69632, as max_batch_bytes is 65536, got 65536"},
           {(68 << 10) + 1, "segment_bytes: want a multiple of 4096"},
           {0, "segment_bytes: want a multiple of 4096"}}) {
    segment_bytes_ = c.size;
    Text text;
    const absl::Status refused = Start(text).status();
    EXPECT_EQ(refused.code(), absl::StatusCode::kInvalidArgument);
    EXPECT_THAT(std::string(refused.message()), HasSubstr(c.error));
    EXPECT_FALSE(std::filesystem::exists(directory_));
  }
}

TEST_F(ReplicaOnDiskTest, SaysWhatACrashHadTornAndWhichSnapshotIsDamaged) {
  {
    Text text;
    auto started = Start(text);
    ASSERT_TRUE(started.ok()) << started.status();
    for (int i = 0; i < 10; ++i) Propose((*started)->replica(), "a");
    const auto has_snapshot = [&] {
      return (*started)->replica().Status().node.snapshot_index.value > 0;
    };
    while (!has_snapshot()) absl::SleepFor(absl::Milliseconds(1));
  }
  LogLines lines;
  {
    Text text;
    ASSERT_TRUE(Start(text).ok());
  }
  EXPECT_THAT(lines.text(), HasSubstr("replica 1 of cluster 1"));
  EXPECT_THAT(lines.text(), HasSubstr(directory_));
  EXPECT_THAT(lines.text(), Not(HasSubstr("set aside")));
  for (const auto& file : std::filesystem::directory_iterator(directory_ + "/snapshots")) {
    if (file.path().extension() != ".snapshot") continue;
    std::fstream(file.path(), std::ios::in | std::ios::out).seekp(40).put('X');
  }
  Text text;
  const auto started = Start(text);
  EXPECT_THAT(lines.text(), HasSubstr("set aside"));
}

// Whatever somebody does to it: nothing more is acknowledged, and whoever listens is told what is
// gone, also when nothing is written.
TEST_F(ReplicaOnDiskTest, StopsWhenItsDirectoryIsTakenAway) {
  const auto remove = [](const std::string& path) {
    std::error_code busy;
    do {  // while the replica makes files in it
      busy.clear();
      std::filesystem::remove_all(path, busy);
    } while (busy);
  };
  struct Case {
    std::string gone;
    std::function<void()> act;
    bool log_is_kept = false;  // so that what is acknowledged for another moment is not lost
  };
  for (const Case& c : std::vector<Case>{
           {"", [&] { remove(directory_); }},
           {"/wal", [&] { remove(directory_ + "/wal"); }},
           {"/snapshots", [&] { remove(directory_ + "/snapshots"); }, true},
           {"/wal", [&] { std::filesystem::rename(directory_, directory_ + ".moved"); }, true}}) {
    for (const bool idle : {true, false}) {
      std::promise<absl::Status> failure;
      Text text;
      auto started = Start(text, 1, [&](const absl::Status& status) { failure.set_value(status); });
      ASSERT_TRUE(started.ok()) << started.status();
      Replica& replica = (*started)->replica();
      Propose(replica, "a");
      c.act();
      if (!idle) {
        while (ProposeAndWait(replica, "b").ok()) EXPECT_TRUE(c.log_is_kept) << c.gone;
      }
      const absl::Status told = failure.get_future().get();
      EXPECT_EQ(told.code(), absl::StatusCode::kDataLoss) << told;
      EXPECT_THAT(std::string(told.message()), HasSubstr(directory_ + c.gone));
      started->reset();
      remove(directory_);
      remove(directory_ + ".moved");
    }
  }
}

TEST_F(ReplicaOnDiskTest, RefusesAnothersDataAndADirectoryThatIsInUse) {
  Text text, other;
  auto started = Start(text);
  ASSERT_TRUE(started.ok()) << started.status();
  EXPECT_EQ(Start(other).status().code(), absl::StatusCode::kUnavailable);
  started->reset();
  EXPECT_EQ(Start(other, 2).status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Start(other, 0).status().code(), absl::StatusCode::kInvalidArgument);
}

TEST_F(ReplicaOnDiskTest, RefusesToStartWithoutItsLogUntilTheLogIsBack) {
  Text first, second;
  EXPECT_EQ(Propose(Start(first).value()->replica(), "a"), "a");
  const std::string log = directory_ + "/wal";
  std::filesystem::rename(log, log + ".moved");
  EXPECT_EQ(Start(second).status().code(), absl::StatusCode::kDataLoss);
  std::filesystem::create_directory(log);
  EXPECT_THAT(Start(second).status().ToString(), HasSubstr(log + " are missing"));
  std::filesystem::rename(log + ".moved", log);
  EXPECT_EQ(Propose(Start(second).value()->replica(), "b"), "ab");
}

TEST_F(ReplicaOnDiskTest, FounderRestartsWithoutVotersOnlyByItsRecord) {
  snapshot_entries_ = 1000;
  for (const char* expected : {"a", "aa", "aaa"}) {
    Text text;
    const auto started = Start(text);
    ASSERT_TRUE(started.ok()) << started.status();
    EXPECT_EQ(Propose((*started)->replica(), "a"), expected);
    voters_.clear();
  }
  const std::string record = directory_ + "/wal/INITIAL_VOTERS";
  std::filesystem::remove(record);
  Text text;
  EXPECT_EQ(Start(text).status().code(), absl::StatusCode::kDataLoss);
  EXPECT_FALSE(std::filesystem::exists(record));
}

TEST_F(ReplicaOnDiskTest, RecordOfAnEmptyLogMakesNoFounder) {
  Text text;
  voters_.push_back(ReplicaId{2});
  ASSERT_TRUE(Start(text).ok());
  voters_.clear();
  EXPECT_TRUE(Start(text).value()->replica().Status().node.configuration.IsEmpty());
}

TEST_F(ReplicaOnDiskTest, LoneFounderOfAGrownGroupIsWarnedUntilItIsConfiguredToJoin) {
  snapshot_entries_ = 1000;
  const auto run = [&](const std::function<void(Replica&)>& step) {
    const LogLines lines;
    Text text;
    const auto started = Start(text).value();
    Propose(started->replica(), "a");
    step(started->replica());
    absl::SleepFor(absl::Milliseconds(5));  // the next round then has a tick
    Propose(started->replica(), "a");
    return lines.text();
  };
  const auto warns = HasSubstr("would bootstrap a second cluster");
  EXPECT_THAT(run([](Replica&) {}), Not(warns));
  EXPECT_THAT(
      run([](Replica& replica) {
        EXPECT_TRUE(ChangeMembersAndWait(
                        replica, {.changes = {{MemberChangeType::kAddLearner, ReplicaId{2}}}})
                        .ok());
      }),
      warns);
  EXPECT_THAT(run([](Replica&) {}), warns);
  voters_.clear();
  EXPECT_THAT(run([](Replica&) {}), Not(warns));
}

TEST_F(ReplicaOnDiskTest, VoterOnAnEmptyDiskIsLoggedByBothSidesAndRefusesReads) {
  const LogLines lines;
  std::array<Text, 4> texts;
  std::array<std::unique_ptr<ReplicaOnDisk>, 4> members;
  const auto start = [&](size_t slot, ReplicaId id) {
    members.at(slot) =
        ReplicaOnDisk::Start(
            {.cluster = ClusterId{1},
             .id = id,
             .voters = {ReplicaId{1}, ReplicaId{2}, ReplicaId{3}},
             .tick = absl::Milliseconds(10),
             .election_ticks = 30,
             .priority = slot == 0 ? kHighestPriority : 0},
            {.directory = directory_ + std::to_string(slot), .segment_bytes = 1 << 20},
            {.transport = network_, .state_machine = texts.at(slot)}, nullptr)
            .value();
    network_.Connect(id, members.at(slot)->replica());
  };
  for (size_t slot = 0; slot < 3; ++slot) start(slot, ReplicaId{slot + 1});
  ReplicaGroup::Await(
      [&] { return members[2]->replica().Status().node.configuration.feature_level.raft > 0; },
      "level 1");
  network_.Disconnect(ReplicaId{3});
  start(3, ReplicaId{3});
  for (const char* line : {"replica 3 of cluster 1 has an empty data directory",
                           "on the one with the highest last term, then index",
                           "replica 3 of cluster 1 lost acknowledged log entries"})
    ReplicaGroup::Await([&] { return lines.text().find(line) != std::string::npos; }, line);
  EXPECT_EQ(AwaitReadable(members[3]->replica(), absl::Seconds(30)).code(),
            absl::StatusCode::kUnavailable);
  for (const uint64_t id : {1, 2, 3}) network_.Disconnect(ReplicaId{id});
}

}  // namespace
}  // namespace blixard::raft
