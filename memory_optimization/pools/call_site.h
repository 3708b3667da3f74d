// Where in the source a call stands.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_POOLS_CALL_SITE_H_
#define BLIXARD_MEMORY_OPTIMIZATION_POOLS_CALL_SITE_H_

#include <source_location>

namespace blixard::memory {

// As a default argument, `CallSite site = CallSite::current()`, it names the caller. One pointer
// wide: a wider one would be laid out in memory on every call, for the sake of the rare ones.
using CallSite = std::source_location;

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_POOLS_CALL_SITE_H_
