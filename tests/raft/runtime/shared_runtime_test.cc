// A replica that waits for its disk holds no shared worker.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/pass_through_planner.h"
#include "raft/runtime/replica/running_replica.h"
#include "tests/raft/runtime/replica_group.h"

namespace blixard::raft {
namespace {

// The only voter of its group, on a disk of its own.
struct PooledReplica {
  PooledReplica(SharedRuntime& runtime, absl::Duration tick) {
    const ReplicaConfig config = {.cluster = ClusterId{1},
                                  .id = ReplicaId{1},
                                  .voters = {ReplicaId{1}},
                                  .tick = tick,
                                  .snapshot_bytes_per_tick = 64 << 10,
                                  .async_tasks = true};
    replica = RunningReplica::Make(config, {*log.wal, transport, planner, state, snapshots.get()},
                                   std::move(log.recovered), nullptr, &runtime)
                  .value();
    static_cast<RunningReplica&>(*replica).StartTicking();
    replica->Request({.kind = ReplicaRequest::Kind::kCampaign});
    ReplicaGroup::Await([this] { return Write(absl::Minutes(1)); }, "a leader");
  }

  bool Write(absl::Duration limit) const {
    return ProposeAndWait(*replica, std::string(4000, 'x'), limit).ok();
  }
  void AwaitSnapshot() const {
    ReplicaGroup::Await([this] { return snapshots->newest().has_value(); }, "a snapshot");
  }

  MemoryFileSystem disk;
  OpenedWal log = Wal::Open(disk, memory::BufferPool::Default(),
                            {.directory = "/wal",
                             .cluster = ClusterId{1},
                             .replica = ReplicaId{1},
                             .segment_bytes = 128 << 10,
                             .reserve_bytes = 0})
                      .value();
  std::unique_ptr<SnapshotStore> snapshots =
      SnapshotStore::Open(disk, {.directory = "/snapshots", .cluster = ClusterId{1}}).value();
  LocalTransport transport;
  PassThroughPlanner planner;
  JournalStateMachine state;
  std::unique_ptr<Replica> replica;
};

TEST(SharedRuntimeTest, FullDiskDoesNotStopTheLogOfAnother) {
  SharedRuntime runtime({.self = ReplicaId{1}});
  PooledReplica full(runtime, absl::Milliseconds(5));
  const PooledReplica healthy(runtime, absl::Milliseconds(5));
  full.disk.set_capacity_bytes(full.disk.used_bytes());
  ReplicaGroup::Await([&] { return !full.Write(absl::Milliseconds(500)); }, "a write that waits");
  EXPECT_TRUE(healthy.Write(absl::Minutes(1)));
  full.disk.set_capacity_bytes(UINT64_MAX);
  EXPECT_TRUE(full.Write(absl::Minutes(1)));
}

TEST(SharedRuntimeTest, RateLimitDelaysOnlyTheSameReplicasNextSnapshot) {
  SharedRuntime runtime({.self = ReplicaId{1}});
  const PooledReplica limited(runtime, absl::Hours(1));
  const PooledReplica other(runtime, absl::Milliseconds(5));
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(limited.Write(absl::Minutes(1)));
  limited.replica->Request({.kind = ReplicaRequest::Kind::kTakeSnapshot});
  ReplicaGroup::Await([&] { return limited.replica->Status().counters.snapshots.taken == 1; },
                      "a snapshot");
  ASSERT_TRUE(limited.Write(absl::Minutes(1)));
  limited.replica->Request({.kind = ReplicaRequest::Kind::kTakeSnapshot});
  ASSERT_TRUE(limited.Write(absl::Minutes(1)));
  other.replica->Request({.kind = ReplicaRequest::Kind::kTakeSnapshot});
  other.AwaitSnapshot();
  EXPECT_EQ(limited.replica->Status().counters.snapshots.taken, 1U);
}

}  // namespace
}  // namespace blixard::raft
