#include "rpc/dashboard/memory_view.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/types/span.h"
#include "memory_optimization/allocation_report.h"
#include "memory_optimization/allocation_switch.h"
#include "memory_optimization/cache/cache_registry.h"
#include "rpc/monitoring/process_metrics.h"
#include "rpc/status/valid_text.h"
#include "scheduler/state/pooled_name.h"

namespace blixard::dashboard {
namespace {

constexpr size_t kMaxSites = 10;
constexpr size_t kMaxFrames = 8;

void AddPools(Memory& shown) {
  for (const auto& [name, stats] : rpc::SumPools()) {
    Memory::Pool& pool = *shown.add_pools();
    pool.set_name(rpc::ValidText(name));
    pool.set_live(stats.live);
    pool.set_idle(stats.idle);
    pool.set_peak(stats.peak);
    pool.set_bytes(stats.live_bytes + stats.idle_bytes);
    pool.set_hits(stats.hits);
    pool.set_misses(stats.misses);
    pool.set_exhausted(stats.exhausted);
  }
}

void AddStringPool(Memory& shown) {
  const memory::CountedStringPool& pool = scheduler::PooledName::Pool();
  const memory::StringPoolStats stats = pool.Stats();
  const scheduler::PooledName::Lookups lookups = scheduler::PooledName::lookups();
  Memory::Cache& row = *shown.add_caches();
  row.set_name(pool.options().name);
  row.set_entries(stats.strings);
  row.set_bytes(stats.memory_bytes);
  row.set_hits(lookups.hits);
  row.set_misses(lookups.misses);
}

// The service's caches weigh their entries in bytes.
void AddCaches(Memory& shown) {
  std::map<std::string, Memory::Cache> caches;
  memory::internal::ForEachCache([&](std::string_view name, const memory::ArcCacheStats& stats) {
    Memory::Cache& sum = caches[std::string(name)];
    sum.set_entries(sum.entries() + stats.entries);
    sum.set_bytes(sum.bytes() + stats.weight);
    sum.set_hits(sum.hits() + stats.hits);
    sum.set_misses(sum.misses() + stats.misses);
  });
  for (auto& [name, sum] : caches) {
    sum.set_name(rpc::ValidText(name));
    *shown.add_caches() = sum;
  }
}

Memory::Tracking CurrentTracking() {
  if (!memory::AllocationHookLinked()) return Memory::NOT_BUILT;
  switch (memory::CurrentAllocationTracking()) {
    case memory::AllocationTracking::kSampledSites:
      return Memory::SAMPLED_SITES;
    case memory::AllocationTracking::kAllSites:
      return Memory::ALL_SITES;
    default:
      return Memory::NO_SITES;
  }
}

}  // namespace

void MemoryView::Show(Memory& shown) {
  AddPools(shown);
  AddStringPool(shown);
  AddCaches(shown);
  shown.set_tracking(CurrentTracking());
  if (shown.tracking() >= Memory::SAMPLED_SITES) AddSites(shown);
}

void MemoryView::AddSites(Memory& shown) {
  const memory::AllocationReport report = memory::CollectAllocationReport();
  for (const memory::AllocationSite& site : absl::MakeSpan(report.sites).subspan(0, kMaxSites)) {
    Memory::Site& row = *shown.add_sites();
    row.set_allocations(site.allocations);
    row.set_bytes(site.bytes);
    row.set_live_bytes(site.live_bytes());
    for (const uintptr_t frame : absl::MakeSpan(site.frames).subspan(0, kMaxFrames)) {
      row.add_frames(rpc::ValidText(symbols_.Of(frame)));
    }
  }
}

}  // namespace blixard::dashboard
