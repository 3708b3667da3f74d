// Pages through the dashboard's sorted VMs under writes, and measures whether that delays them.
#include <glog/logging.h>
#include <google/protobuf/util/json_util.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "bench/cpu_time.h"
#include "bench/result.h"
#include "bench/service/large_cluster.h"
#include "rpc/dashboard/dashboard.pb.h"
#include "rpc/dashboard/state_scan.h"
#include "tests/rpc/monitoring/http_client.h"

namespace blixard::bench {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kRound(500);
constexpr int kWriters = 1;  // so that no write waits for another one

// The VMs of the load come first in this order, so every write shifts the rows of all later pages.
dashboard::Response FetchPage(const std::string& address, const std::string& cursor) {
  const std::string answer =
      rpc::Fetch(address, absl::StrCat("GET /dashboard/api/vms?sort=-name&page=",
                                       absl::StrReplaceAll(cursor, {{" ", "+"}}),
                                       " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
  dashboard::Response page;
  const std::string body = answer.substr(answer.find("\r\n\r\n") + 4);
  CHECK(google::protobuf::util::JsonStringToMessage(body, &page).ok()) << answer;
  return page;
}

// Also checks that every resident VM is listed exactly once.
Result MeasureAllPages(LargeCluster& cluster, int vms) {
  const std::jthread writer([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) cluster.RunLoad(kWriters, kRound);
  });
  const Clock::time_point begin = Clock::now();
  std::vector<std::string> names;
  std::string cursor;
  do {
    const dashboard::Response page = FetchPage(cluster.leader_http(), cursor);
    for (const dashboard::Vm& vm : page.vms()) {
      if (vm.name().starts_with("resident-")) names.push_back(vm.name());
    }
    cursor = page.next_page();
  } while (!cursor.empty());
  const std::chrono::duration<double> time = Clock::now() - begin;
  CHECK_EQ(std::ssize(names), vms);
  CHECK(std::ranges::adjacent_find(names, std::less_equal()) == names.end());
  return {.subject = "all pages under writes", .value = time.count(), .unit = "s"};
}

// A scan spends its CPU time under the lock, so this also bounds the mean time for which it holds
// it.
std::vector<Result> MeasureCpu(const LargeCluster& cluster, int vms) {
  constexpr int kPages = 100;
  const pid_t leader = cluster.members().front().pid;
  const double begin = CpuSecondsOfProcess(leader);
  std::string cursor;
  for (int i = 0; i < kPages; ++i) cursor = FetchPage(cluster.leader_http(), cursor).next_page();
  const double us = 1e6 * (CpuSecondsOfProcess(leader) - begin) / kPages;
  return {{.subject = "leader's CPU per page", .value = us / 1000, .unit = "ms"},
          {.subject = "leader's CPU per hold of the lock",
           .value = us * dashboard::kStepsPerLock / vms,
           .unit = "us"}};
}

Measured RunBesidePaging(LargeCluster& cluster, const std::string& address) {
  const std::jthread pager([&](const std::stop_token& stop) {
    std::string cursor;
    while (!stop.stop_requested()) cursor = FetchPage(address, cursor).next_page();
  });
  return cluster.RunLoad(kWriters, kRound);
}

double MedianOf(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

// The ratio is the median of the ratios of neighbouring rounds.
Result CompareTimes(Result result, const std::vector<Measured>& rounds,
                    const std::vector<Measured>& baselines, double (*us)(const Measured&)) {
  std::vector<double> values;
  std::vector<double> peers;
  std::vector<double> ratios;
  for (size_t i = 0; i < rounds.size(); ++i) {
    values.push_back(us(rounds[i]));
    peers.push_back(us(baselines[i]));
    ratios.push_back(peers.back() / values.back());
  }
  result.value = MedianOf(values);
  result.range = RangeOf(values);
  result.unit = "us";
  result.peer_value = MedianOf(peers);
  result.ratio = MedianOf(ratios);
  result.lowest_ratio = std::ranges::min(ratios);
  result.highest_ratio = std::ranges::max(ratios);
  return result;
}

// Paging at a follower takes as much of the machine's CPUs, but no lock that a write waits for.
std::vector<Result> MeasureWrites(LargeCluster& cluster, int rounds) {
  std::vector<Measured> alone;
  std::vector<Measured> at_leader;
  std::vector<Measured> at_follower;
  for (int round = 0; round < rounds; ++round) {
    alone.push_back(cluster.RunLoad(kWriters, kRound));
    at_leader.push_back(RunBesidePaging(cluster, cluster.leader_http()));
    at_follower.push_back(RunBesidePaging(cluster, cluster.members().back().http));
  }
  std::vector<Result> results;
  const auto compare = [&](const char* peer, const std::vector<Measured>& baselines) {
    results.push_back(CompareTimes(
        {.subject = absl::StrCat("mean create + delete, against ", peer), .peer = peer}, at_leader,
        baselines, [](const Measured& each) { return 1e6 * kWriters / each.calls_per_second; }));
    results.push_back(
        CompareTimes({.subject = absl::StrCat("p99 create + delete, against ", peer), .peer = peer},
                     at_leader, baselines, [](const Measured& each) { return each.p99_us; }));
  };
  compare("no paging", alone);
  compare("paging at a follower", at_follower);
  return results;
}

std::vector<Result> MeasurePaging(LargeCluster& cluster, int vms, int rounds) {
  std::vector<Result> results = MeasureCpu(cluster, vms);
  for (const Result& result : MeasureWrites(cluster, rounds)) results.push_back(result);
  // Queries have a low priority, so on a busy machine the rest can take very long.
  PrintText(results, stderr);
  results.push_back(MeasureAllPages(cluster, vms));
  for (Result& result : results) {
    result.group = "service";
    result.subject = absl::StrCat("paging ", vms / 1000, ",000 sorted VMs, ", result.subject);
  }
  return results;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  namespace bench = blixard::bench;
  namespace fs = std::filesystem;
  CLI::App app("Paging through the dashboard's sorted VMs, and its effect on writes");
  std::string output = "text";
  bool quick = false;
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "A tenth of the VMs, and 3 rounds");
  CLI11_PARSE(app, argc, argv);
  const int vms = quick ? 10'000 : 100'000;
  const fs::path directory = fs::temp_directory_path() / absl::StrCat("blixard-paging-", getpid());
  std::vector<bench::Result> results;
  {
    bench::LargeCluster cluster(fs::path(argv[0]).parent_path() / "../../rpc/daemon/blixardd",
                                directory, vms / 2);
    results = bench::MeasurePaging(cluster, vms, quick ? 3 : 21);
  }
  fs::remove_all(directory);
  (output == "json" ? bench::PrintJson : bench::PrintText)(results, stdout);
  return 0;
}
