#include "raft/runtime/sessions/shared_pages.h"

#include "memory_optimization/no_destructor.h"

namespace blixard::raft {

memory::BufferPool& SharedPagePool() {
  static memory::NoDestructor<memory::BufferPool> pool(
      memory::BufferPoolOptions{.name = "state_page",
                                .max_block_bytes = kSharedPageBytes,
                                .exempt_from_registry_seal = true});
  return *pool;
}

}  // namespace blixard::raft
