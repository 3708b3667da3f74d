#include "memory_optimization/allocation_report.h"

#include <algorithm>
#include <map>
#include <new>
#include <utility>

#include "memory_optimization/allocation_switch.h"
#include "memory_optimization/tracker/allocation_pages.h"
#include "memory_optimization/tracker/allocation_sites.h"
#include "memory_optimization/tracker/allocation_threads.h"

namespace blixard::memory {
namespace {

using internal::Read;

static_assert(kLifetimeClasses == internal::kLifetimes);

void Add(const internal::SiteCounts& counts, AllocationSite& site) {
  site.allocations += Read(counts.allocations);
  site.bytes += Read(counts.bytes);
  site.freed_bytes += Read(counts.freed_bytes);
  for (int i = 0; i < kLifetimeClasses; ++i) {
    site.lifetimes[i] += Read(counts.lifetimes[i]);
    site.frees += Read(counts.lifetimes[i]);
  }
}

// The books of all threads added up, by site. The sums are in mapped pages and complete before the
// report allocates anything, so it does not list itself.
class SiteSums {
 public:
  explicit SiteSums(const internal::Sites& table) {
    if (sums_ == nullptr) throw std::bad_alloc();
    for (uint32_t i = 0; i < internal::kMaxSites; ++i) {
      if (i != internal::kNoSite && !table.Visit(i, [](uintptr_t) {})) continue;
      internal::ForEachRecord([this, i](const internal::ThreadRecord& record) {
        const auto* book = record.published_sites.load(std::memory_order_acquire);
        if (book != nullptr) Add(book->counts[i], sums_[i]);
      });
    }
  }
  ~SiteSums() { internal::UnmapPages(sums_, kBytes); }
  SiteSums(const SiteSums&) = delete;
  SiteSums& operator=(const SiteSums&) = delete;

  const internal::SiteCounts& at(uint32_t site) const { return sums_[site]; }

 private:
  static constexpr size_t kBytes = internal::kMaxSites * sizeof(internal::SiteCounts);

  static void Add(const internal::SiteCounts& counts, internal::SiteCounts& sum) {
    internal::Bump(sum.allocations, Read(counts.allocations));
    internal::Bump(sum.bytes, Read(counts.bytes));
    internal::Bump(sum.freed_bytes, Read(counts.freed_bytes));
    for (int i = 0; i < kLifetimeClasses; ++i)
      internal::Bump(sum.lifetimes[i], Read(counts.lifetimes[i]));
  }

  internal::SiteCounts* const sums_ =
      static_cast<internal::SiteCounts*>(internal::MapZeroedPages(kBytes));
};

// Twins in the table of sites are joined by their frames.
std::vector<AllocationSite> CollectSites(const internal::Sites& table) {
  const SiteSums sums(table);
  std::map<std::vector<uintptr_t>, AllocationSite> by_frames;
  for (uint32_t i = 0; i < internal::kMaxSites; ++i) {
    std::vector<uintptr_t> frames;
    const bool known = table.Visit(i, [&frames](uintptr_t frame) { frames.push_back(frame); });
    if (known || i == internal::kNoSite) Add(sums.at(i), by_frames[frames]);
  }
  std::vector<AllocationSite> sites;
  for (auto& [frames, site] : by_frames) {
    site.truncated = !frames.empty() && frames.back() == internal::kTruncated;
    site.frames.assign(frames.begin(), frames.end() - (site.truncated ? 1 : 0));
    if (site.allocations != 0) sites.push_back(std::move(site));
  }
  return sites;
}

int64_t PendingBytes() {
  int64_t pending = 0;
  internal::ForEachRecord([&pending](const internal::ThreadRecord& record) {
    const auto* book = record.published_sites.load(std::memory_order_acquire);
    if (book != nullptr) pending += book->pending.load(std::memory_order_relaxed);
  });
  return pending;
}

int64_t PeakBytes(int64_t live_bytes) {
  internal::SiteBook* const own = internal::this_thread.record->sites;
  if (own != nullptr) internal::TellPending(*own);
  return std::max(internal::site_totals.peak_bytes.load(std::memory_order_relaxed), live_bytes);
}

}  // namespace

AllocationReport CollectAllocationReport() {
  AllocationReport report;
  report.totals = AllocationTotals();  // before this function allocates
  report.tracking = CurrentAllocationTracking();
  const internal::Sites* const table = internal::site_table.load(std::memory_order_acquire);
  if (table == nullptr) return report;
  report.live_bytes =
      internal::site_totals.live_bytes.load(std::memory_order_relaxed) + PendingBytes();
  report.peak_bytes = PeakBytes(report.live_bytes);
  report.without_site = Read(internal::site_totals.without_site);
  report.without_note = Read(internal::site_totals.without_note);
  report.sites = CollectSites(*table);
  std::sort(report.sites.begin(), report.sites.end(),
            [](const AllocationSite& a, const AllocationSite& b) {
              return std::pair(b.bytes, a.frames) < std::pair(a.bytes, b.frames);
            });
  for (const AllocationSite& site : report.sites) {
    for (int i = 0; i < kLifetimeClasses; ++i) report.lifetimes[i] += site.lifetimes[i];
  }
  return report;
}

}  // namespace blixard::memory
