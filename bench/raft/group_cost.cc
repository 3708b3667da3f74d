// Compares the CPU time per commit of one MultiRaft group with that of ReplicaOnDisk. Each side has
// three replicas in this process, connected over loopback TCP, with their logs on tmpfs.
#include <glog/logging.h>
#include <sys/resource.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "bench/cpu_time.h"
#include "bench/raft/counting_state_machine.h"
#include "bench/raft/process_group.h"
#include "bench/raft/proposal_load.h"
#include "bench/result.h"
#include "raft/runtime/group_hub.h"
#include "raft/runtime/groups/group_set.h"
#include "raft/runtime/replica_on_disk.h"
#include "rpc/transport/multi_raft.h"
#include "rpc/transport/tcp_transport.h"

namespace blixard::bench {
namespace {

enum class Side : uint8_t { kMultiRaft, kOnDisk, kOnDiskAsync };
constexpr std::array kSides = {Side::kMultiRaft, Side::kOnDisk, Side::kOnDiskAsync};
constexpr std::array<size_t, 2> kInFlight = {1, 64};

struct Cost {
  double cpu_us = 0;
  double wakeups = 0;
};

double CountWakeups() {
  rusage usage{};
  PCHECK(getrusage(RUSAGE_SELF, &usage) == 0);
  return static_cast<double>(usage.ru_nvcsw);
}

class Host {
 public:
  Host(Side side, const rpc::TcpTransportOptions& options, const raft::DiskOptions& disk)
      : id_(options.self), wire_(rpc::TcpTransport::Listen(options).value()) {
    raft::ReplicaConfig config = {
        .cluster = options.cluster, .id = id_, .async_tasks = side == Side::kOnDiskAsync};
    for (const auto& [id, address] : options.addresses) config.voters.push_back(id);
    const auto fail = [](const absl::Status& failure) { LOG(FATAL) << failure; };
    if (side == Side::kMultiRaft) {
      StartGroupSet();
      replica_ = groups_->Add(config, disk, {state_, nullptr, nullptr}, fail).value().get();
    } else {
      on_disk_ = raft::ReplicaOnDisk::Start(config, disk, {*wire_, state_}, fail).value();
      replica_ = &on_disk_->replica();
      wire_->Serve(*replica_);
    }
    load_ = std::make_unique<ProposalLoad>(*replica_);
  }
  ~Host() {
    replica_->Stop();
    if (groups_ != nullptr) groups_->Stop();
    if (hub_ != nullptr) hub_->Stop();
    wire_->Stop();
  }
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;

  // The whole process's cost per commit, or nullopt unless this replica leads throughout.
  std::optional<Cost> Measure(const LoadCommand& command) {
    if (replica_->leader() != id_) return std::nullopt;
    const uint64_t before = replica_->Status().counters.proposals;
    const double wakeups = CountWakeups();
    bool has_led = false;
    const double seconds = CpuSecondsOf([&] { has_led = load_->Run(command).has_value(); });
    if (!has_led) return std::nullopt;
    const auto commits = static_cast<double>(replica_->Status().counters.proposals - before);
    return Cost{.cpu_us = seconds * 1e6 / commits, .wakeups = (CountWakeups() - wakeups) / commits};
  }

  // Until then, a MultiRaft group still grows the log files that ReplicaOnDisk makes at its start.
  bool IsWarm() const { return replica_->Status().counters.snapshots.taken >= 3; }

 private:
  // As MultiRaft::Start, which cannot turn off the transport's busy polling.
  void StartGroupSet() {
    const rpc::MultiRaftOptions defaults;
    hub_ = raft::GroupHub::Create({.self = id_}, *wire_).value();
    groups_ = std::make_unique<raft::GroupSet>(
        raft::SharedRuntime::Options{.self = id_,
                                     .protocol_threads = defaults.protocol_threads,
                                     .log_threads = defaults.log_threads,
                                     .apply_threads = defaults.apply_threads,
                                     .snapshot_threads = defaults.snapshot_threads,
                                     .max_log_bytes = defaults.max_log_bytes},
        *hub_, nullptr);
    wire_->Serve(*hub_);
  }

  const raft::ReplicaId id_;
  CountingStateMachine state_;
  std::unique_ptr<raft::GroupHub> hub_;
  const std::unique_ptr<rpc::TcpTransport> wire_;
  std::unique_ptr<raft::GroupSet> groups_;
  std::unique_ptr<raft::ReplicaOnDisk> on_disk_;
  raft::Replica* replica_ = nullptr;
  std::unique_ptr<ProposalLoad> load_;
};

std::list<Host> StartHosts(Side side, const std::string& directory) {
  // Busy polling would count idle time as CPU time.
  rpc::TcpTransportOptions options = {
      .cluster = raft::ClusterId{1}, .addresses = {}, .spin_limit = std::chrono::microseconds(0)};
  for (const std::string& address : FreeAddresses(3))
    options.addresses.emplace(raft::ReplicaId{options.addresses.size() + 1}, address);
  std::list<Host> hosts;
  for (const auto& [id, address] : options.addresses) {
    options.self = id;
    hosts.emplace_back(side, options,
                       raft::DiskOptions{.directory = absl::StrCat(directory, "/", hosts.size())});
  }
  return hosts;
}

Cost MeasureAtLeader(std::list<Host>& hosts, const LoadCommand& command) {
  const absl::Time deadline = absl::Now() + absl::Seconds(30);
  while (true) {
    for (Host& host : hosts) {
      if (const std::optional<Cost> cost = host.Measure(command)) return *cost;
    }
    CHECK(absl::Now() < deadline) << "no replica commits; is the directory full?";
    absl::SleepFor(absl::Milliseconds(20));
  }
}

double Median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

using Rounds = std::map<Side, std::vector<Cost>>;

Result Compare(Result row, const Rounds& rounds, Side baseline, double Cost::* field) {
  std::vector<double> ours;
  std::vector<double> theirs;
  std::vector<double> ratios;
  for (size_t i = 0; i < rounds.at(baseline).size(); ++i) {
    ours.push_back(rounds.at(Side::kMultiRaft)[i].*field);
    theirs.push_back(rounds.at(baseline)[i].*field);
    ratios.push_back(theirs.back() / ours.back());
  }
  row.group = "raft";
  row.value = Median(ours);
  row.range = RangeOf(ours);
  row.peer = baseline == Side::kOnDisk ? "ReplicaOnDisk" : "ReplicaOnDisk, async_tasks";
  row.peer_value = Median(theirs);
  row.ratio = Median(ratios);
  row.lowest_ratio = std::ranges::min(ratios);
  row.highest_ratio = std::ranges::max(ratios);
  return row;
}

std::vector<Result> MakeRows(const std::map<size_t, Rounds>& by_load) {
  std::vector<Result> rows;
  for (const auto& [in_flight, rounds] : by_load) {
    const std::string load = absl::StrCat("one MultiRaft group, ", in_flight, " in flight: ");
    const Result cpu = {.subject = load + "CPU per commit", .unit = "us"};
    rows.push_back(Compare(cpu, rounds, Side::kOnDisk, &Cost::cpu_us));
    rows.push_back(Compare(cpu, rounds, Side::kOnDiskAsync, &Cost::cpu_us));
    rows.push_back(
        Compare({.subject = load + "wake-ups per commit"}, rounds, Side::kOnDisk, &Cost::wakeups));
  }
  return rows;
}

int RunGroupCost(int argc, char** argv) {
  CLI::App app("Compares the CPU time per commit of one MultiRaft group with ReplicaOnDisk");
  app.footer("Example: group_cost --quick");
  std::string directory = "/dev/shm";
  std::string output = "text";
  bool quick = false;
  app.add_option("--directory", directory, "For the logs")->check(CLI::ExistingDirectory);
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "5 rounds instead of 21");
  CLI11_PARSE(app, argc, argv);
  FLAGS_minloglevel = google::GLOG_ERROR;
  absl::StrAppend(&directory, "/group_cost.", getpid());
  std::map<Side, std::list<Host>> sides;
  for (const Side side : kSides) {
    sides[side] = StartHosts(side, absl::StrCat(directory, "/", static_cast<int>(side)));
    while (!std::ranges::all_of(sides[side], &Host::IsWarm))
      MeasureAtLeader(sides[side], {.outstanding = 2048, .milliseconds = 250});
  }
  std::map<size_t, Rounds> by_load;
  for (int round = 0; round < (quick ? 5 : 21); ++round) {
    for (const size_t in_flight : kInFlight) {
      for (auto& [side, hosts] : sides) {
        by_load[in_flight][side].push_back(
            MeasureAtLeader(hosts, {.outstanding = in_flight, .milliseconds = 250}));
      }
    }
  }
  sides.clear();
  std::filesystem::remove_all(directory);
  (output == "json" ? PrintJson : PrintText)(MakeRows(by_load), stdout);
  return 0;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) { return blixard::bench::RunGroupCost(argc, argv); }
