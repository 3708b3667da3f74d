// Growth of Abseil's flat tables that survives running out of memory.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_COLUMNS_GUARDED_TABLE_H_
#define BLIXARD_MEMORY_OPTIMIZATION_COLUMNS_GUARDED_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <new>
#include <tuple>
#include <type_traits>
#include <utility>

#include "memory_optimization/threads/this_thread.h"

namespace blixard::memory::internal {

// Memory that the next allocation of a table on this thread takes, so that it cannot fail.
struct SpareBlock {
  void* memory = nullptr;
  size_t bytes = 0;
};
inline constinit thread_local SpareBlock spare_block;
inline SpareBlock& FindSpareBlock() { return BLIXARD_THREAD_LOCAL(spare_block); }

// Abseil allocates in units that have the alignment of its slots.
template <class T>
struct SpareBlockAllocator {
  using value_type = T;
  static constexpr bool kIsOverAligned = alignof(T) > __STDCPP_DEFAULT_NEW_ALIGNMENT__;

  SpareBlockAllocator() = default;
  template <class Other>
  SpareBlockAllocator(const SpareBlockAllocator<Other>& /*other*/) {}  // NOLINT: allocators convert
  friend bool operator==(SpareBlockAllocator, SpareBlockAllocator) { return true; }

  static void* New(size_t bytes) {
    return kIsOverAligned ? ::operator new(bytes, std::align_val_t{alignof(T)})
                          : ::operator new(bytes);
  }
  static T* allocate(size_t units) {
    const size_t bytes = units * sizeof(T);
    SpareBlock& spare = FindSpareBlock();
    return static_cast<T*>(bytes <= spare.bytes ? std::exchange(spare, {}).memory : New(bytes));
  }
  static void deallocate(void* memory, size_t /*units*/) {
    kIsOverAligned ? ::operator delete(memory, std::align_val_t{alignof(T)})
                   : ::operator delete(memory);
  }

  // Relocates an element of a map whose pairs are not standard-layout. The default would copy the
  // key, which may throw. Abseil destroys `from` next.
  template <class Key, class Value>
  static void construct(std::pair<const Key, Value>* to, std::pair<const Key, Value>&& from) {
    std::construct_at(to, std::move(const_cast<Key&>(from.first)), std::move(from.second));
  }
};

// A flat_hash_map or flat_hash_set (20220623) that never grows by itself and never builds an
// element in place. Its growth notes the new capacity before it has the memory, and its insertion
// counts an element before that is built: where either throws, the table reads and frees what it
// does not own, and so does its destructor. Here the memory is allocated first, and an element is
// built first and moved in. std::bad_alloc and what elements throw then leave everything as it was.
// Move constructors must not throw.
//
// Every member that may insert is replaced; what only looks or erases is Abseil's. As there, a call
// that inserts nothing moves nothing.
template <class Table>
class GuardedTable : private Table {
  using Element = typename Table::init_type;  // of maps: a pair whose key is not const

 public:
  using typename Table::const_iterator;
  using typename Table::const_pointer;
  using typename Table::const_reference;
  using typename Table::difference_type;
  using typename Table::hasher;
  using typename Table::insert_return_type;
  using typename Table::iterator;
  using typename Table::key_equal;
  using typename Table::key_type;
  using typename Table::node_type;
  using typename Table::pointer;
  using typename Table::reference;
  using typename Table::size_type;
  using typename Table::value_type;

  using Table::begin;
  using Table::bucket_count;
  using Table::capacity;
  using Table::cbegin;
  using Table::cend;
  using Table::contains;
  using Table::count;
  using Table::empty;
  using Table::end;
  using Table::equal_range;
  using Table::erase;
  using Table::extract;
  using Table::find;
  using Table::hash_function;
  using Table::key_eq;
  using Table::load_factor;
  using Table::max_size;
  using Table::size;

  GuardedTable() = default;
  explicit GuardedTable(size_t elements) : Table(CapacityFor(elements)) {}
  GuardedTable(std::initializer_list<value_type> values)
      : GuardedTable(values.begin(), values.end()) {}
  template <class Iterator>
  GuardedTable(Iterator first, Iterator last) {
    insert(first, last);
  }
  GuardedTable(const GuardedTable& other) : GuardedTable(other.size()) {
    insert(other.begin(), other.end());
  }
  GuardedTable(GuardedTable&&) = default;
  GuardedTable& operator=(const GuardedTable& other) {
    GuardedTable copy(other);
    swap(copy);
    return *this;
  }
  GuardedTable& operator=(GuardedTable&&) = default;

  std::pair<iterator, bool> insert(Element&& element) {
    MakeRoomFor(KeyOf(element));
    return Table::insert(std::move(element));
  }
  std::pair<iterator, bool> insert(const Element& element) {
    if (const iterator found = find(KeyOf(element)); found != end()) return {found, false};
    return insert(Element(element));
  }
  insert_return_type insert(node_type&& node) {
    if (node) MakeRoomFor(KeyOf(node));
    return Table::insert(std::move(node));
  }
  template <class Iterator>
  void insert(Iterator first, Iterator last) {
    for (; first != last; ++first) emplace(*first);
  }
  void insert(std::initializer_list<value_type> values) { insert(values.begin(), values.end()); }
  template <class... Args>
  std::pair<iterator, bool> emplace(Args&&... args) {
    if constexpr (IsKeyAndValue<Args...>()) {
      return try_emplace(std::forward<Args>(args)...);
    } else {
      return insert(Element(std::forward<Args>(args)...));
    }
  }
  // Hints are ignored.
  iterator insert(const_iterator /*hint*/, Element element) {
    return insert(std::move(element)).first;
  }
  template <class... Args>
  iterator emplace_hint(const_iterator /*hint*/, Args&&... args) {
    return emplace(std::forward<Args>(args)...).first;
  }
  // Moves over the elements of `other` whose keys are absent here.
  void merge(GuardedTable& other) {
    for (auto next = other.begin(); next != other.end();) {
      const auto element = next++;
      if (contains(KeyOf(*element))) continue;
      reserve(size() + 1);
      Table::insert(other.extract(element));
    }
  }

  // Maps only. A key that is present is found without building anything.
  template <class Key = key_type, class... Args>
  std::pair<iterator, bool> try_emplace(Key&& key, Args&&... args) {
    if constexpr (IsBuiltFromScalars<Key, Args...>()) {
      // One probe. The arguments are copied, as dropping tombstones moves what they may refer to.
      if (!IsFull(size(), capacity())) [[likely]]
        return Table::try_emplace(key_type(key), std::decay_t<Args>(args)...);
    }
    if (const iterator found = find(key); found != end()) return {found, false};
    return insert(Element(std::piecewise_construct, std::forward_as_tuple(std::forward<Key>(key)),
                          std::forward_as_tuple(std::forward<Args>(args)...)));
  }
  template <class Key = key_type, class Map = Table, class Value = typename Map::mapped_type>
  std::pair<iterator, bool> insert_or_assign(Key&& key, Value&& value) {
    const iterator found = find(key);
    if (found == end()) {
      return insert(Element(std::forward<Key>(key), std::forward<Value>(value)));
    }
    found->second = std::forward<Value>(value);
    return {found, false};
  }
  template <class Key = key_type>
  auto& operator[](Key&& key) {
    return try_emplace(std::forward<Key>(key)).first->second;
  }
  template <class Key = key_type>
  auto& at(const Key& key) {
    return Table::at(key);
  }
  template <class Key = key_type>
  const auto& at(const Key& key) const {
    return Table::at(key);
  }

  // Room for `elements` in all: up to there nothing allocates, whatever is erased in between.
  void reserve(size_t elements) {
    if (const size_t slots = CapacityFor(elements); slots > capacity()) Rebuild(slots);
  }
  // Keeps the capacity, unlike Abseil's, and takes O(capacity()) time even for an empty table.
  // Assigning `{}` frees the table.
  void clear() { erase(begin(), end()); }
  void swap(GuardedTable& other) noexcept { Table::swap(other); }

  friend bool operator==(const GuardedTable& left, const GuardedTable& right) {
    return static_cast<const Table&>(left) == static_cast<const Table&>(right);
  }

 private:
  static constexpr bool kIsMap = !std::is_same_v<Element, key_type>;
  template <class Key = void, class... Rest>
  static constexpr bool IsKeyAndValue() {
    return kIsMap && sizeof...(Rest) == 1 && std::is_same_v<std::decay_t<Key>, key_type>;
  }
  // Whether Abseil may build the element in place, from copies, because nothing can throw.
  template <class Key, class... Args>
  static constexpr bool IsBuiltFromScalars() {
    using Value = typename Table::mapped_type;
    return std::is_same_v<std::decay_t<Key>, key_type> &&
           std::is_trivially_copy_constructible_v<key_type> &&
           std::is_nothrow_constructible_v<Value, Args...> &&
           ((std::is_scalar_v<Value> && std::is_scalar_v<std::decay_t<Args>>) && ...);
  }

  template <class Holder>
  static const key_type& KeyOf(const Holder& holder) {
    if constexpr (std::is_same_v<Holder, node_type>) {
      if constexpr (kIsMap) {
        return holder.key();
      } else {
        return holder.value();
      }
    } else if constexpr (kIsMap) {
      return holder.first;
    } else {
      return holder;
    }
  }

  // Whether Abseil might grow a table of this capacity for one element more. Up to 25/32, it drops
  // tombstones in place. Tables of 1, 3 and 7 slots have none, and take 1, 3 and at least 6.
  static bool IsFull(size_t elements, size_t slots) { return 32 * elements >= 25 * slots; }

  static size_t CapacityFor(size_t elements) {
    constexpr size_t kMost = PTRDIFF_MAX / (sizeof(value_type) + 1) / 64;
    // More than there can be: std::allocator says so as the standard wants it, std::bad_alloc.
    if (elements > kMost) static_cast<void>(std::allocator<value_type>().allocate(SIZE_MAX));
    size_t slots = 0;
    while (elements > 0 && IsFull(elements - 1, slots)) slots = 2 * slots + 1;
    return slots;
  }

  void MakeRoomFor(const key_type& key) {
    if (IsFull(size(), capacity()) && !contains(key)) [[unlikely]]
      Rebuild(2 * capacity() + 1);
  }

  void Rebuild(size_t slots) {
    using Allocator = typename Table::allocator_type;
    // A control byte per slot, and ample room for Abseil's header, cloned bytes and padding.
    const size_t bytes = slots * (sizeof(value_type) + 1) + 64 + 2 * alignof(value_type);
    SpareBlock& spare = FindSpareBlock();
    spare = {.memory = Allocator::New(bytes), .bytes = bytes};
    Table::rehash(slots);
    Allocator::deallocate(std::exchange(spare, {}).memory, 0);  // null if it was taken
  }
};

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_COLUMNS_GUARDED_TABLE_H_
