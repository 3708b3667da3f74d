#include "memory_optimization/pools/memory_annotations.h"

#include <dlfcn.h>

#include "memory_optimization/threads/sanitizers.h"

#ifdef BLIXARD_ADDRESS_SANITIZER
#include <sanitizer/asan_interface.h>
#endif

// Without Valgrind's header, Memcheck cannot tell idle objects from live ones.
#if __has_include(<valgrind/memcheck.h>)
#include <valgrind/memcheck.h>
#else
#define VALGRIND_GET_VBITS(...) [](auto...) { return 0; }(__VA_ARGS__)
#define VALGRIND_CREATE_MEMPOOL VALGRIND_GET_VBITS
#define VALGRIND_DESTROY_MEMPOOL VALGRIND_GET_VBITS
#define VALGRIND_MEMPOOL_ALLOC VALGRIND_GET_VBITS
#define VALGRIND_MEMPOOL_FREE VALGRIND_GET_VBITS
#define VALGRIND_MAKE_MEM_DEFINED VALGRIND_GET_VBITS
#define VALGRIND_MAKE_MEM_NOACCESS VALGRIND_GET_VBITS
#endif

namespace blixard::memory::internal {
namespace {

// heaptrack preloads these names; heaptrack_api.h itself cannot be used from an executable without
// defining a non-inline function.
struct Heaptrack {
  Heaptrack()
      : malloc(reinterpret_cast<decltype(malloc)>(dlsym(RTLD_DEFAULT, "heaptrack_malloc"))),
        free(reinterpret_cast<decltype(free)>(dlsym(RTLD_DEFAULT, "heaptrack_free"))) {}

  void (*malloc)(void*, size_t);
  void (*free)(void*);
};

const Heaptrack& TheHeaptrack() {
  static const Heaptrack heaptrack;
  return heaptrack;
}

// Valgrind's other tools do not answer this request. They ignore the annotations too, and a profile
// should show the path that pools take in production.
bool RunsUnderMemcheck() {
  const char byte = 0;
  char validity = 0;
  return VALGRIND_GET_VBITS(&byte, &validity, 1) == 1;
}

}  // namespace

bool MemoryToolWatches() {
  static const bool watches = RunsUnderMemcheck() || TheHeaptrack().malloc != nullptr;
  return watches;
}

void AnnouncePool(const void* pool) { VALGRIND_CREATE_MEMPOOL(pool, 0, 1); }

void RetirePool(const void* pool) { VALGRIND_DESTROY_MEMPOOL(pool); }

void AnnounceLive(const void* pool, void* object, size_t bytes) {
  VALGRIND_MEMPOOL_ALLOC(pool, object, bytes);
  AllowAccess(object, bytes);
  if (TheHeaptrack().malloc != nullptr) TheHeaptrack().malloc(object, bytes);
}

void AnnounceIdle(const void* pool, void* object) {
  if (TheHeaptrack().free != nullptr) TheHeaptrack().free(object);
  VALGRIND_MEMPOOL_FREE(pool, object);
}

void AllowAccess([[maybe_unused]] void* object, [[maybe_unused]] size_t bytes) {
#ifdef BLIXARD_ADDRESS_SANITIZER
  ASAN_UNPOISON_MEMORY_REGION(object, bytes);
#endif
  VALGRIND_MAKE_MEM_DEFINED(object, bytes);
}

void ForbidAccess([[maybe_unused]] void* object, [[maybe_unused]] size_t bytes) {
#ifdef BLIXARD_ADDRESS_SANITIZER
  ASAN_POISON_MEMORY_REGION(object, bytes);
#endif
  VALGRIND_MAKE_MEM_NOACCESS(object, bytes);
}

}  // namespace blixard::memory::internal
