#include <gtest/gtest.h>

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
