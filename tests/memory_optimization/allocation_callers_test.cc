// The tracker names the callers in a program that has no frame pointers, like the system libraries.
#include <alloca.h>
#include <dlfcn.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <map>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "memory_optimization/allocation_denial.h"
#include "memory_optimization/allocation_report.h"
#include "memory_optimization/allocation_switch.h"
#include "memory_optimization/allocation_tracker.h"
#include "memory_optimization/tracker/allocation_symbols.h"

// libgcc's interface for JIT compilers, which no header declares.
extern "C" const void* _Unwind_Find_FDE(void* address, void* bases);
extern "C" void __register_frame(const void* table);

namespace blixard::memory {
namespace {

// Keeps an allocation, and the frame of a function that would end in a tail call.
void Keep(void* memory) { asm volatile("" : : "r"(memory) : "memory"); }

// Allocates in containers, libstdc++ and libc.
[[gnu::noinline]] void IndexInventory() {
  std::stringstream csv;
  for (int i = 0; i < 200; ++i) {
    csv << "virtual-machine-number-" << i << ",tenant-of-the-cluster-" << i % 50 << "\n";
  }
  std::map<std::string, std::vector<std::string>> by_tenant;
  for (std::string line; std::getline(csv, line);) {
    std::istringstream fields(line);
    std::vector<std::string> row;
    while (!fields.eof()) std::getline(fields, row.emplace_back(), ',');
    by_tenant[row[1]].push_back(row[0] + "/" + row[1]);
    char* const copy = strdup(line.c_str());
    Keep(copy);
    std::free(copy);
  }
}

// Allocates once. Each value of `shift` moves the stack, so the unwinder has to run again.
[[gnu::noinline]] void AppendText(size_t shift) {
  Keep(alloca(16 * (1 + shift % 4096)));
  std::string text;
  text.append(100, 'x');
  Keep(text.data());
}

// The allocations so far that have `function` in their stack.
uint64_t AllocationsOf(const std::string& function) {
  internal::Symbols symbols;
  const auto matches = [&](uintptr_t frame) {
    return symbols.Of(frame).find(function) != std::string::npos;
  };
  uint64_t count = 0;
  for (const AllocationSite& site : CollectAllocationReport().sites) {
    if (std::ranges::any_of(site.frames, matches)) count += site.allocations;
  }
  return count;
}

class AllocationCallersTest : public testing::Test {
 protected:
  static void Track(AllocationTracking tracking, const SiteOptions& options = {}) {
    ASSERT_TRUE(SetAllocationTracking(tracking, options).ok());
  }

  struct Counts {
    uint64_t all = 0;    // of the calling thread
    uint64_t named = 0;  // of any thread, with `function` in their stack
  };
  template <class Work>
  static Counts Profile(const std::string& function, Work work) {
    const uint64_t named = AllocationsOf(function);
    Track(AllocationTracking::kAllSites);
    AllocationTracker tracker("work");
    work();
    const uint64_t all = tracker.Finish().allocations;
    Track(AllocationTracking::kCounts);
    return {.all = all, .named = AllocationsOf(function) - named};
  }
};

TEST_F(AllocationCallersTest, EveryAllocationNamesItsCaller) {
  const Counts counts = Profile("IndexInventory", IndexInventory);
  EXPECT_GT(counts.all, 1000u);
  EXPECT_EQ(counts.named, counts.all);
}

TEST_F(AllocationCallersTest, SamplesNameTheirCaller) {
  const uint64_t before = AllocationsOf("AppendText");
  Track(AllocationTracking::kSampledSites, {.mean_sample_bytes = 1});
  for (int i = 0; i < 100; ++i) AppendText(0);
  Track(AllocationTracking::kCounts);
  EXPECT_EQ(AllocationsOf("AppendText") - before, 100u);
}

TEST_F(AllocationCallersTest, ADenialNamesItsCaller) {
  const DenyAllocations denial("test", DenyAllocations::OnAllocation::kReport);
  AppendText(0);
  const DenyAllocations::Exemption checking;
  EXPECT_NE(denial.FirstCallSite().find("AppendText"), std::string::npos) << denial.FirstCallSite();
}

// Later threads adopt the caches of earlier ones.
TEST_F(AllocationCallersTest, ThreadsComeAndGo) {
  const Counts counts = Profile("AppendText", [] {
    for (int generation = 0; generation < 5; ++generation) {
      std::vector<std::jthread> threads;
      for (int t = 0; t < 4; ++t) {
        threads.emplace_back([] {
          for (size_t i = 0; i < 500; ++i) AppendText(i % 100);
        });
      }
    }
  });
  EXPECT_EQ(counts.named, 5u * 4 * 500);
}

TEST_F(AllocationCallersTest, AChildUnwindsAlthoughOtherThreadsDidAtTheFork) {
  Track(AllocationTracking::kAllSites);
  std::atomic<bool> done = false;
  std::jthread unwinder([&done] {
    for (size_t i = 0; !done; ++i) AppendText(i);
  });
  for (int i = 0; i < 20 && !HasFailure(); ++i) {
    const pid_t child = fork();
    if (child == 0) {
      alarm(200);  // ends a deadlock
      Track(AllocationTracking::kCounts);
      const Counts counts = Profile("IndexInventory", IndexInventory);
      _exit(counts.named == counts.all ? 0 : 1);
    }
    int status = -1;
    EXPECT_EQ(waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
  }
  done = true;
  Track(AllocationTracking::kCounts);
}

TEST_F(AllocationCallersTest, PluginsAreLoadedWhileOtherThreadsUnwind) {
  constexpr char kPlugin[] = "tests/memory_optimization/allocating_plugin.so";
  void* plugin = nullptr;
  const Counts counts = Profile("AllocateInPlugin", [&] {
    std::jthread unwinder([](const std::stop_token& stop) {
      for (size_t i = 0; !stop.stop_requested(); ++i) AppendText(i);
    });
    for (int i = 0; i < 50; ++i) {
      if (plugin != nullptr) dlclose(plugin);
      plugin = dlopen(kPlugin, RTLD_NOW | RTLD_LOCAL);
      ASSERT_NE(plugin, nullptr) << dlerror();
      const auto allocate = reinterpret_cast<size_t (*)()>(dlsym(plugin, "AllocateInPlugin"));
      for (int call = 0; call < 10; ++call) allocate();
    }
  });
  // Only addresses in the copy that is still loaded have names: a string per call, and the
  // thread-local storage.
  EXPECT_GE(counts.named, 11u);
  if (plugin != nullptr) dlclose(plugin);
}

struct AllocatesWhenDestroyed {
  ~AllocatesWhenDestroyed() { AppendText(0); }
};

[[gnu::noinline]] void ThrowAndCatch() {
  try {
    const AllocatesWhenDestroyed cleanup;
    throw std::runtime_error("a message, which the exception copies");
  } catch (const std::runtime_error&) {
    AppendText(0);
  }
  Keep(nullptr);
}

// Each round allocates the exception and its message, then during the unwinding and in the handler.
TEST_F(AllocationCallersTest, ExceptionsPassThrough) {
  const Counts counts = Profile("ThrowAndCatch", [] {
    for (int i = 0; i < 100; ++i) ThrowAndCatch();
  });
  EXPECT_EQ(counts.named, 400u);
}

// Registers a part of the program's own table again.
void RegisterUnwindTable() {
  void* bases[3];
  __register_frame(_Unwind_Find_FDE(reinterpret_cast<char*>(&IndexInventory) + 1, bases));
}

// libgcc sorts a registered table at the next unwinding, and calls malloc under its lock for that.
// A child runs this, because libgcc keeps using the lock afterwards.
TEST_F(AllocationCallersTest, RegisteredUnwindTablesDoNotDeadlock) {
  const auto run = [] {
    alarm(200);
    Track(AllocationTracking::kAllSites);
    RegisterUnwindTable();
    AppendText(0);  // the tracker unwinds first
    try {
      try {
        throw 1;
      } catch (int) {
        RegisterUnwindTable();
        throw;  // the exception unwinds first
      }
    } catch (int) {
      _exit(0);
    }
  };
  EXPECT_EXIT(run(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace blixard::memory
