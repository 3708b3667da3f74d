#include <algorithm>
#include <cstdint>
#include <fstream>
#include <functional>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/allocation_report.h"
#include "memory_optimization/tracker/allocation_symbols.h"

namespace blixard::memory {
namespace {

constexpr size_t kMaxRankedSites = 5;  // by live bytes, and by allocations

const char* NameOf(AllocationTracking tracking) {
  switch (tracking) {
    case AllocationTracking::kOff:
      return "off";
    case AllocationTracking::kCounts:
      return "counts";
    case AllocationTracking::kSampledSites:
      return "sampled";
    case AllocationTracking::kAllSites:
      return "all";
  }
  return "unknown";
}

std::string DescribeLifetime(int lifetime) {
  if (lifetime == 0) return "freed at once";
  if (lifetime == kLifetimeClasses - 1) return "freed by another thread";
  const uint64_t least = uint64_t{1} << (2 * (lifetime - 1));
  if (lifetime == kLifetimeClasses - 2) return absl::StrFormat("%d and more", least);
  return absl::StrFormat("%d to %d", least, 4 * least - 1);
}

void AppendLifetimes(const Lifetimes& lifetimes, std::string& text) {
  absl::StrAppend(&text, "lifetime, in allocations of the same thread:\n");
  for (int i = 0; i < kLifetimeClasses; ++i) {
    if (lifetimes[i] == 0) continue;
    absl::StrAppendFormat(&text, "  %-24s %12d\n", DescribeLifetime(i), lifetimes[i]);
  }
}

void AppendSite(const AllocationSite& site, internal::Symbols& symbols, std::string& text) {
  absl::StrAppendFormat(&text, "%12d %14d %10d %14d %11d\n", site.allocations, site.bytes,
                        site.live(), site.live_bytes(), site.temporary());
  for (const uintptr_t frame : site.frames) {
    const internal::CodeLocation& location = symbols.Locate(frame);
    const std::string name = location.has_name() ? location.symbol + " " : "";
    absl::StrAppend(&text, "        ", name, location.label, "\n");
  }
  if (site.truncated) absl::StrAppend(&text, "        (stack truncated)\n");
  if (site.frames.empty()) absl::StrAppend(&text, "        (call site not known)\n");
}

// Returns up to `count` sites whose `measure` is above 0, the highest first.
template <class Measure>
std::vector<AllocationSite> RankSites(std::vector<AllocationSite> sites, size_t count,
                                      Measure measure) {
  std::erase_if(sites, [&](const AllocationSite& site) { return std::invoke(measure, site) <= 0; });
  std::ranges::stable_sort(sites, std::greater(), measure);
  sites.resize(std::min(sites.size(), count));
  return sites;
}

void AppendTable(absl::string_view title, absl::Span<const AllocationSite> sites,
                 internal::Symbols& symbols, std::string& text) {
  if (sites.empty()) return;
  absl::StrAppendFormat(&text, "%12s %14s %10s %14s %11s   %s\n", "allocations", "bytes", "live",
                        "live bytes", "temporary", title);
  for (const AllocationSite& site : sites) AppendSite(site, symbols, text);
}

// The characters that JSON does not take as they are; symbols have no others below a space.
std::string Quoted(absl::string_view text) {
  return absl::StrCat(
      "\"", absl::StrReplaceAll(text, {{"\\", "\\\\"}, {"\"", "\\\""}, {"\n", "\\n"}}), "\"");
}

std::string ListOf(const Lifetimes& lifetimes) {
  std::string list;
  for (const uint64_t count : lifetimes) absl::StrAppend(&list, list.empty() ? "" : ", ", count);
  return absl::StrCat("[", list, "]");
}

std::string JsonOf(const AllocationSite& site, internal::Symbols& symbols) {
  std::string frames;
  for (const uintptr_t frame : site.frames) {
    const internal::CodeLocation& location = symbols.Locate(frame);
    absl::StrAppend(&frames, frames.empty() ? "" : ", ", "{\"address\": \"0x", absl::Hex(frame),
                    "\", \"symbol\": ", Quoted(location.symbol),
                    ", \"module\": ", Quoted(location.module), ", \"offset\": \"0x",
                    absl::Hex(location.offset), "\"}");
  }
  return absl::StrCat("{\"allocations\": ", site.allocations, ", \"bytes\": ", site.bytes,
                      ", \"frees\": ", site.frees, ", \"live\": ", site.live(),
                      ", \"live_bytes\": ", site.live_bytes(),
                      ", \"temporary\": ", site.temporary(),
                      ", \"lifetimes\": ", ListOf(site.lifetimes), ", \"frames\": [", frames,
                      "], \"truncated\": ", site.truncated ? "true" : "false", "}");
}

std::string Objects(int64_t live, int64_t live_bytes, uint64_t allocations, uint64_t bytes) {
  return absl::StrFormat("%6d: %8d [%6d: %8d] @", live, live_bytes, allocations, bytes);
}

}  // namespace

std::string ToText(const AllocationReport& report, size_t max_sites) {
  internal::Symbols symbols;
  std::string text = absl::StrFormat(
      "allocations %d, frees %d, live %d, bytes %d (tracking: %s)\n", report.totals.allocations,
      report.totals.frees, report.totals.live(), report.totals.bytes, NameOf(report.tracking));
  if (report.sites.empty()) return text;
  absl::StrAppendFormat(&text, "live %d bytes, peak %d bytes, %d temporary\n", report.live_bytes,
                        report.peak_bytes, report.lifetimes[0]);
  AppendLifetimes(report.lifetimes, text);
  if (report.without_site + report.without_note != 0) {
    absl::StrAppendFormat(&text, "%d allocations found the table of sites full, %d had no note\n",
                          report.without_site, report.without_note);
  }
  const size_t shown = max_sites == 0 ? report.sites.size() : max_sites;
  const size_t ranked = std::min(shown, kMaxRankedSites);
  AppendTable(absl::StrCat("of ", report.sites.size(), " call sites"),
              absl::MakeConstSpan(report.sites).subspan(0, shown), symbols, text);
  AppendTable("the most live bytes", RankSites(report.sites, ranked, &AllocationSite::live_bytes),
              symbols, text);
  AppendTable("the most allocations", RankSites(report.sites, ranked, &AllocationSite::allocations),
              symbols, text);
  return text;
}

std::string ToJson(const AllocationReport& report) {
  internal::Symbols symbols;
  std::string sites;
  for (const AllocationSite& site : report.sites) {
    absl::StrAppend(&sites, sites.empty() ? "\n" : ",\n", "    ", JsonOf(site, symbols));
  }
  return absl::StrCat(
      "{\n  \"tracking\": \"", NameOf(report.tracking),
      "\",\n  \"totals\": {\"allocations\": ", report.totals.allocations,
      ", \"frees\": ", report.totals.frees, ", \"bytes\": ", report.totals.bytes,
      "},\n  \"live_bytes\": ", report.live_bytes, ",\n  \"peak_bytes\": ", report.peak_bytes,
      ",\n  \"lifetimes\": ", ListOf(report.lifetimes),
      ",\n  \"without_site\": ", report.without_site,
      ",\n  \"without_note\": ", report.without_note, ",\n  \"sites\": [", sites, "\n  ]\n}\n");
}

std::string ToFoldedStacks(const AllocationReport& report) {
  internal::Symbols symbols;
  std::map<std::string, uint64_t> bytes;
  for (const AllocationSite& site : report.sites) {
    std::string stack;
    for (auto frame = site.frames.rbegin(); frame != site.frames.rend(); ++frame) {
      // The format's separators.
      absl::StrAppend(&stack, stack.empty() ? "" : ";",
                      absl::StrReplaceAll(symbols.Of(*frame), {{";", ":"}, {"\n", " "}}));
    }
    bytes[stack.empty() ? "(call site not known)" : stack] += site.bytes;
  }
  std::string text;
  for (const auto& [stack, sum] : bytes) absl::StrAppend(&text, stack, " ", sum, "\n");
  return text;
}

std::string ToHeapProfile(const AllocationReport& report) {
  AllocationSite all;
  std::string lines;
  for (const AllocationSite& site : report.sites) {
    all.allocations += site.allocations;
    all.bytes += site.bytes;
    all.frees += site.frees;
    all.freed_bytes += site.freed_bytes;
    absl::StrAppend(&lines, Objects(site.live(), site.live_bytes(), site.allocations, site.bytes));
    for (const uintptr_t frame : site.frames) absl::StrAppend(&lines, " 0x", absl::Hex(frame));
    absl::StrAppend(&lines, "\n");
  }
  std::ostringstream mappings;
  mappings << std::ifstream("/proc/self/maps").rdbuf();
  return absl::StrCat(
      "heap profile: ", Objects(all.live(), all.live_bytes(), all.allocations, all.bytes),
      " heapprofile\n", lines, "\nMAPPED_LIBRARIES:\n", mappings.str());
}

}  // namespace blixard::memory
