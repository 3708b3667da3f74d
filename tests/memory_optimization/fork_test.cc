// What a child finds that was forked while other threads of its parent were at work.
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "memory_optimization/arc_cache.h"
#include "memory_optimization/arc_cache_weak.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/compressed_cache.h"
#include "memory_optimization/counted_string_pool.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/pool_registry.h"
#include "memory_optimization/string_pool.h"

namespace blixard::memory {
namespace {

// A child that hangs is ended by its alarm; no other waits for it.
constexpr unsigned kHangsAfterSeconds = 60;

// Whether a forked child does `work`, which returns whether all was well, and ends.
bool ChildDoes(const std::function<bool()>& work) {
  const pid_t child = fork();
  if (child == 0) {
    alarm(kHangsAfterSeconds);
    _exit(work() ? 0 : 1);
  }
  int status = -1;
  return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

template <class Condition>
void Await(Condition holds) {
  while (!holds()) std::this_thread::yield();
}

// Threads that do `work` again and again while this exists.
class BusyThreads {
 public:
  explicit BusyThreads(const std::function<bool()>& work) {
    for (int i = 0; i < 3; ++i) {
      threads_.emplace_back([this, work] {
        while (!end_) work();
      });
    }
  }
  ~BusyThreads() {
    end_ = true;
    for (std::thread& thread : threads_) thread.join();
  }

 private:
  std::atomic<bool> end_ = false;
  std::vector<std::thread> threads_;
};

struct Item {
  std::string text;
  void Reset() { text.clear(); }
};

TEST(ForkTest, AChildDestroysAPoolThatAnotherThreadWasTrimming) {
  static std::atomic<int> step = 0;
  struct Slow {
    void Reset() {}
    ~Slow() {
      step = 1;
      Await([] { return step == 2; });
    }
  };
  auto pool = std::make_unique<ObjectPool<Slow>>("slow");
  pool->Acquire().Reset();
  std::thread trimmer([] { PoolRegistry::Global().TrimIdle(); });
  Await([] { return step == 1; });
  EXPECT_TRUE(ChildDoes([&] { return pool.reset(), true; }));
  step = 2;
  trimmer.join();
}

struct Case {
  std::string name;
  std::function<bool()> work;
};

// More than a thread keeps for itself, so that every round goes to what all threads share.
constexpr int kMany = 300;

std::vector<Case> EveryPart() {
  auto objects = std::make_shared<ObjectPool<Item>>("forked", PoolConfig{.max_size = 10'000});
  auto buffers = std::make_shared<BufferPool>(BufferPoolOptions{.name = "forked"});
  auto texts = std::make_shared<StringPool>(StringPoolOptions{.name = "forked"});
  auto counted = std::make_shared<CountedStringPool>(StringPoolOptions{.name = "forked"});
  auto cache = std::make_shared<ArcCache<int, int>>(ArcCacheOptions<int, int>{.max_entries = 10});
  auto weak = std::make_shared<WeakCache<int, int>>();
  auto compressed = std::make_shared<CompressedCache>();
  auto last = std::make_shared<std::atomic<int>>(0);
  return {
      {"object pool",
       [=] {
         std::vector<Pooled<Item>> items;
         for (int i = 0; i < kMany; ++i) items.push_back(objects->Acquire());
         return static_cast<bool>(items.back());
       }},
      {"buffer pool",
       [=] {
         std::vector<Buffer> blocks;
         for (int i = 0; i < kMany; ++i) blocks.push_back(*buffers->Acquire(100));
         return blocks.size() == kMany;
       }},
      {"string pool",
       [=] { return texts->Intern("text " + std::to_string(++*last % 100'000)).ok(); }},
      {"counted string pool", [=] { return counted->Intern("comes and goes").ok(); }},
      {"cache",
       [=] {
         const int key = ++*last % 1000;
         return **cache->GetOrCreate(key, [&] { return key; }) == key;
       }},
      {"weak cache", [=] { return **weak->GetOrCreate(1, [] { return 7; }) == 7; }},
      {"compressed cache", [=] { return compressed->Put("key", std::string(1000, 'x')).ok(); }},
      {"pool that is made", [] { return static_cast<bool>(ObjectPool<Item>("brief").Acquire()); }},
      {"registry", [] {
         PoolRegistry::Global().TrimIdle();
         return PoolRegistry::Global().size() > 0;
       }}};
}

TEST(ForkTest, EveryPartWorksInAChildForkedWhileOthersUseIt) {
  for (const Case& part : EveryPart()) {
    SCOPED_TRACE(part.name);
    const BusyThreads others(part.work);
    for (int i = 0; i < 10; ++i) ASSERT_TRUE(ChildDoes(part.work)) << "fork " << i;
  }
}

TEST(ForkTest, WhatWaitedForThreadsOfTheParentIsThereForTheChild) {
  ObjectPool<Item> pool("bounded", {.max_size = 10});
  std::atomic<bool> filled = false;
  std::atomic<bool> end = false;
  std::thread other([&] {
    {
      std::vector<Pooled<Item>> items;
      for (int i = 0; i < 10; ++i) items.push_back(pool.Acquire());
    }
    filled = true;  // all ten wait in this thread's magazine
    Await([&] { return end.load(); });
  });
  Await([&] { return filled.load(); });
  EXPECT_TRUE(ChildDoes([&] {
    std::vector<Pooled<Item>> items;
    for (int i = 0; i < 10; ++i) items.push_back(pool.Acquire());
    return items.back() && !pool.Acquire();
  }));
  end = true;
  other.join();
}

// Destroying a condition waits for who waits on it; the child would wait for threads it has not.
TEST(ForkTest, AChildDestroysAPoolForWhichThreadsOfItsParentWait) {
  auto pool = std::make_unique<ObjectPool<Item>>("awaited",
                                                 PoolConfig{.max_size = 1,
                                                            .on_exhausted = OnExhausted::kWait,
                                                            .wait_at_most = std::chrono::hours(1)});
  Pooled<Item> only = pool->Acquire();
  std::thread other([&] { EXPECT_TRUE(pool->Acquire()); });
  const auto goes = [&] {
    only.Reset();
    pool.reset();
    return true;
  };
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(ChildDoes(goes)) << "fork " << i;
  only.Reset();
  other.join();
}

TEST(ForkTest, WhatThreadsOfTheParentHadIsNoLeakOfTheChild) {
  auto objects = std::make_unique<ObjectPool<Item>>("had");
  auto buffers = std::make_unique<BufferPool>(BufferPoolOptions{.name = "had"});
  auto cache = std::make_unique<ArcCache<int, int>>(ArcCacheOptions<int, int>{.max_entries = 10});
  std::atomic<bool> has = false;
  std::atomic<bool> end = false;
  std::thread other([&] {
    const Pooled<Item> item = objects->Acquire();
    const Buffer buffer = *buffers->Acquire(1);
    const Pinned<int> value = cache->Put(1, 1);
    has = true;
    Await([&] { return end.load(); });
  });
  Await([&] { return has.load(); });
  EXPECT_TRUE(ChildDoes([&] {
    objects.reset();
    buffers.reset();
    cache.reset();
    return true;
  }));
  end = true;
  other.join();
}

TEST(ForkDeathTest, WhatTheChildItselfLeaksIsReported) {
  EXPECT_DEATH(
      {
        auto pool = std::make_unique<ObjectPool<Item>>("made by the child");
        const Pooled<Item> item = pool->Acquire();
        pool.reset();
      },
      "\"made by the child\" destroyed with 1 objects out");
}

// The thread that would end the load exists in the parent only.
TEST(ForkTest, AChildLoadsWhatAThreadOfItsParentWasLoading) {
  ArcCache<int, int> cache({.max_entries = 10});
  std::atomic<bool> loading = false;
  std::atomic<bool> end = false;
  std::thread other([&] {
    EXPECT_EQ(**cache.GetOrCreate(1,
                                  [&] {
                                    loading = true;
                                    Await([&] { return end.load(); });
                                    return 1;
                                  }),
              1);
  });
  Await([&] { return loading.load(); });
  EXPECT_TRUE(ChildDoes([&] { return **cache.GetOrCreate(1, [] { return 2; }) == 2; }));
  end = true;
  other.join();
  EXPECT_EQ(*cache.Find(1), 1);
}

}  // namespace
}  // namespace blixard::memory
