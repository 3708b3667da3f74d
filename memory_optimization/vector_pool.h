// Vectors that keep their capacity from one user to the next: scratch lists of a request cost no
// allocation once they have been as long as they get.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_VECTOR_POOL_H_
#define BLIXARD_MEMORY_OPTIMIZATION_VECTOR_POOL_H_

#include <cstddef>
#include <vector>

#include "memory_optimization/object_pool.h"

namespace blixard::memory {

inline constexpr size_t kVectorRetainedBytes = size_t{64} << 10;

// The release policy for standard containers: calls clear(), and frees a capacity or bucket array
// above `kMaxRetainedBytes`, so that one large use does not hold memory forever.
template <size_t kMaxRetainedBytes = kVectorRetainedBytes>
struct ClearKeepingCapacity {
  template <class Container>
  static void Reset(Container& container) {
    static_assert(
        requires { container.begin() != container.end(); },
        "clear() would leave the last user's data, because T is not a container: wrap T in a "
        "struct "
        "with a Reset(), or use ObjectPool<T, KeepContent>");
    container.clear();
    if constexpr (requires { container.capacity(); }) {
      if (container.capacity() > kMaxRetainedBytes / sizeof(typename Container::value_type)) {
        FreeCapacity(container);
      }
    } else if constexpr (requires { container.bucket_count(); }) {
      if (container.bucket_count() > kMaxRetainedBytes / sizeof(void*)) container.rehash(0);
    }
  }

 private:
  // Not shrink_to_fit, which does nothing if the elements cannot be moved safely.
  template <class Container>
  static void FreeCapacity(Container& container) {
    if constexpr (requires { Container(container.get_allocator()); }) {
      Container(container.get_allocator()).swap(container);  // a factory may have chosen it
    } else {
      Container().swap(container);
    }
  }
};

// An ObjectPool of vectors: `VectorPool<NodeId> pool("candidates", {.max_size = 64});` and
// `PooledVector<NodeId> list = pool.Acquire();`. What waits in it is at most max_size times
// kMaxRetainedBytes. Elements are destroyed on return, only the room is kept.
template <class T, size_t kMaxRetainedBytes = kVectorRetainedBytes>
using VectorPool = ObjectPool<std::vector<T>, ClearKeepingCapacity<kMaxRetainedBytes>>;
template <class T, size_t kMaxRetainedBytes = kVectorRetainedBytes>
using PooledVector = Pooled<std::vector<T>, ClearKeepingCapacity<kMaxRetainedBytes>>;

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_VECTOR_POOL_H_
