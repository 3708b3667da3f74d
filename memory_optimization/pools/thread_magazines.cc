#include <algorithm>
#include <bit>
#include <mutex>
#include <new>
#include <utility>
#include <vector>

#include "memory_optimization/no_destructor.h"
#include "memory_optimization/pools/magazine.h"
#include "memory_optimization/pools/magazine_depot.h"
#include "memory_optimization/threads/held_over_fork.h"

namespace blixard::memory::internal {

constinit Magazine nobodys_magazine;

[[gnu::used]] BLIXARD_FAST_TLS constinit thread_local MagazineTable this_thread_magazines;

namespace {

constexpr size_t kSmallestTable = 64;

// Orders the death of depots with the exit of threads. Taken before any depot's mutex.
constinit std::mutex lifetime_mutex;

[[gnu::constructor(kForkHoldsThreads)]] void HoldOverFork() { LockOverForks<lifetime_mutex>(); }

// Set by the janitor: destructors that run after it still may use pools.
constinit thread_local bool this_thread_has_left = false;

// Below: lifetime_mutex is held.

// A set bit is a number in use.
std::vector<uint64_t>& UsedNumbers() {
  static NoDestructor<std::vector<uint64_t>> used;
  return *used;
}

// So that the calling thread's table reaches to `number`. False: no memory.
bool ReserveEntry(size_t number) {
  MagazineTable& table = this_thread_magazines;
  if (number < table.size) return true;
  const size_t size = std::max(kSmallestTable, std::bit_ceil(number + 1));
  Magazine** entries = new (std::nothrow) Magazine*[size];
  if (entries == nullptr) return false;
  Magazine** const end = std::copy_n(table.entries, table.size, entries);
  std::fill(end, entries + size, &nobodys_magazine);
  for (Magazine** entry = entries; entry != end; ++entry) {
    if (*entry != &nobodys_magazine) (*entry)->entry = entry;
  }
  delete[] table.entries;
  table = {.size = size, .entries = entries};
  return true;
}

}  // namespace

size_t ThreadMagazines::ClaimNumber() {
  const std::lock_guard lock(lifetime_mutex);
  std::vector<uint64_t>& used = UsedNumbers();
  size_t word = 0;
  while (word < used.size() && used[word] == ~uint64_t{0}) ++word;
  if (word == used.size()) used.push_back(0);
  const int bit = std::countr_one(used[word]);
  used[word] |= uint64_t{1} << bit;
  return 64 * word + static_cast<size_t>(bit);
}

void ThreadMagazines::ReleaseNumber(size_t number, Magazine* first_of_depot) {
  const std::lock_guard lock(lifetime_mutex);
  for (Magazine* m = first_of_depot; m != nullptr; m = m->next_of_depot) {
    if (m->entry != nullptr) *std::exchange(m->entry, nullptr) = &nobodys_magazine;
  }
  UsedNumbers()[number / 64] &= ~(uint64_t{1} << (number % 64));
}

Magazine* ThreadMagazines::FindOrRegister(MagazineDepot& depot) {
  if (!depot.has_magazines() || this_thread_has_left) return nullptr;
  if (Magazine* own = depot.FindOwnMagazine(); own != &nobodys_magazine) return own;
  ArmJanitor();
  const std::lock_guard lock(lifetime_mutex);
  const size_t number = depot.key().number();
  if (!ReserveEntry(number)) return nullptr;
  Magazine* magazine = depot.Register();
  if (magazine == nullptr) return nullptr;
  magazine->entry = &this_thread_magazines.entries[number];
  *magazine->entry = magazine;
  return magazine;
}

void ThreadMagazines::ArmJanitor() {
  struct Janitor {
    ~Janitor() { LeaveAll(); }
    bool armed = false;
  };
  thread_local Janitor janitor;
  janitor.armed = true;
}

void ThreadMagazines::LeaveAll() {
  this_thread_has_left = true;
  const std::lock_guard lock(lifetime_mutex);
  const MagazineTable left = std::exchange(this_thread_magazines, {});
  for (size_t i = 0; i < left.size; ++i) {
    Magazine* magazine = left.entries[i];
    if (magazine == &nobodys_magazine) continue;
    magazine->entry = nullptr;
    magazine->depot->Unregister(magazine);
  }
  delete[] left.entries;
}

}  // namespace blixard::memory::internal
