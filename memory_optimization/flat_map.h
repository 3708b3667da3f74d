// Hash tables without a node per element, under a hash that has no bad keys.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_FLAT_MAP_H_
#define BLIXARD_MEMORY_OPTIMIZATION_FLAT_MAP_H_

#include <cstddef>
#include <cstdint>  // Debian's Abseil needs it first
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "memory_optimization/columns/flat_hash.h"
#include "memory_optimization/columns/guarded_table.h"

namespace blixard::memory {
namespace internal {

template <class Key, class Value>
using GuardedMap =
    GuardedTable<absl::flat_hash_map<Key, Value, FlatHash<Key>, FlatEqual<Key>,
                                     SpareBlockAllocator<std::pair<const Key, Value>>>>;
template <class Key>
using GuardedSet =
    GuardedTable<absl::flat_hash_set<Key, FlatHash<Key>, FlatEqual<Key>, SpareBlockAllocator<Key>>>;

}  // namespace internal

// absl::flat_hash_map with FlatHash, whose growth survives std::bad_alloc (guarded_table.h).
// Elements move when the table grows: keep no pointers to them (StableList, Slab). Tables of text
// keys are asked with any text type, without building a std::string. The order of elements differs
// from run to run: it must never enter a log or a digest. Where memory must not run out later,
// reserve at the start. clear() keeps the capacity and scans all of it, so its time grows with the
// table's largest size, not its current one. Assign `{}` to free a table that was once large.
template <class Key, class Value>
class FlatMap : public internal::GuardedMap<Key, Value> {
  using Base = internal::GuardedMap<Key, Value>;

 public:
  using Base::Base;
  using mapped_type = Value;
};

template <class Key>
class FlatSet : public internal::GuardedSet<Key> {
  using Base = internal::GuardedSet<Key>;

 public:
  using Base::Base;
};

// Erases the elements of a FlatMap or FlatSet that `matches` accepts, and returns their number.
template <class Table, class Predicate>
size_t erase_if(internal::GuardedTable<Table>& table, Predicate matches) {
  const size_t before = table.size();
  for (auto next = table.begin(); next != table.end();) {
    const auto element = next++;
    if (matches(*element)) table.erase(element);
  }
  return before - table.size();
}

}  // namespace blixard::memory

#endif  // BLIXARD_MEMORY_OPTIMIZATION_FLAT_MAP_H_
