// Uses a pool in the way its argument names, for a memory tool to watch.
#include <cstdio>
#include <cstring>
#include <string>
#include <utility>

#include "memory_optimization/object_pool.h"

namespace {

struct Message {
  char bytes[64] = {};
  void Reset() {}
};
using Pool = blixard::memory::ObjectPool<Message>;

[[gnu::noinline]] char ReadReleased(Pool& pool) {
  blixard::memory::Pooled<Message> message = pool.Acquire();
  const volatile char* bytes = message->bytes;
  message = {};
  return *bytes;
}

[[gnu::noinline]] void LeakOne(Pool& pool) {
  [[maybe_unused]] static Message* lost = pool.Acquire().Detach();
}

void UseMany(Pool& pool) {
  for (int i = 0; i < 1000; ++i) std::memset(pool.Acquire()->bytes, i, sizeof(Message));
}

// The registry reads the inner pool while its owner is idle.
void UseNested() {
  struct Owner {
    Pool inner{"inner"};
    void Reset() {}
  };
  blixard::memory::ObjectPool<Owner> owners("owners");
  owners.Acquire().Reset();
  blixard::memory::PoolRegistry::Global().TrimIdle();
  owners.Acquire().Reset();
  blixard::memory::PoolRegistry::Global().ForEach([](auto, const auto&) {});
}

// As a keep-alive thread would. A profiler must not turn this into an error.
void WriteWhileIdle(Pool& pool) {
  volatile char* bytes = pool.Acquire()->bytes;
  *bytes = 1;
  pool.Acquire().Reset();
}

}  // namespace

int main(int argc, char** argv) {
  const std::string use = argc == 2 ? argv[1] : "";
  // Never destroyed, so that what is out at the end is for the tool to find.
  static auto& pool = *new Pool("messages", {.max_size = 4});
  if (use == "well") {
    UseMany(pool);
  } else if (use == "after-release") {
    ReadReleased(pool);
  } else if (use == "nested") {
    UseNested();
  } else if (use == "write-while-idle") {
    if (!blixard::memory::kCheckedPools) WriteWhileIdle(pool);
    std::puts("survived");
  } else if (use == "leak") {
    LeakOne(pool);
  } else {
    std::fprintf(stderr,
                 "watched_pool: want well, after-release, nested, write-while-idle or leak\n");
    return 2;
  }
}
