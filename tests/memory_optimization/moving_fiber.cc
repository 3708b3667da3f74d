#include "tests/memory_optimization/moving_fiber.h"

#include <ucontext.h>

#include <array>
#include <atomic>
#include <chrono>
#include <map>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "memory_optimization/arc_cache.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/cache/arc_cache_pin_slots.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/scratch.h"

namespace blixard::memory {
namespace {

constexpr int kRounds = 20;

// Two threads take turns at running one fiber.
class MovingFiber {
 public:
  static int Run(int (*check)()) {
    MovingFiber fiber(check);
    current_ = &fiber;
    std::thread other([&fiber] { fiber.Host(1); });
    fiber.Host(0);
    other.join();
    current_ = nullptr;
    return fiber.result_;
  }
  // Returns on the other thread.
  static void Move() { swapcontext(&current_->fiber_, &current_->host_); }

 private:
  explicit MovingFiber(int (*check)()) : check_(check) {
    getcontext(&fiber_);
    fiber_.uc_stack = {.ss_sp = stack_.data(), .ss_flags = 0, .ss_size = stack_.size()};
    fiber_.uc_link = &host_;
    makecontext(&fiber_, &Main, 0);
  }
  static void Main() {
    current_->result_ = current_->check_();
    current_->is_done_ = true;
  }
  void Host(int thread) {
    for (bool is_done = false; !is_done;) {
      turn_.wait(1 - thread);
      if (!is_done_) swapcontext(&host_, &fiber_);
      is_done = is_done_;
      turn_ = 1 - thread;
      turn_.notify_all();
    }
  }

  static inline MovingFiber* current_ = nullptr;
  int (*const check_)();
  std::vector<char> stack_ = std::vector<char>(size_t{1} << 20);
  ucontext_t fiber_{};
  ucontext_t host_{};
  std::atomic<int> turn_ = 0;
  bool is_done_ = false;
  int result_ = 0;
};

// `use` borrows an object and returns its address. Each thread must get its own one back.
template <class Use>
int CountForeignObjects(Use use) {
  std::array<const void*, kRounds> used{};
  for (const void*& object : used) {
    object = use();
    MovingFiber::Move();
  }
  int faults = used[0] == used[1] ? 1 : 0;
  for (int i = 2; i < kRounds; ++i) faults += used[i] == used[i - 2] ? 0 : 1;
  return faults;
}

int CheckAcquire() {
  ObjectPool<int, KeepContent> pool("numbers");
  return CountForeignObjects([&pool] { return pool.Acquire().get(); });
}

int CheckScratch() {
  return CountForeignObjects([] { return &*Scratch<std::string>(); });
}

// Two buffers that are released on two threads must be in two magazines.
int CheckBufferRelease() {
  BufferPool pool;
  int faults = 0;
  for (int i = 0; i < kRounds; ++i) {
    std::array<Buffer, 2> buffers = {*pool.Acquire(100), *pool.Acquire(100)};
    const char* const first = buffers[0].data();
    for (Buffer& buffer : buffers) {
      buffer.Reset();
      MovingFiber::Move();
    }
    faults += pool.Acquire(100)->data() == first ? 0 : 1;
  }
  return faults;
}

// `between` and the object's Reset together move the fiber once.
template <class T>
int CountMissedMoves(void (*between)()) {
  ObjectPool<T> pool("requests");
  for (int i = 0; i < kRounds; ++i) {
    const Pooled<T> request = pool.Acquire();
    between();
  }
  return kRounds - static_cast<int>(pool.Stats().returned_elsewhere);
}

int CheckRelease() { return CountMissedMoves<std::string>(&MovingFiber::Move); }

int CheckResetThatMoves() {
  struct Request {
    static void Reset() { MovingFiber::Move(); }
  };
  return CountMissedMoves<Request>([] {});
}

[[gnu::noinline]] bool HasPinOnThisThread() {
  const internal::PinBlock& block = *internal::this_thread_pin_block;
  return block.slots[block.last_used] != 0;
}

int CheckCacheHit() {
  ArcCache<int, int> cache({.max_entries = 4});
  cache.Put(1, 1);
  int faults = 0;
  for (int i = 0; i < kRounds; ++i) {
    MovingFiber::Move();
    const Pinned<int> hit = cache.Find(1);
    faults += hit && internal::FindOrAdoptPinBlock() != nullptr && HasPinOnThisThread() ? 0 : 1;
  }
  return faults;
}

// A load that waits for itself is detected only if it knows its thread.
[[gnu::flatten]] int CheckCacheLoad() {
  ArcCache<int, int> cache({.max_entries = 4});
  const auto load = [&cache] {
    const LoadWait wait = {.deadline = std::chrono::steady_clock::now()};
    return cache.GetOrCreate(1, [] { return 1; }, wait).status();
  };
  int faults = 0;
  for (int i = 0; i < kRounds; ++i) {
    faults += absl::IsFailedPrecondition(cache.GetOrCreate(1, load).status()) ? 0 : 1;
    MovingFiber::Move();
  }
  return faults;
}

}  // namespace
}  // namespace blixard::memory

extern "C" int CountFaultsOnMovingFiber(const char* check) {
  namespace memory = blixard::memory;
  const std::map<std::string_view, int (*)()> checks = {
      {"Acquire", memory::CheckAcquire},
      {"Release", memory::CheckRelease},
      {"ResetThatMoves", memory::CheckResetThatMoves},
      {"BufferRelease", memory::CheckBufferRelease},
      {"Scratch", memory::CheckScratch},
      {"CacheHit", memory::CheckCacheHit},
      {"CacheLoad", memory::CheckCacheLoad}};
  return checks.contains(check) ? memory::MovingFiber::Run(checks.at(check)) : -1;
}
