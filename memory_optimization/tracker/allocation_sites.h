// Which call sites allocate, what they hold and for how long: the books behind kSampledSites and
// kAllSites, kept per thread and per site by the thread itself with plain additions. Called from
// inside malloc and free: nothing here allocates or locks.
#ifndef BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_SITES_H_
#define BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_SITES_H_

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "memory_optimization/allocation_tracking.h"
#include "memory_optimization/tracker/allocation_shadow.h"
#include "memory_optimization/tracker/allocation_site_table.h"
#include "memory_optimization/tracker/allocation_stack.h"
#include "memory_optimization/tracker/allocation_threads.h"

namespace blixard::memory::internal {

inline constexpr uint32_t kMaxSites = 32 * 1024;
inline constexpr uintptr_t kTruncated = 0;  // follows the frames of a stack that had more
using Sites = SiteTable<kMaxSites, kMaxSiteFrames + 1>;

// How long blocks lived, in allocations that the same thread made meanwhile: [0] none (a
// temporary), [i] up to 4^i - 1, [kLongLived] more, [kFreedElsewhere] freed by another thread.
inline constexpr int kLongLived = 11;
inline constexpr int kFreedElsewhere = 12;
inline constexpr int kLifetimes = 13;

inline int LifetimeClass(uint64_t allocations_meanwhile) {
  return std::min((static_cast<int>(std::bit_width(allocations_meanwhile)) + 1) / 2, kLongLived);
}

// Of one site on one thread; estimates under kSampledSites. All only ever grow.
struct alignas(128) SiteCounts {
  std::atomic<uint64_t> allocations;
  std::atomic<uint64_t> bytes;
  std::atomic<uint64_t> freed_bytes;
  std::atomic<uint64_t> lifetimes[kLifetimes];  // of freed blocks; their sum are the frees
};
static_assert(sizeof(SiteCounts) == 128);

// The books of one thread record, mapped when it first notes a block.
struct SiteBook {
  // Change of the live bytes since it was last told to the process, and the highest it was since.
  std::atomic<int64_t> pending;
  int64_t pending_high;
  UnwindCache unwind_cache;
  SiteCounts counts[kMaxSites];
};

// Live bytes are told to the process in steps of this, so the peak is exact while one thread
// allocates and at most this much per thread off otherwise.
inline constexpr int64_t kPendingBytes = 64 * 1024;

struct SiteTotals {
  std::atomic<int64_t> live_bytes;
  std::atomic<int64_t> peak_bytes;
  // Allocations that found no room in the table of sites (they are counted as one unknown site), or
  // whose note the kernel had no memory for (they are not).
  std::atomic<uint64_t> without_site;
  std::atomic<uint64_t> without_note;
};

struct SiteSettings {
  std::atomic<uint64_t> mean_sample_bytes;
  std::atomic<int> max_frames;
};

extern SiteTotals site_totals;
extern SiteSettings site_settings;
// Null until sites were first asked for; then for ever.
extern std::atomic<Sites*> site_table;

// Maps the table of sites; false when the kernel has no address space for it.
bool PrepareSites();

// Tells the change of the live bytes to the process.
void TellPending(SiteBook& book);

// How many allocations this one of `size` bytes stands for if it is in the sample, 0 if it is not.
// The sampled bytes are a Poisson process; the weight of an allocation that is hit is 1 / P(one of
// its size is hit), which makes every sum of weights an estimate without bias. Before it is
// counted.
uint64_t DrawSampleWeight(ThreadRecord& record, size_t size);

// Writes the note of a block just allocated and counts it for its site; after the thread's own
// counters.
void NoteBlock(ThreadRecord& record, const void* block, size_t size, uint64_t weight,
               const void* frame);

// Takes the note of a block that is about to be freed; an empty one if it has none.
[[gnu::always_inline]] inline BlockNote TakeNote(const void* block) {
  NoteSlot* const note = FindNote(block);
  return note != nullptr ? note->Take() : BlockNote();
}

// The block was not freed after all.
void PutNoteBack(const void* block, const BlockNote& taken);

// Counts a freed block for its site, unless its note is empty.
void SettleNote(ThreadRecord& record, BlockNote taken);

}  // namespace blixard::memory::internal

#endif  // BLIXARD_MEMORY_OPTIMIZATION_TRACKER_ALLOCATION_SITES_H_
