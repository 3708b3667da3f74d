// The idle threads of a daemon, for benchmarks and tests.
#ifndef BLIXARD_BENCH_MEMORY_OPTIMIZATION_SLEEPING_THREADS_H_
#define BLIXARD_BENCH_MEMORY_OPTIMIZATION_SLEEPING_THREADS_H_

#include <functional>
#include <future>
#include <thread>
#include <utility>
#include <vector>

namespace blixard::bench {

// Runs `work` on `count` new threads, one after the other. They then sleep until destruction.
class SleepingThreads {
 public:
  SleepingThreads(int count, const std::function<void()>& work) {
    const std::shared_future<void> end = end_.get_future();
    for (int i = 0; i < count; ++i) {
      std::promise<void> done;
      const std::future<void> is_done = done.get_future();
      threads_.emplace_back([&work, end, done = std::move(done)]() mutable {
        work();
        done.set_value();
        end.wait();
      });
      is_done.wait();
    }
  }
  ~SleepingThreads() { end_.set_value(); }
  SleepingThreads(const SleepingThreads&) = delete;
  SleepingThreads& operator=(const SleepingThreads&) = delete;

 private:
  std::promise<void> end_;
  std::vector<std::jthread> threads_;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_MEMORY_OPTIMIZATION_SLEEPING_THREADS_H_
