#include "scheduler/replicated/store/change_feed.h"

#include <gtest/gtest.h>

#include <vector>

namespace blixard::scheduler {
namespace {

StateChange Of(uint64_t vm) { return {.kind = StateChange::Kind::kVm, .vm = VmId{vm}}; }

std::vector<uint64_t> After(const ChangeFeed& feed, uint64_t index) {
  std::vector<uint64_t> vms;
  feed.ForEachAfter({index}, [&](const StateChange& change) {
    vms.push_back(static_cast<uint64_t>(change.vm));
    return true;
  });
  return vms;
}

TEST(ChangeFeedTest, TellsWhatCameBehindAnEntry) {
  ChangeFeed feed(4);
  feed.Add(Of(1));
  feed.EndEntry({10});
  EXPECT_EQ(After(feed, 0), (std::vector<uint64_t>{1}));
  feed.Add(Of(2));
  feed.Add(Of(3));
  EXPECT_EQ(After(feed, 0), (std::vector<uint64_t>{1})) << "the entry is not applied yet";
  feed.EndEntry({12});
  EXPECT_EQ(After(feed, 10), (std::vector<uint64_t>{2, 3}));
  EXPECT_EQ(After(feed, 11), (std::vector<uint64_t>{2, 3}));
  EXPECT_EQ(After(feed, 12), std::vector<uint64_t>());
  EXPECT_EQ(feed.begin(), raft::LogIndex{0});
}

TEST(ChangeFeedTest, ForgetsTheOldestAndSaysSo) {
  ChangeFeed feed(4);
  for (uint64_t index = 1; index <= 6; ++index) {
    feed.Add(Of(index));
    feed.EndEntry({index});
  }
  EXPECT_GE(feed.begin(), raft::LogIndex{2});
  EXPECT_LE(feed.begin(), raft::LogIndex{3});
  EXPECT_EQ(After(feed, 3), (std::vector<uint64_t>{4, 5, 6}));
  EXPECT_DEATH(After(feed, 1), "forgotten");
}

TEST(ChangeFeedTest, WhatIsTakenBackNeverHappened) {
  ChangeFeed feed(4);
  feed.Add(Of(1));
  const uint64_t mark = feed.mark();
  feed.Add(Of(2));
  feed.Undo(mark);
  feed.EndEntry({1});
  EXPECT_EQ(After(feed, 0), (std::vector<uint64_t>{1}));
}

TEST(ChangeFeedTest, ChangesOfOneVmInARowAreOne) {
  ChangeFeed feed(4);
  feed.Add(Of(1));
  StateChange last = Of(1);
  last.resources.vcpu_milli = 7;
  feed.Add(last);
  feed.EndEntry({1});
  feed.Add(last);
  feed.EndEntry({2});
  EXPECT_EQ(After(feed, 0), (std::vector<uint64_t>{1, 1}));
}

TEST(ChangeFeedTest, ASnapshotBringsNoChanges) {
  ChangeFeed feed(4);
  feed.Add(Of(1));
  feed.EndEntry({1});
  feed.Restart({50});
  EXPECT_EQ(feed.begin(), raft::LogIndex{50});
  EXPECT_EQ(After(feed, 50), std::vector<uint64_t>());
}

}  // namespace
}  // namespace blixard::scheduler
