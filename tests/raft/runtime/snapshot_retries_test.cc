#include "raft/runtime/snapshots/snapshot_retries.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "absl/status/status.h"

namespace blixard::raft {
namespace {

class SnapshotRetriesTest : public ::testing::Test {
 protected:
  // Fails a transfer, and returns the ticks until that is reported.
  int Fail() {
    if (retries_.OnTransferEnd(peers_[0].id, absl::UnavailableError("refused"))) return 0;
    int ticks = 1;
    while (ticks < 100 && retries_.Tick(peers_).empty()) ++ticks;
    return ticks;
  }

  SnapshotRetries retries_{6};
  std::vector<PeerStatus> peers_ = [] {
    PeerStatus peer;
    peer.id = ReplicaId{2};
    peer.state = ProgressState::kSnapshot;
    return std::vector{peer};
  }();
};

TEST_F(SnapshotRetriesTest, DelayDoublesUpToTheLimitAndSuccessResetsIt) {
  for (const int ticks : {0, 1, 2, 4, 6, 6}) EXPECT_EQ(Fail(), ticks);
  EXPECT_THAT(retries_.Tick(peers_), ::testing::IsEmpty()) << "each failure is reported once";
  EXPECT_EQ(retries_.Errors()[ReplicaId{2}], "refused");
  EXPECT_TRUE(retries_.OnTransferEnd(ReplicaId{2}, absl::OkStatus()));
  EXPECT_TRUE(retries_.empty());
  EXPECT_EQ(Fail(), 0);
}

TEST_F(SnapshotRetriesTest, PeerIsForgottenOnceItReplicatesOrLeadershipEnds) {
  Fail();
  retries_.Tick({});
  EXPECT_TRUE(retries_.empty());
  Fail();
  peers_[0].state = ProgressState::kReplicate;
  retries_.Tick(peers_);
  EXPECT_TRUE(retries_.empty());
}

TEST_F(SnapshotRetriesTest, PeerThatIsOutrunByCompactionHasAnErrorUntilItCatchesUp) {
  const auto deliver = [&](uint64_t snapshot) {
    retries_.OnTransferBegin(peers_[0].id, LogIndex{snapshot});
    retries_.OnTransferEnd(peers_[0].id, absl::OkStatus(), LogIndex{snapshot + 50});
    retries_.Tick(peers_);
    return retries_.Errors().size();
  };
  peers_[0].recent_active = true;
  EXPECT_EQ(deliver(100), 0U);
  EXPECT_EQ(deliver(100), 0U) << "the same one again";
  EXPECT_EQ(deliver(200), 1U);
  EXPECT_FALSE(retries_.has_failures());
  peers_[0].state = ProgressState::kReplicate;
  peers_[0].match = LogIndex{249};
  retries_.Tick(peers_);
  EXPECT_THAT(retries_.Errors()[peers_[0].id], ::testing::HasSubstr("compacted"));
  peers_[0].match = LogIndex{250};
  retries_.Tick(peers_);
  EXPECT_TRUE(retries_.empty());

  EXPECT_EQ(deliver(300), 0U);
  peers_[0].recent_active = false;
  retries_.Tick(peers_);
  peers_[0].recent_active = true;
  EXPECT_EQ(deliver(400), 0U) << "it was down meanwhile";
}

}  // namespace
}  // namespace blixard::raft
