// Warms the pools of a process and seals them, so that an undersized pool shows at once.
#include <glog/logging.h>

#include <cstddef>
#include <string>
#include <vector>

#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/object_pool.h"
#include "memory_optimization/pool_registry.h"

using blixard::memory::Buffer;
using blixard::memory::BufferPool;
using blixard::memory::ObjectPool;
using blixard::memory::PoolRegistry;

namespace {

void WarmBuffersAndSeal() {
  std::vector<Buffer> held;
  for (size_t bytes = BufferPool::kMinBlockBytes; bytes <= 1 << 20; bytes *= 2) {
    const int count = bytes <= 4096 ? 2000 : 16;  // the most that are ever in use at once
    for (int i = 0; i < count; ++i) held.push_back(BufferPool::Default().Acquire(bytes).value());
  }
  PoolRegistry::Global().Seal();  // before the release, which would free the surplus
}

}  // namespace

int main() {
  ObjectPool<std::string> texts("texts", {.min_size = 4});
  texts.Warm();
  WarmBuffersAndSeal();

  CHECK_EQ(PoolRegistry::Global().TrimIdle(), 0U);
  std::vector<Buffer> payloads(2000);
  for (Buffer& payload : payloads) payload = BufferPool::Default().Acquire(4096).value();
  CHECK(texts.Acquire());
}
