// A class may hold a cache with a default member initializer. g++ has failed to instantiate some
// constructors that such an initializer needs. Any other use of them hides the link error, so this
// program contains nothing else.
#include "memory_optimization/arc_cache.h"

namespace {

struct Daemon {
  blixard::memory::ArcCache<int, int> images{{.name = "images", .max_entries = 8}};
};

}  // namespace

int main() { return Daemon().images.options().max_entries == 8 ? 0 : 1; }
