#include "rpc/monitoring/process_metrics.h"

#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "memory_optimization/allocation_tracker.h"
#include "memory_optimization/pool_registry.h"

namespace blixard::rpc {
namespace {

namespace fs = std::filesystem;
using Samples = std::vector<MetricSample>;

std::string ReadFile(const char* path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

// Of proc(5), /proc/self/stat; the name of the program, in parentheses, may hold anything.
struct ProcessStat {
  double cpu_ticks = 0;
  double start_ticks = 0;  // after the machine's
  double virtual_bytes = 0;
  double resident_pages = 0;
};

ProcessStat ReadProcessStat() {
  const std::string text = ReadFile("/proc/self/stat");
  const std::vector<absl::string_view> fields =
      absl::StrSplit(absl::string_view(text).substr(text.rfind(')') + 1), ' ', absl::SkipEmpty());
  const auto field = [&](size_t number) {  // as proc(5) counts them; the third comes first here
    double value = 0;
    return number - 3 < fields.size() && absl::SimpleAtod(fields[number - 3], &value) ? value : 0;
  };
  return {.cpu_ticks = field(14) + field(15),
          .start_ticks = field(22),
          .virtual_bytes = field(23),
          .resident_pages = field(24)};
}

// When the machine started, in seconds since 1970.
double BootTime() {
  const std::string text = ReadFile("/proc/stat");
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    double seconds = 0;
    if (absl::ConsumePrefix(&line, "btime ") && absl::SimpleAtod(line, &seconds)) return seconds;
  }
  return 0;
}

uint16_t PortOf(const sockaddr_storage& address) {
  if (address.ss_family == AF_INET) {
    return ntohs(reinterpret_cast<const sockaddr_in&>(address).sin_port);
  }
  if (address.ss_family != AF_INET6) return 0;
  return ntohs(reinterpret_cast<const sockaddr_in6&>(address).sin6_port);
}

// Whether somebody connected to `port` there. What is no socket, or none any more, is no harm.
bool IsConnectedTo(uint16_t port, int descriptor) {
  sockaddr_storage address = {};
  socklen_t length = sizeof(address);
  if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &length) != 0) return false;
  if (PortOf(address) != port) return false;
  length = sizeof(address);
  return getpeername(descriptor, reinterpret_cast<sockaddr*>(&address), &length) == 0;
}

struct Descriptors {
  uint64_t open = 0;
  uint64_t connections = 0;
};

Descriptors CountDescriptors(uint16_t port) {
  Descriptors count;
  std::error_code error;
  for (fs::directory_iterator one("/proc/self/fd", error), end; !error && one != end;
       one.increment(error)) {
    ++count.open;
    int descriptor = -1;
    if (absl::SimpleAtoi(one->path().filename().native(), &descriptor) &&
        IsConnectedTo(port, descriptor)) {
      ++count.connections;
    }
  }
  return count;
}

double BytesOfFiles(const std::string& directory) {
  double bytes = 0;
  std::error_code error;
  for (fs::directory_iterator one(directory, error), end; !error && one != end;
       one.increment(error)) {
    std::error_code gone;
    const uintmax_t size = one->file_size(gone);
    if (!gone) bytes += Number(size);
  }
  return bytes;
}

void AddSystem(const ProcessSources& sources, MetricFamilies& all) {
  const ProcessStat stat = ReadProcessStat();
  const Descriptors descriptors = CountDescriptors(sources.port);
  const double ticks_per_second = Number(sysconf(_SC_CLK_TCK));
  rlimit limit = {};
  getrlimit(RLIMIT_NOFILE, &limit);
  all.push_back(GaugeOf(
      {"process_start_time_seconds", "Start time of the process, in seconds since the Unix epoch"},
      BootTime() + stat.start_ticks / ticks_per_second));
  all.push_back(CounterOf({"process_cpu_seconds_total", "User and system CPU time, in seconds"},
                          stat.cpu_ticks / ticks_per_second));
  all.push_back(GaugeOf({"process_resident_memory_bytes", "Resident memory size, in bytes"},
                        stat.resident_pages * Number(sysconf(_SC_PAGESIZE))));
  all.push_back(GaugeOf({"process_virtual_memory_bytes", "Virtual memory size, in bytes"},
                        stat.virtual_bytes));
  all.push_back(GaugeOf({"process_open_fds", "Open file descriptors"}, Number(descriptors.open)));
  all.push_back(
      GaugeOf({"process_max_fds", "Limit on open file descriptors"}, Number(limit.rlim_cur)));
  all.push_back(GaugeOf({"blixard_connections", "Inbound client and peer connections"},
                        Number(descriptors.connections)));
  all.push_back(GaugeOf({"blixard_snapshots_size_bytes", "Size of the snapshot files, in bytes"},
                        BytesOfFiles(sources.snapshots)));
}

void AddPools(MetricFamilies& all) {
  Samples objects;
  Samples peaks;
  Samples acquired;
  Samples misses;
  Samples exhausted;
  for (const auto& [name, stats] : SumPools()) {
    objects.push_back({{{"pool", name}, {"state", "live"}}, Number(stats.live)});
    objects.push_back({{{"pool", name}, {"state", "idle"}}, Number(stats.idle)});
    peaks.push_back({{{"pool", name}}, Number(stats.peak)});
    acquired.push_back({{{"pool", name}}, Number(stats.acquired)});
    misses.push_back({{{"pool", name}}, Number(stats.misses)});
    exhausted.push_back({{{"pool", name}}, Number(stats.exhausted)});
  }
  all.push_back(GaugeOf({"blixard_pool_objects", "Objects of a pool, in use or idle"}, objects));
  all.push_back(
      GaugeOf({"blixard_pool_peak_objects", "Peak number of pool objects in use"}, peaks));
  all.push_back(
      CounterOf({"blixard_pool_acquired_total", "Objects acquired from a pool"}, acquired));
  all.push_back(CounterOf(
      {"blixard_pool_misses_total", "Acquisitions that created an object because none was idle"},
      misses));
  all.push_back(CounterOf(
      {"blixard_pool_exhausted_total", "Acquisitions that found the pool exhausted"}, exhausted));
}

void AddAllocations(MetricFamilies& all) {
  if (!memory::AllocationTracker::Counting()) return;
  const memory::AllocationCounts totals = memory::AllocationTotals();
  all.push_back(
      CounterOf({"blixard_allocations_total", "Heap allocations"}, Number(totals.allocations)));
  all.push_back(CounterOf({"blixard_allocated_bytes_total", "Bytes requested from the heap"},
                          Number(totals.bytes)));
}

}  // namespace

std::map<std::string, memory::PoolStats, std::less<>> SumPools() {
  std::map<std::string, memory::PoolStats, std::less<>> pools;
  memory::PoolRegistry::Global().ForEach(
      [&pools](std::string_view name, const memory::PoolStats& stats) {
        memory::PoolStats& sum = pools[std::string(name)];
        sum.live += stats.live;
        sum.idle += stats.idle;
        sum.peak += stats.peak;
        sum.acquired += stats.acquired;
        sum.hits += stats.hits;
        sum.misses += stats.misses;
        sum.exhausted += stats.exhausted;
        sum.live_bytes += stats.live_bytes;
        sum.idle_bytes += stats.idle_bytes;
      });
  return pools;
}

MetricFamilies ProcessMetrics(const ProcessSources& sources) {
  MetricFamilies all;
  AddSystem(sources, all);
  AddPools(all);
  AddAllocations(all);
  return all;
}

}  // namespace blixard::rpc
