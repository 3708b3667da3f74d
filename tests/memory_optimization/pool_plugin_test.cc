// Pools inside a library that a running program loads and unloads. A library loaded late gets
// little static thread-local storage, and threads end after it is gone.
#include <dlfcn.h>
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>

#include "memory_optimization/flat_map.h"

namespace {

// `function` of the plug-in, run on a thread that ends after the plug-in was closed.
void ServeAndClose(const std::string& function) {
  void* const plugin = dlopen("tests/memory_optimization/pool_plugin.so", RTLD_NOW | RTLD_LOCAL);
  ASSERT_NE(plugin, nullptr) << dlerror();
  const auto serve = reinterpret_cast<int (*)(int)>(dlsym(plugin, function.c_str()));
  ASSERT_NE(serve, nullptr) << dlerror();
  std::atomic<int> served = 0;
  std::atomic<bool> end = false;
  std::thread worker([&] {
    served = serve(1000);
    while (!end) std::this_thread::yield();
  });
  while (served == 0) std::this_thread::yield();
  EXPECT_EQ(served, 1000);
  EXPECT_EQ(dlclose(plugin), 0) << dlerror();
  end = true;
  worker.join();
}

// First, because a library that has thread-local destructors pending stays where it is.
TEST(PoolPluginTest, ScratchIsUsableFromAPluginThatIsClosedBeforeItsThreads) {
  ServeAndClose("ServeFromScratch");
}

TEST(PoolPluginTest, PoolsAreUsableFromAPluginThatIsClosedBeforeItsThreads) {
  ServeAndClose("ServeFromPools");
}

TEST(PoolPluginTest, APluginFindsTheKeysInItsHostsTables) {
  blixard::memory::FlatSet<int> numbers;
  blixard::memory::FlatSet<std::string> texts;
  for (int i = 0; i < 1000; ++i) {
    numbers.insert(i);
    texts.insert(std::to_string(i));
  }
  void* const plugin = dlopen("tests/memory_optimization/pool_plugin.so", RTLD_NOW | RTLD_LOCAL);
  ASSERT_NE(plugin, nullptr) << dlerror();
  using Count = int (*)(const decltype(numbers)&, const decltype(texts)&);
  const auto count = reinterpret_cast<Count>(dlsym(plugin, "CountInBoth"));
  ASSERT_NE(count, nullptr) << dlerror();
  EXPECT_EQ(count(numbers, texts), 1000);
  EXPECT_EQ(dlclose(plugin), 0) << dlerror();
}

}  // namespace
