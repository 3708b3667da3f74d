#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>

#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/found_group.h"
#include "raft/storage/posix_file.h"
#include "rpc/transport/multi_raft.h"
#include "tests/raft/runtime/durable_counter.h"
#include "tests/rpc/transport/group_fixture.h"

namespace blixard::rpc {
namespace {

class MultiRaftCheckpointTest : public GroupLifecycleTest {
 protected:
  ~MultiRaftCheckpointTest() override {
    is_slow_ = false;
    for (auto& [id, host] : hosts_) host->Stop();  // before the state machines are destroyed
  }

  raft::CounterDatabase& DatabaseOf(uint64_t host, uint64_t group) {
    return databases_[{host, group}];
  }

  absl::Status Open(uint64_t host, uint64_t group,
                    decltype(&MultiRaft::AddGroup) call = &MultiRaft::AddGroup) {
    config_.cluster = raft::ClusterId{group};
    config_.id = raft::ReplicaId{host};
    config_.voters.assign(host == 1 ? 1 : 0, raft::ReplicaId{1});
    return (*hosts_[host].*call)(
               config_, {.directory = Path(host, config_.cluster), .reserve_bytes = 0},
               {.state_machine = counters_.emplace_back(DatabaseOf(host, group))}, nullptr)
        .status();
  }

  void WriteTo(uint64_t group) const {
    Await([&] { return raft::ProposeAndWait(*At(1, raft::ClusterId{group}), "+").ok(); });
  }

  // Groups 2 to 4 get a member on host 2. Their copies or restores on `slow_host` then take all
  // threads that they can, until `is_slow_` is cleared.
  void BlockScansOf(uint64_t slow_host) {
    options_.apply_threads = options_.snapshot_threads = 1;
    config_.checkpoints = true;
    config_.snapshot_entries = 2;
    StartAll(2);
    for (uint64_t group = 2; group <= 4; ++group) {
      DatabaseOf(slow_host, group).on_scan = [this] {
        ++scans_;
        Await([this] { return !is_slow_; });
      };
      for (const uint64_t host : {1, 2}) ASSERT_EQ(Open(host, group), absl::OkStatus());
      raft::Replica& leader = *At(1, raft::ClusterId{group});
      while (leader.Status().counters.snapshots.taken == 0) WriteTo(group);
      ASSERT_EQ(
          raft::ChangeMembersAndWait(leader, {.changes = {{kAddLearner, raft::ReplicaId{2}}}}),
          absl::OkStatus());
    }
    Await([this] { return scans_ > 0; });
  }

  void AwaitCheckpoints(uint64_t host, uint64_t group) {
    const raft::ClusterId id{group};
    const uint64_t before = At(host, id)->Status().counters.snapshots.taken;
    Await([&] {
      return raft::ProposeAndWait(*At(host, id), "+").ok() &&
             At(host, id)->Status().counters.snapshots.taken >= before + 3;
    });
  }

  void ExpectNewMembersCatchUp() {
    is_slow_ = false;
    for (uint64_t group = 2; group <= 4; ++group) {
      Await([&] { return DatabaseOf(2, group).count() == DatabaseOf(1, group).count(); });
      EXPECT_EQ(DatabaseOf(1, group).Get(&raft::CounterDatabase::frozen), 1);
    }
  }

  std::atomic<bool> is_slow_ = true;
  std::atomic<int> scans_ = 0;
  std::map<std::pair<uint64_t, uint64_t>, raft::CounterDatabase> databases_;
  std::deque<raft::DurableCounter> counters_;
};

// There are more groups than transfer slots, and each keeps taking checkpoints while it waits.
TEST_F(MultiRaftCheckpointTest, BusyGroupsGetANewMemberAndReopen) {
  constexpr uint64_t kGroups = 8;
  StartAll(2);
  config_.checkpoints = true;
  config_.snapshot_entries = 2;
  for (uint64_t group = 1; group <= kGroups; ++group) {
    ASSERT_EQ(Open(1, group), absl::OkStatus());
  }
  for (uint64_t group = 1; group <= kGroups; ++group) {
    raft::Replica& leader = *At(1, raft::ClusterId{group});
    while (leader.Status().counters.snapshots.taken == 0) WriteTo(group);
    ASSERT_EQ(raft::ChangeMembersAndWait(leader, {.changes = {{kAddLearner, raft::ReplicaId{2}}}}),
              absl::OkStatus());
  }
  for (uint64_t group = 1; group <= kGroups; ++group) {
    ASSERT_EQ(Open(2, group), absl::OkStatus());
  }
  Await([&] {
    bool have_arrived = true;
    for (uint64_t group = 1; group <= kGroups; ++group) {
      WriteTo(group);
      have_arrived &= DatabaseOf(2, group).Get(&raft::CounterDatabase::restored) > 0;
    }
    return have_arrived;
  });
  Restart(1);
  for (uint64_t group = 1; group <= kGroups; ++group) {
    raft::CounterDatabase& database = DatabaseOf(1, group);
    const uint64_t count = database.count();
    ASSERT_EQ(Open(1, group, &MultiRaft::ReopenGroup), absl::OkStatus());
    WriteTo(group);
    EXPECT_EQ(database.count(), count + 1);
    Await([&] { return DatabaseOf(2, group).count() == count + 1; });
  }
}

TEST_F(MultiRaftCheckpointTest, CopiesStopNoGroupsCheckpoints) {
  BlockScansOf(1);
  ASSERT_EQ(Open(1, 1), absl::OkStatus());
  for (uint64_t group = 1; group <= 4; ++group) AwaitCheckpoints(1, group);
  ExpectNewMembersCatchUp();
}

TEST_F(MultiRaftCheckpointTest, RestoresStopNoOtherGroupsWrites) {
  BlockScansOf(2);
  config_.cluster = raft::ClusterId{1};
  config_.voters = {config_.id};
  ASSERT_EQ(hosts_[2]
                ->AddGroup(config_, {.directory = Path(2), .reserve_bytes = 0},
                           {.state_machine = counters_.emplace_back(DatabaseOf(2, 1))}, nullptr)
                .status(),
            absl::OkStatus());
  AwaitCheckpoints(2, 1);
  ExpectNewMembersCatchUp();
}

TEST_F(MultiRaftCheckpointTest, RestoresDelayNoNewMemberThatNeedsNoSnapshot) {
  BlockScansOf(2);
  config_.snapshot_entries = 1'000'000;
  for (const uint64_t host : {1, 2}) ASSERT_EQ(Open(host, 1), absl::OkStatus());
  WriteTo(1);
  ASSERT_EQ(raft::ChangeMembersAndWait(*At(1, raft::ClusterId{1}),
                                       {.changes = {{kAddLearner, raft::ReplicaId{2}}}}),
            absl::OkStatus());
  Await([&] { return DatabaseOf(2, 1).count() == DatabaseOf(1, 1).count(); });
  EXPECT_EQ(scans_, 1);
  ExpectNewMembersCatchUp();
}

TEST_F(MultiRaftCheckpointTest, FoundedGroupGetsANewMemberBesideTheFormerOne) {
  StartAll(2);
  config_.checkpoints = true;
  ASSERT_EQ(Open(1, 1), absl::OkStatus());
  WriteTo(1);
  DatabaseOf(2, 2).rows = DatabaseOf(1, 1).Get(&raft::CounterDatabase::rows);
  const uint64_t count = DatabaseOf(2, 2).count();
  raft::PosixFileSystem files;
  const raft::ClusterId founded{2};
  ASSERT_EQ(
      raft::FoundGroup(
          files, {.cluster = founded, .id = raft::ReplicaId{2}, .directory = Path(2, founded)},
          counters_.emplace_back(DatabaseOf(2, 2))),
      absl::OkStatus());
  ASSERT_EQ(Open(2, 2), absl::OkStatus());
  Restart(2);
  ASSERT_EQ(Open(2, 2, &MultiRaft::ReopenGroup), absl::OkStatus());

  config_.id = raft::ReplicaId{1};
  ASSERT_EQ(hosts_[1]
                ->AddGroup(config_, {.directory = Path(1, founded), .reserve_bytes = 0},
                           {.state_machine = counters_.emplace_back(DatabaseOf(1, 2))}, nullptr)
                .status(),
            absl::OkStatus());
  Await([&] { return raft::ProposeAndWait(*At(2, founded), "+").ok(); });
  ASSERT_EQ(raft::ChangeMembersAndWait(*At(2, founded), {.changes = {{kAddLearner, config_.id}}}),
            absl::OkStatus());
  Await([&] { return DatabaseOf(1, 2).count() == count + 1; });
  EXPECT_EQ(DatabaseOf(1, 1).count(), count);
}

}  // namespace
}  // namespace blixard::rpc
