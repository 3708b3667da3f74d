// The object pool beside allocators. Both sides do the same work: neither clears a plain object,
// both hold it in a guard, and both fill a request with the same values.
#include <benchmark/benchmark.h>
#include <dlfcn.h>
#include <glog/logging.h>
#include <mimalloc.h>
#include <tbb/scalable_allocator.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "bench/memory_optimization/inputs.h"
#include "bench/memory_optimization/sleeping_threads.h"
#include "bench/rows.h"
#include "memory_optimization/object_pool.h"

namespace blixard::bench {
namespace {

using memory::ObjectPool;
using memory::Pooled;

template <size_t kBytes>
struct Block {
  void Reset() noexcept {}  // as with an allocator, the content stays
  std::array<uint64_t, kBytes / 8> words;
};

template <class T>
ObjectPool<T>& PoolOf() {
  static auto& pool = *new ObjectPool<T>("benchmark", {.max_size = 4096});
  return pool;
}

template <class T>
struct FromPool {
  using Handle = Pooled<T>;
  Handle Acquire() { return pool.Acquire(); }

  ObjectPool<T>& pool = PoolOf<T>();
};
// Bounded like the service's pools.
template <class T>
struct FromSmallPool {
  using Handle = Pooled<T>;
  Handle Acquire() { return pool.Acquire(); }

  ObjectPool<T> pool{"small", {.max_size = 256, .on_exhausted = memory::OnExhausted::kHeap}};
};

// mimalloc replaces malloc and __libc_malloc in this program, so every baseline is checked for
// the heap that its memory comes from.
struct Mimalloc {
  static void* Allocate(size_t bytes) { return ::operator new(bytes); }
  static bool Owns(void* memory) { return mi_is_in_heap_region(memory); }
  void operator()(void* memory) const { ::operator delete(memory); }
};
struct Tbb {
  static void* Allocate(size_t bytes) { return scalable_malloc(bytes); }
  static bool Owns(void* memory) { return !Mimalloc::Owns(memory) && scalable_msize(memory) > 0; }
  void operator()(void* memory) const { scalable_free(memory); }
};
void* const kLibc = dlopen("libc.so.6", RTLD_NOW);
const auto kLibcMalloc = reinterpret_cast<void* (*)(size_t)>(dlsym(kLibc, "malloc"));
const auto kLibcFree = reinterpret_cast<void (*)(void*)>(dlsym(kLibc, "free"));
struct Glibc {
  static void* Allocate(size_t bytes) { return kLibcMalloc(bytes); }
  static bool Owns(void* memory) { return !Mimalloc::Owns(memory); }
  void operator()(void* memory) const { kLibcFree(memory); }
};

template <class Allocator, class T>
struct FromAllocator {
  using Handle = std::unique_ptr<T, Allocator>;
  FromAllocator() {
    for (Handle& neighbour : neighbours) neighbour = Acquire();
    CHECK(Allocator::Owns(neighbours[0].get()));
  }
  static Handle Acquire() { return Handle(static_cast<T*>(Allocator::Allocate(sizeof(T)))); }

  // As in a real program. Without them, each release would empty a page, which is slow.
  std::array<Handle, 4> neighbours;
};
template <class T>
using FromMimalloc = FromAllocator<Mimalloc, T>;
template <class T>
using FromTbb = FromAllocator<Tbb, T>;
template <class T>
using FromGlibc = FromAllocator<Glibc, T>;

template <class T>
[[gnu::always_inline]] inline void Reset(Pooled<T>& object) {
  object.Reset();
}
template <class T, class Allocator>
[[gnu::always_inline]] inline void Reset(std::unique_ptr<T, Allocator>& object) {
  object.reset();
}

// Acquires one object of each of three sizes, and writes a word of each.
template <template <class> class Source>
struct ThreeSizes {
  static constexpr size_t kObjects = 3;
  struct Handle {
    typename Source<Block<64>>::Handle small;
    typename Source<Block<256>>::Handle medium;
    typename Source<Block<1024>>::Handle large;
  };

  [[gnu::always_inline]] void Acquire(Handle& handle) {
    Use(handle.small = small.Acquire());
    Use(handle.medium = medium.Acquire());
    Use(handle.large = large.Acquire());
  }
  [[gnu::always_inline]] static void Release(Handle& handle) {
    Reset(handle.small);
    Reset(handle.medium);
    Reset(handle.large);
  }
  static uint64_t Read(const Handle& handle) {
    return handle.small->words[0] + handle.medium->words[0] + handle.large->words[0];
  }
  // The same with one object at a time, each in a local variable.
  [[gnu::always_inline]] void UseInTurn() {
    const auto use = [](auto& source) __attribute__((always_inline)) { Use(source.Acquire()); };
    use(small);
    use(medium);
    use(large);
  }
  [[gnu::always_inline]] static void Use(const auto& object) {
    object->words[0] = 1;
    asm volatile("" : : "r"(&*object) : "memory");
  }

  Source<Block<64>> small;
  Source<Block<256>> medium;
  Source<Block<1024>> large;
};

// One iteration is one object.
template <class Source>
void HoldOne(benchmark::State& state) {
  Source source;
  while (state.KeepRunningBatch(Source::kObjects)) source.UseInTurn();
}

// The 31 threads before this one each held 16 objects of each size, and now sleep.
template <class Source>
void HoldOneOn32ndThread(benchmark::State& state) {
  Source source;
  const SleepingThreads sleeping(31, [&source] {
    std::array<typename Source::Handle, 16> held;
    for (auto& handle : held) source.Acquire(handle);
  });
  while (state.KeepRunningBatch(Source::kObjects)) source.UseInTurn();
}

// Sixteen of each size are in use at once.
template <class Source>
void HoldSixteen(benchmark::State& state) {
  Source source;
  std::array<typename Source::Handle, 16> held;
  while (state.KeepRunningBatch(held.size() * Source::kObjects)) {
    for (auto& handle : held) source.Acquire(handle);
    for (auto& handle : held) source.Release(handle);
  }
}

// Lets one thread hand filled arrays to another and get empty ones back. Spins: waking would be all
// that is measured.
template <class Handle>
class Relay {
 public:
  static constexpr size_t kBatch = 256;
  using Batch = std::array<Handle, kBatch>;

  Batch* Fill(size_t round) { return Await(round, false); }
  void Pass(size_t round) { full_[round % kBatches].store(true, std::memory_order_release); }
  Batch* Empty(size_t round) { return Await(round, true); }
  void Return(size_t round) { full_[round % kBatches].store(false, std::memory_order_release); }

 private:
  static constexpr size_t kBatches = 8;

  Batch* Await(size_t round, bool full) {
    const size_t at = round % kBatches;
    for (int spins = 0; full_[at].load(std::memory_order_acquire) != full; ++spins) {
      if (spins > 1000) std::this_thread::yield();
    }
    return &batches_[at];
  }

  std::array<Batch, kBatches> batches_{};
  std::array<std::atomic<bool>, kBatches> full_{};
};

// Runs `work` on each handle of a batch, and returns the nanoseconds that this took.
double TimeBatch(auto& batch, auto work) {
  const auto start = std::chrono::steady_clock::now();
  for (auto& handle : batch) work(handle);
  return std::chrono::duration<double, std::nano>(std::chrono::steady_clock::now() - start).count();
}

// Objects are acquired here, and read and released there. The result is both threads' time for one
// object, without their waits.
template <class Source>
void ReleaseOnAnotherThread(benchmark::State& state) {
  using TheRelay = Relay<typename Source::Handle>;
  auto relay = std::make_unique<TheRelay>();
  std::atomic<size_t> last_round = ~size_t{0};
  double releasing_ns = 0;
  double acquiring_ns = 0;
  std::thread releaser([&] {
    for (size_t round = 0; round != last_round.load(std::memory_order_acquire); ++round) {
      releasing_ns += TimeBatch(*relay->Empty(round), [](auto& handle) {
        benchmark::DoNotOptimize(Source::Read(handle));
        Source::Release(handle);
      });
      relay->Return(round);
    }
  });
  Source source;
  size_t round = 0;
  const auto pass_one = [&] {
    acquiring_ns += TimeBatch(*relay->Fill(round), [&](auto& handle) { source.Acquire(handle); });
    relay->Pass(round);
    ++round;
  };
  while (state.KeepRunningBatch(TheRelay::kBatch * Source::kObjects)) pass_one();
  last_round.store(round + 1, std::memory_order_release);
  pass_one();
  releaser.join();
  state.counters["busy_ns"] = (acquiring_ns + releasing_ns) /
                              static_cast<double>(round * TheRelay::kBatch * Source::kObjects);
}

struct Request {
  void Reset() noexcept {
    name.clear();
    tenant.clear();
    image.clear();
    disks.clear();
  }
  std::string name;
  std::string tenant;
  std::string image;
  std::vector<uint64_t> disks;
};

// The strings have 4 to 64 bytes, so a fifth need no heap. The vector has 1 to 16 numbers.
template <class Acquire>
void FillRequests(benchmark::State& state, Acquire acquire) {
  constexpr size_t kNames = 256;
  const std::vector<std::string> names = MakeNames(kNames);
  const std::vector<uint64_t> disks = MakeKeys<uint64_t>(16);
  size_t next = 0;
  for (auto _ : state) {
    const auto request = acquire();
    request->name = names[next++ % kNames];
    request->tenant = names[next++ % kNames];
    request->image = names[next++ % kNames];
    request->disks.assign(disks.data(), disks.data() + 1 + next % disks.size());
    asm volatile("" : : "r"(request.get()) : "memory");
  }
}
void PooledRequests(benchmark::State& state) {
  FillRequests(state, [&pool = PoolOf<Request>()] { return pool.Acquire(); });
}
void NewRequests(benchmark::State& state) {
  CHECK(mi_is_in_heap_region(std::string(100, 'x').data())) << "operator new is not mimalloc's";
  const std::vector<std::string> neighbours = MakeNames(256, {4, 2 * sizeof(Request)});
  FillRequests(state, [] { return std::make_unique<Request>(); });
}

// `run(ThreeSizes<Source>*)` returns the benchmark of a source. The target is against mimalloc.
template <template <class> class Pool, class Run>
Row PoolRow(const std::string& subject, const std::string& name, int threads, double target,
            Run run, const std::string& counter = "") {
  const auto add = [&]<template <class> class Source>(const char* source) {
    return Register(name + "/" + source, threads, run(static_cast<ThreeSizes<Source>*>(nullptr)));
  };
  return {.subject = subject,
          .benchmark = add.template operator()<Pool>("pool"),
          .counter = counter,
          .peers = {{.name = "mimalloc",
                     .benchmark = add.template operator()<FromMimalloc>("mimalloc"),
                     .ratio = target},
                    {.name = "TBB", .benchmark = add.template operator()<FromTbb>("tbb")},
                    {.name = "glibc", .benchmark = add.template operator()<FromGlibc>("glibc")}}};
}

constexpr auto kHoldSixteen = []<class Source>(Source*) { return HoldSixteen<Source>; };

const bool kPoolRows = Promise({
    PoolRow<FromPool>("pool acquire + release, 1 thread", "BM_Hold1", 1, 0,
                      []<class Source>(Source*) { return HoldOne<Source>; }),
    PoolRow<FromPool>("pool acquire + release, 16 held", "BM_Hold16", 1, 0, kHoldSixteen),
    PoolRow<FromPool>("pool acquire + release, 16 held, 2 threads", "BM_Hold16", 2, 0,
                      kHoldSixteen),
    PoolRow<FromPool>(
        "pool acquire, release on another thread", "BM_ReleaseElsewhere", 1, 0,
        []<class Source>(Source*) { return ReleaseOnAnotherThread<Source>; }, "busy_ns"),
    PoolRow<FromSmallPool>("pool of 256, on the 32nd thread", "BM_Hold1On32nd", 1, 1.5,
                           []<class Source>(Source*) { return HoldOneOn32ndThread<Source>; }),
    {.subject = "pooled request with three strings and a vector",
     .benchmark = Register("BM_Request/pool", 1, PooledRequests),
     .peers = {{.name = "mimalloc", .benchmark = Register("BM_Request/mimalloc", 1, NewRequests)}}},
});

}  // namespace
}  // namespace blixard::bench
