#include "rpc/log/line_queue.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

namespace blixard::rpc {
namespace {

constexpr std::chrono::minutes kLong{1};

TEST(LineQueueTest, DropsBeyondItsBoundWhileTheWriterBlocks) {
  std::promise<void> unblock;
  std::string written;
  LineQueue queue(3, [&, unblocked = unblock.get_future().share()](LineQueue::Lines& lines) {
    unblocked.wait();
    for (; !lines.empty(); lines.pop_front()) written += lines.front();
  });
  for (const char* line : {"a", "b", "c"}) EXPECT_TRUE(queue.Push(line));
  while (queue.BusyFor().count() == 0) std::this_thread::yield();
  EXPECT_FALSE(queue.Push("d"));
  EXPECT_FALSE(queue.Flush({}));
  unblock.set_value();
  ASSERT_TRUE(queue.Flush(kLong));
  EXPECT_TRUE(queue.Push("e"));
  ASSERT_TRUE(queue.Flush(kLong));
  EXPECT_EQ(written, "abce");
  EXPECT_EQ(queue.dropped(), 1U);
}

TEST(LineQueueTest, RetriesUnfinishedLinesInOrder) {
  std::string written;
  LineQueue queue(100, [&, calls = 0](LineQueue::Lines& lines) mutable {
    if (++calls == 1) return;
    for (; !lines.empty(); lines.pop_front()) written += lines.front();
  });
  queue.Push("a");
  queue.Push("b");
  ASSERT_TRUE(queue.Flush(kLong));
  EXPECT_EQ(written, "ab");
}

TEST(LineQueueTest, EveryLineOfManyThreadsIsWrittenOrCounted) {
  size_t written = 0;
  size_t dropped = 0;
  {
    LineQueue queue(50, [&](LineQueue::Lines& lines) {
      written += lines.size();
      lines.clear();
    });
    std::vector<std::jthread> threads(4);
    for (std::jthread& thread : threads) {
      thread = std::jthread([&] {
        for (int i = 0; i < 1000; ++i) queue.Push("x");
      });
    }
    threads.clear();
    dropped = queue.dropped();
  }
  EXPECT_EQ(written + dropped, 4000U);
}

}  // namespace
}  // namespace blixard::rpc
