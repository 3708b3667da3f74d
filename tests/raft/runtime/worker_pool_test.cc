#include "raft/runtime/replica/worker_pool.h"

#include <gtest/gtest.h>

#include <atomic>
#include <initializer_list>
#include <latch>
#include <thread>
#include <vector>

namespace blixard::raft {
namespace {

TEST(WorkerPoolTest, StepsNeverOverlapAndNoWakeIsLost) {
  constexpr int kWakes = 5000;
  WorkerPool pool(4);
  std::atomic<int> published = 0;
  std::atomic<int> seen = 0;
  std::atomic<int> running = 0;
  Job job(&pool, [&] {
    EXPECT_EQ(++running, 1);
    seen = published.load();
    --running;
  });
  const auto publish = [&] {
    for (int i = 0; i < kWakes; ++i) {
      ++published;
      job.Wake();
    }
  };
  {
    const std::jthread other(publish);
    publish();
  }
  while (seen < 2 * kWakes) std::this_thread::yield();
}

TEST(WorkerPoolTest, BusyJobTakesTurnsWithTheOthers) {
  WorkerPool pool(1);
  std::latch ran(1);
  Job busy(&pool, [&] { busy.Wake(); });
  Job other(&pool, [&] { ran.count_down(); });
  busy.Wake();
  other.Wake();
  ran.wait();
}

TEST(WorkerPoolTest, BlockedJobOfABurstDoesNotHoldUpTheNext) {
  WorkerPool pool(2);
  std::latch released(1);
  Job blocked(&pool, [&] { released.wait(); });
  Job releasing(&pool, [&] { released.count_down(); });
  {
    const WorkerPool::Burst burst;
    blocked.Wake();
    releasing.Wake();
  }
  released.wait();
}

// Records where its steps run.
class ProbeJob {
 public:
  explicit ProbeJob(WorkerPool& pool)
      : job_(&pool, [this] { ran_on_ = std::this_thread::get_id(); }) {}

  void Wake() {
    ran_on_ = std::thread::id();
    job_.Wake();
  }
  std::thread::id AwaitStep() const {
    while (ran_on_.load() == std::thread::id()) std::this_thread::yield();
    return ran_on_;
  }

 private:
  std::atomic<std::thread::id> ran_on_;
  Job job_;
};

bool AnyRunsOnWaker(std::initializer_list<ProbeJob*> jobs) {
  {
    WorkerPool::Burst burst;
    for (ProbeJob* job : jobs) job->Wake();
    burst.RunLoneStep();
  }
  bool any = false;
  for (const ProbeJob* job : jobs) any |= job->AwaitStep() == std::this_thread::get_id();
  return any;
}

TEST(WorkerPoolTest, WakerRunsALoneStepButNotSeveral) {
  WorkerPool pool(1, WorkerPool::RunsOn::kWorkersOrWaker);
  ProbeJob first(pool);
  ProbeJob second(pool);
  while (!AnyRunsOnWaker({&first})) std::this_thread::yield();  // until the worker is idle
  EXPECT_TRUE(AnyRunsOnWaker({&second}));
  EXPECT_FALSE(AnyRunsOnWaker({&first, &second}));
}

TEST(WorkerPoolTest, WakerRunsNoStepUnlessThePoolAllowsIt) {
  WorkerPool pool(1);
  ProbeJob job(pool);
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(AnyRunsOnWaker({&job}));
}

TEST(WorkerPoolTest, WakeDuringTheWakersStepGoesToAWorker) {
  WorkerPool pool(1, WorkerPool::RunsOn::kWorkersOrWaker);
  ProbeJob probe(pool);
  while (!AnyRunsOnWaker({&probe})) std::this_thread::yield();
  std::latch repeated(1);
  int steps = 0;
  Job job(&pool, [&] { ++steps == 1 ? job.Wake() : repeated.count_down(); });
  {
    WorkerPool::Burst burst;
    job.Wake();
    burst.RunLoneStep();
    EXPECT_EQ(steps, 1);
  }
  repeated.wait();
}

TEST(WorkerPoolTest, StopDropsAQueuedStepWithoutWaitingForAThread) {
  WorkerPool pool(1);
  std::latch released(1);
  std::latch done(1);
  Job blocked(&pool, [&] { released.wait(); });
  Job dropped(&pool, [] { ADD_FAILURE() << "ran after Stop"; });
  Job last(&pool, [&] { done.count_down(); });
  blocked.Wake();
  dropped.Wake();
  dropped.Stop();
  dropped.Wake();
  last.Wake();
  released.count_down();
  done.wait();
}

}  // namespace

}  // namespace blixard::raft
