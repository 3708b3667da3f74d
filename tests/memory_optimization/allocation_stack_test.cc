#include "memory_optimization/tracker/allocation_stack.h"

#include <alloca.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <ucontext.h>

#include <array>
#include <cstring>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "memory_optimization/tracker/allocation_symbols.h"
#include "tests/seed.h"

namespace blixard::memory::internal {
namespace {

std::vector<uintptr_t> Capture(const void* frame, int capacity, UnwindCache* cache) {
  std::vector<uintptr_t> addresses(capacity);
  addresses.resize(CaptureStack(frame, addresses.data(), capacity, cache));
  return addresses;
}

// The stack from the unwinder, which a cache must repeat, both at first and once it knows the
// stack.
std::vector<uintptr_t> Walk(const void* frame, int capacity = 64) {
  thread_local const auto cache = std::make_unique<UnwindCache>();
  const std::vector<uintptr_t> unwound = Capture(frame, capacity, nullptr);
  EXPECT_EQ(Capture(frame, capacity, cache.get()), unwound);
  EXPECT_EQ(Capture(frame, capacity, cache.get()), unwound);
  return unwound;
}

[[gnu::noinline]] std::vector<uintptr_t> Recurse(int depth) {
  if (depth == 0) return Walk(__builtin_frame_address(0));
  std::vector<uintptr_t> addresses = Recurse(depth - 1);
  asm volatile("");  // no tail call
  return addresses;
}

int CountOf(const std::vector<uintptr_t>& addresses, const std::string& name) {
  int count = 0;
  for (const uintptr_t address : addresses) {
    count += SymbolOf(address).find(name) != std::string::npos;
  }
  return count;
}

TEST(WalkFramesTest, FindsTheCallers) {
  EXPECT_EQ(CountOf(Recurse(5), "Recurse"), 5);
  EXPECT_EQ(CountOf(Recurse(5), "FindsTheCallers"), 1);
}

TEST(WalkFramesTest, StopsAtTheCapacity) { EXPECT_EQ(Recurse(200).size(), 64u); }

TEST(WalkFramesTest, WorksOnEveryThread) {
  int found = 0;
  std::thread([&found] { found = CountOf(Recurse(5), "Recurse"); }).join();
  EXPECT_EQ(found, 5);
}

// Descends through `depth` frames of random sizes and call sites.
template <size_t kBytes>
[[gnu::noinline]] void Descend(std::mt19937& random, int depth) {
  volatile char padding[kBytes];
  padding[0] = 0;
  if (depth == 0) {
    Walk(__builtin_frame_address(0), 1 + random() % 40);
  } else if (random() % 2 == 0) {
    Descend<16>(random, depth - 1);
  } else {
    Descend<200>(random, depth - 1);
  }
  padding[0] = padding[0] + 1;
}

TEST(UnwindCacheTest, AgreesWithTheUnwinderOnRandomStacks) {
  std::mt19937 random(TestSeed());
  for (int i = 0; i < 2000 && !HasFailure(); ++i) Descend<16>(random, random() % 30);
}

[[gnu::noinline]] void BelowAlloca(size_t bytes, size_t more_bytes) {
  void* const memory = std::memset(alloca(bytes), 0xff, bytes);
  if (more_bytes == 0) {
    Recurse(0);
  } else {
    BelowAlloca(more_bytes, 0);
  }
  asm volatile("" : : "r"(memory) : "memory");
}

// The innermost frames stay in place while the frame between the two arrays moves.
TEST(UnwindCacheTest, FollowsFramesThatAllocaMoves) {
  for (size_t bytes = 256; bytes < 4096; bytes += 256) BelowAlloca(bytes, 4096 - bytes);
}

TEST(UnwindCacheTest, StartsAgainWhenItIsFull) {
  const auto cache = std::make_unique<UnwindCache>();
  const uintptr_t slots[2] = {};
  for (uintptr_t address = 1; address < 100'000; ++address) {
    ASSERT_EQ(cache->Find(&slots[0], address), nullptr);
    cache->Add({.slot = &slots[0], .address = address, .next = &slots[1]});
    ASSERT_NE(cache->Find(&slots[0], address), nullptr);
  }
  EXPECT_EQ(cache->Find(&slots[0], 1), nullptr);
}

#ifdef __x86_64__
TEST(UnwindCacheTest, AKnownStackIsReadFromTheCache) {
  const auto cache = std::make_unique<UnwindCache>();
  const void* const frame = __builtin_frame_address(0);
  const std::vector<uintptr_t> stack = Capture(frame, 4, cache.get());
  ASSERT_EQ(stack.size(), 4u);
  const UnwindCache::Slot first = static_cast<UnwindCache::Slot>(frame) + 1;
  const UnwindCache::Step* const step = cache->Find(first, stack[0]);
  ASSERT_NE(step, nullptr);
  // The unwinder would not leave out the third frame.
  const UnwindCache::Slot second = step->next;
  const UnwindCache::Slot third = cache->Find(second, stack[1])->next;
  cache->Add({.slot = second, .address = stack[1], .next = cache->Find(third, stack[2])->next});
  EXPECT_EQ(Capture(frame, 3, cache.get()), (std::vector{stack[0], stack[1], stack[3]}));
}
#endif

std::vector<uintptr_t> walked_elsewhere;
ucontext_t fibre;
ucontext_t back;

// On a stack of its own, in front of memory that nobody may touch.
TEST(WalkFramesTest, FindsTheCallersOnAFibersStack) {
  constexpr size_t kStack = 256 * 1024;
  char* const memory = static_cast<char*>(
      mmap(nullptr, kStack + 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  ASSERT_NE(memory, MAP_FAILED);
  ASSERT_EQ(mprotect(memory + kStack, 4096, PROT_NONE), 0);
  getcontext(&fibre);
  fibre.uc_stack.ss_sp = memory;
  fibre.uc_stack.ss_size = kStack;
  fibre.uc_link = &back;
  makecontext(&fibre, [] { walked_elsewhere = Recurse(5); }, 0);
  ASSERT_EQ(swapcontext(&back, &fibre), 0);
  EXPECT_EQ(CountOf(walked_elsewhere, "Recurse"), 5);
  munmap(memory, kStack + 4096);
}

// The second capture finds the first one's steps in the cache.
void WalkInHandler(int) {
  static UnwindCache cache;
  int depth = 0;
  for (int i = 0; i < 2; ++i) {
    depth = CaptureStack(__builtin_frame_address(0), walked_elsewhere.data(), 64, &cache);
  }
  walked_elsewhere.resize(depth);
}

TEST(WalkFramesTest, LeadsFromASignalHandlersStackToTheInterruptedCode) {
  static std::array<char, 64 * 1024> memory;
  stack_t stack = {};
  stack.ss_sp = memory.data();
  stack.ss_size = memory.size();
  stack_t before = {};
  ASSERT_EQ(sigaltstack(&stack, &before), 0);
  struct sigaction action = {};
  action.sa_handler = WalkInHandler;
  action.sa_flags = SA_ONSTACK;
  struct sigaction old_action = {};
  ASSERT_EQ(sigaction(SIGUSR1, &action, &old_action), 0);
  walked_elsewhere.resize(64);  // a handler must not allocate
  raise(SIGUSR1);
  EXPECT_EQ(CountOf(walked_elsewhere, "ToTheInterruptedCode"), 1);
  sigaction(SIGUSR1, &old_action, nullptr);
  sigaltstack(&before, nullptr);
}

TEST(WalkFramesTest, ThreadsWithTinyStacksAreWalkedSafely) {
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, 128 * 1024);
  static int found = 0;
  pthread_t thread;
  ASSERT_EQ(pthread_create(
                &thread, &attributes,
                [](void*) -> void* {
                  found = CountOf(Recurse(3), "Recurse");
                  return nullptr;
                },
                nullptr),
            0);
  pthread_join(thread, nullptr);
  EXPECT_EQ(found, 3);
  pthread_attr_destroy(&attributes);
}

}  // namespace
}  // namespace blixard::memory::internal
