// A replica that is started where no further thread can be had.
#include "raft/runtime/replica/shortage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <latch>
#include <memory>
#include <new>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/local_transport.h"
#include "raft/runtime/replica/worker_pool.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/string_state_machine.h"
#include "tests/raft/runtime/scarce_threads.h"
#include "tests/raft/storage/volatile_directory.h"

namespace blixard::raft {
namespace {

using ::testing::HasSubstr;

class Silent final : public StringStateMachine {
  std::string CarryOut(absl::string_view) override { return "ok"; }
  std::string Save() override { return "state"; }
  absl::Status Load(absl::string_view) override { return absl::OkStatus(); }
};

TEST(ShortageTest, StartWithoutThreadsIsAnErrorAndWorksLater) {
  LocalTransport network;
  Silent machine;
  VolatileDirectory directory;
  ReplicaConfig config{.cluster = ClusterId{17}, .id = ReplicaId{1}};
  config.voters = {ReplicaId{1}};
  const auto start = [&](int threads) {
    const ScarceThreads few(threads);
    return ReplicaOnDisk::Start(config, {.directory = directory.path()},
                                {.transport = network, .state_machine = machine}, nullptr);
  };
  int refused = 0;
  auto started = start(0);
  for (; !started.ok() && refused < 100; started = start(refused)) {
    EXPECT_EQ(started.status().code(), absl::StatusCode::kResourceExhausted);
    EXPECT_THAT(std::string(started.status().message()), HasSubstr("replica 1 of cluster 17"));
    ++refused;
  }
  ASSERT_TRUE(started.ok()) << started.status();
  EXPECT_GE(refused, 2) << "a replica has several threads";
  while (!ProposeAndWait((*started)->replica(), "x").ok()) absl::SleepFor(absl::Milliseconds(1));
}

TEST(ShortageTest, PoolOnDemandRunsItsJobOnceAThreadCanBeStarted) {
  std::latch ran(1);
  WorkerPool pool(2, WorkerPool::OnDemand{});
  Job job(&pool, [&] { ran.count_down(); });
  {
    const ScarceThreads none(0);
    job.Wake();
    pool.RetryStart();
    EXPECT_FALSE(ran.try_wait());
  }
  pool.RetryStart();
  ran.wait();
}

TEST(ShortageTest, LackOfMemoryIsAnErrorToo) {
  const absl::StatusOr<int> got =
      ShortageAsStatus("a part", []() -> absl::StatusOr<int> { throw std::bad_alloc(); });
  EXPECT_THAT(std::string(got.status().message()), HasSubstr("a part: want memory"));
  EXPECT_EQ(*ShortageAsStatus("a part", []() -> absl::StatusOr<int> { return 3; }), 3);
}

}  // namespace
}  // namespace blixard::raft
