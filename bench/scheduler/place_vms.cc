// Batches of VMs placed by three replicas, processes of blixardd with their logs on disk.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "bench/result.h"
#include "rpc/client/placement_client.h"
#include "rpc/daemon/dev_cluster.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::bench {
namespace {

constexpr int kNodes = 5000;
constexpr int kVmsInABatch = 1000;
constexpr int kBatchesUnderWay = 4;

struct Options {
  std::string directory = ".";
  std::string output = "text";
  int turns = 10;  // of a second
  bool quick = false;
};

// Keeps so many calls going until it is told to stop.
class Load {
 public:
  explicit Load(rpc::PlacementClient& client) : client_(client) {}

  void RegisterNodes() {
    for (int i = 0; i < kNodes; ++i) {
      v1::RegisterNodeRequest node;
      node.set_name(absl::StrCat("node-", i));
      node.mutable_capacity()->set_vcpu_milli(1'000'000);
      node.mutable_capacity()->set_memory_mib(4 << 20);
      Begin();
      client_.RegisterNode(node, [this](const auto& answer) { End(answer.status(), 0); });
    }
    Await(0);
  }

  void PlaceFor(std::chrono::milliseconds time) {
    const auto end = std::chrono::steady_clock::now() + time;
    while (std::chrono::steady_clock::now() < end) {
      v1::PlaceVmsRequest batch;
      batch.mutable_like()->mutable_resources()->set_vcpu_milli(1000);
      batch.mutable_like()->mutable_resources()->set_memory_mib(4096);
      for (int i = 0; i < kVmsInABatch; ++i) batch.add_vms()->set_name(absl::StrCat("vm-", ++vms_));
      Await(kBatchesUnderWay - 1);
      Begin();
      client_.Ask<v1::PlaceVmsRequest>(std::move(batch), [this](const auto& answer) {
        int placed = 0;
        if (answer.ok()) {
          for (const v1::VmResult& vm : answer->results()) {
            placed += vm.outcome() == v1::VM_OUTCOME_PLACED ? 1 : 0;
          }
        }
        End(answer.status(), placed);
      });
    }
  }

  void Await(int most) {
    std::unique_lock lock(mutex_);
    ended_.wait(lock, [&] { return under_way_ <= most; });
  }
  int64_t placed() const { return placed_; }
  absl::Status failure() {
    const std::lock_guard lock(mutex_);
    return failure_;
  }

 private:
  void Begin() {
    const std::lock_guard lock(mutex_);
    ++under_way_;
  }
  void End(const absl::Status& status, int placed) {
    placed_ += placed;
    const std::lock_guard lock(mutex_);
    failure_.Update(status);
    --under_way_;
    ended_.notify_all();
  }

  rpc::PlacementClient& client_;
  uint64_t vms_ = 0;
  std::atomic<int64_t> placed_{0};
  std::mutex mutex_;
  std::condition_variable ended_;
  int under_way_ = 0;     // guarded by mutex_
  absl::Status failure_;  // guarded by mutex_
};

// Returns the rate of each round, in ascending order.
absl::StatusOr<std::vector<double>> MeasureVmsPerSecond(const Options& options,
                                                        const std::string& program) {
  const std::string data = absl::StrCat(options.directory, "/place_vms_data");
  auto cluster =
      rpc::DevCluster::Start({.replicas = 3, .data_directory = data, .program = program}, nullptr);
  if (!cluster.ok()) return cluster.status();
  std::vector<std::string> endpoints;
  for (const auto& member : (*cluster)->members()) endpoints.push_back(member.address);
  const auto client = rpc::PlacementClient::Create({.endpoints = endpoints});
  if (!client.ok()) return client.status();
  Load load(**client);
  load.RegisterNodes();
  load.PlaceFor(std::chrono::seconds(1));  // warms up
  std::vector<double> rates;
  for (int turn = 0; turn < (options.quick ? 3 : options.turns); ++turn) {
    const int64_t before = load.placed();
    const auto begin = std::chrono::steady_clock::now();
    load.PlaceFor(std::chrono::seconds(1));
    const std::chrono::duration<double> time = std::chrono::steady_clock::now() - begin;
    rates.push_back(static_cast<double>(load.placed() - before) / time.count());
  }
  load.Await(0);
  (*cluster)->Stop();
  std::filesystem::remove_all(data);
  if (absl::Status failure = load.failure(); !failure.ok()) return failure;
  std::sort(rates.begin(), rates.end());
  return rates;
}

int Run(const Options& options, const std::string& program) {
  const absl::StatusOr<std::vector<double>> rates = MeasureVmsPerSecond(options, program);
  if (!rates.ok()) {
    fmt::print(stderr, "place_vms: {}\n", rates.status().ToString());
    return 1;
  }
  const double rate = (*rates)[rates->size() / 2];
  const std::vector<Result> results = {
      {.group = "scheduler",
       .subject = fmt::format("PlaceVms, batches of {}", kVmsInABatch),
       .value = rate,
       .range = RangeOf(*rates),
       .unit = "VMs/s"}};
  options.output == "json" ? PrintJson(results, stdout) : PrintText(results, stdout);
  return 0;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  blixard::bench::Options options;
  CLI::App app("Measures how many VMs a cluster of three processes places in a second.");
  app.footer(
      "Example: place_vms --directory=/var/tmp --output=json\n"
      "Exit codes: 0 measured; 1 something failed; 2 wrong usage.");
  app.add_option("--directory", options.directory, "where the logs go: a disk, not tmpfs");
  app.add_option("--output", options.output, "text or json")
      ->check(CLI::IsMember({"text", "json"}));
  app.add_option("--turns", options.turns, "of a second each; the median counts")
      ->check(CLI::Range(1, 1000));
  app.add_flag("--quick", options.quick, "3 turns, for a first look");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const std::filesystem::path folder = std::filesystem::canonical(argv[0]).parent_path();
  return blixard::bench::Run(options, folder / "../../rpc/daemon/blixardd");
}
