// Uses no gRPC, so that it runs under ThreadSanitizer.

#include "rpc/client/callback_queue.h"

#include <gtest/gtest.h>

#include <array>
#include <functional>
#include <future>
#include <memory>
#include <stop_token>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "rpc/client/open_calls.h"
#include "rpc/client/steady_timer.h"

namespace blixard::rpc::internal {
namespace {

class FakeCompletion final : public Completion {
 public:
  explicit FakeCompletion(std::function<void()> done) : done_(std::move(done)) {}
  void Notify() override { done_(); }
  void Release() override { delete this; }

 private:
  const std::function<void()> done_;
};

void Enqueue(CallbackQueue& queue, std::function<void()> done) {
  queue.Expect(Delivery::kQueued);
  queue.Deliver(*new FakeCompletion(std::move(done)), Delivery::kQueued);
}

TEST(CallbackQueueTest, RunsCallbacksOneAtATimeAndInOrder) {
  std::array<int, 3> counts = {};
  int total = 0;
  CallbackQueue queue;
  std::vector<std::jthread> producers;
  for (int& count : counts) {
    producers.emplace_back([&] {
      for (int i = 0; i < 1000; ++i) Enqueue(queue, [&, i] { total += count++ == i ? 1 : 0; });
    });
  }
  producers.clear();
  queue.Drain();
  EXPECT_EQ(total, 3000);
}

TEST(CallbackQueueTest, RunsTheRestAfterACallbackHasDestroyedIt) {
  auto queue = std::make_unique<CallbackQueue>();
  const auto was_destroyed = std::make_shared<std::promise<bool>>();
  std::future<bool> result = was_destroyed->get_future();
  Enqueue(*queue, [&] {
    Enqueue(*queue, [&queue, was_destroyed] { was_destroyed->set_value(queue == nullptr); });
    queue.reset();
  });
  EXPECT_TRUE(result.get());
}

TEST(CallbackQueueTest, ClosingStopsAWatchInACallback) {
  OpenCalls open(absl::Seconds(1));
  absl::Status end;
  Enqueue(open.callbacks(), [&] {
    end = open.RunWatch({}, [](const std::stop_token& stop) {
      SleepUnlessStopped(absl::InfiniteDuration(), stop);
      return WatchCancelledError();
    });
  });
  open.Close();
  EXPECT_TRUE(absl::IsCancelled(end));
}

}  // namespace
}  // namespace blixard::rpc::internal
