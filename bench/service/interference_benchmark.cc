// Measures how much open dashboards and a long pending queue slow placement.
#include <glog/logging.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <iostream>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "bench/result.h"
#include "bench/service/large_cluster.h"
#include "bench/wanted_rows.h"
#include "rpc/dashboard/assets.h"
#include "tests/rpc/monitoring/http_client.h"

namespace blixard::bench {
namespace {

using Clock = std::chrono::steady_clock;

// A round lasts as long as the dashboard's polling interval.
constexpr std::chrono::milliseconds kRound(2000);
constexpr int kPages = 5;

struct Options {
  std::string program{};
  std::string directory{};
  int scale = 100'000;  // nodes, or pending VMs
  int rounds = 21;
};

double Median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

void Get(const std::string& address, const std::string& path) {
  const std::string response =
      rpc::Fetch(address, absl::StrCat("GET ", path, " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
  CHECK(absl::StartsWith(response, "HTTP/1.1 200")) << path << ": " << response;
}

// The queries of the first view, which is also the most expensive one.
void PollOverview(const std::string& address) {
  Get(address, "/dashboard/api/overview");
  Get(address, "/dashboard/api/map");
}

// Waits first, so that the replica's summary of the fleet has expired.
double MeasureFirstViewMs(const std::string& address) {
  std::this_thread::sleep_for(kRound * 3 / 2);
  const Clock::time_point begin = Clock::now();
  for (const dashboard::Asset& asset : dashboard::Assets()) {
    Get(address, asset.name == "index.html" ? "/" : "/dashboard/" + std::string(asset.name));
  }
  PollOverview(address);
  return std::chrono::duration<double, std::milli>(Clock::now() - begin).count();
}

// Every page polls once during the round.
double MeasureWithOpenPages(LargeCluster& cluster) {
  std::vector<std::jthread> pages;
  pages.reserve(kPages);
  for (int page = 0; page < kPages; ++page) {
    pages.emplace_back([page, address = cluster.leader_http()] {
      std::this_thread::sleep_for(kRound * page / (kPages + 1));
      PollOverview(address);
    });
  }
  return cluster.MeasurePlacements(kRound);
}

// The two sides alternate, and the ratio is the median of the ratios of neighbouring rounds.
Result Compare(Result result, int rounds, const std::function<double()>& with,
               const std::function<double()>& without) {
  std::vector<double> values;
  std::vector<double> baselines;
  std::vector<double> ratios;
  for (int round = -1; round < rounds; ++round) {
    const double baseline = without();
    const double value = with();
    if (round < 0) continue;  // warm-up
    baselines.push_back(baseline);
    values.push_back(value);
    ratios.push_back(value / baseline);
  }
  result.value = Median(values);
  result.range = RangeOf(values);
  result.unit = "VMs/s";
  result.peer_value = Median(baselines);
  result.ratio = Median(ratios);
  result.lowest_ratio = std::ranges::min(ratios);
  result.highest_ratio = std::ranges::max(ratios);
  return result;
}

std::vector<Result> MeasureDashboard(const Options& options) {
  std::cerr << "dashboard: registering " << options.scale << " nodes\n";
  LargeCluster cluster(options.program, options.directory + "/dashboard", options.scale);
  std::vector<double> loads(3);
  for (double& load : loads) load = MeasureFirstViewMs(cluster.leader_http());
  const std::string nodes = absl::StrCat(options.scale / 1000, ",000 nodes");
  return {{.group = "service",
           .subject = "responses for the dashboard's first view, " + nodes,
           .value = Median(loads),
           .range = RangeOf(loads),
           .unit = "ms"},
          Compare(
              {.group = "service",
               .subject = "create + delete, five dashboards open, " + nodes,
               .peer = "none open"},
              options.rounds, [&] { return MeasureWithOpenPages(cluster); },
              [&] { return cluster.MeasurePlacements(kRound); })};
}

std::optional<Result> MeasurePendingQueue(const Options& options) {
  constexpr int kNodes = 1000;
  const std::string subject =
      absl::StrCat("create + delete, ", options.scale / 1000, ",000 VMs pending");
  if (!IsWanted(subject)) return std::nullopt;
  std::cerr << "pending queue: submitting " << options.scale << " VMs\n";
  LargeCluster empty(options.program, options.directory + "/empty", kNodes);
  LargeCluster queued(options.program, options.directory + "/queued", kNodes);
  queued.AddPendingVms(options.scale);
  return Compare(
      {.group = "service", .subject = subject, .peer = "none pending"}, options.rounds,
      [&] { return queued.MeasurePlacements(kRound); },
      [&] { return empty.MeasurePlacements(kRound); });
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  namespace bench = blixard::bench;
  namespace fs = std::filesystem;
  CLI::App app("Placement throughput with open dashboards, and with a long pending queue");
  std::string output = "text";
  bool quick = false;
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "A tenth of the nodes and pending VMs, and 3 rounds");
  CLI11_PARSE(app, argc, argv);
  bench::Options options = {
      .program = fs::path(argv[0]).parent_path() / "../../rpc/daemon/blixardd",
      .directory = fs::temp_directory_path() / absl::StrCat("blixard-interference-", getpid())};
  if (quick) {
    options.scale = 10'000;
    options.rounds = 3;
  }
  std::vector<bench::Result> results = bench::MeasureDashboard(options);
  if (const auto pending = bench::MeasurePendingQueue(options)) results.push_back(*pending);
  fs::remove_all(options.directory);
  (output == "json" ? bench::PrintJson : bench::PrintText)(results, stdout);
  return 0;
}
