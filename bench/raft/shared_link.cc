// Host 3 restarts and needs a snapshot of every group from host 1, over one slow link. Meanwhile a
// bystander group, whose only voters are these two hosts, writes every 100 ms. The hosts are three
// MultiRafts in this process, with real files and the default timeouts.
#include <glog/logging.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "bench/raft/process_group.h"
#include "bench/raft/slow_link.h"
#include "bench/result.h"
#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/transport/multi_raft.h"

namespace blixard::bench {
namespace {

using Network = rpc::MultiRaftOptions::Network;

constexpr raft::ReplicaId kLeader{1}, kFollower{2}, kRestarted{3};
constexpr uint64_t kBystander = 1'000'000;

struct Workload {
  std::string directory = std::filesystem::temp_directory_path();
  uint64_t groups = 40;
  size_t snapshot_kib = 2048;
  double link_mbit = 100;
  Network network = Network::kTcp;
};

struct Round {
  double traffic = 0;  // relative to the state
  double seconds = 0;
  double pause_seconds = 0;
  double elections = 0;
};

// A request sets the size of the state.
class SizedState final : public raft::StringStateMachine {
 public:
  std::atomic<size_t> bytes = 0;

 private:
  std::string CarryOut(absl::string_view request) override {
    bytes = std::stoul(std::string(request));
    return "";
  }
  std::string Save() override { return std::string(bytes, 's'); }
  absl::Status Load(absl::string_view state) override {
    bytes = state.size();
    return absl::OkStatus();
  }
};

void Await(const char* what, const std::function<bool()>& holds) {
  const absl::Time deadline = absl::Now() + absl::Minutes(5);
  while (!holds()) {
    CHECK(absl::Now() < deadline) << "timed out waiting for " << what;
    absl::SleepFor(absl::Milliseconds(20));
  }
}

class Host {
 public:
  Host(const Workload& workload, raft::ReplicaId id, const std::vector<std::string>& addresses)
      : workload_(workload),
        id_(id),
        raft_(rpc::MultiRaft::Start({.fleet = raft::ClusterId{1},
                                     .self = id,
                                     .addresses = {{kLeader, addresses[0]},
                                                   {kFollower, addresses[1]},
                                                   {kRestarted, addresses[2]}},
                                     .network = workload.network})
                  .value()) {}

  void AddBystander() { Add(kBystander, {kLeader, kRestarted}); }
  void AddShards() {
    for (uint64_t group = 1; group <= workload_.groups; ++group)
      Add(group, {kLeader, kFollower, kRestarted});
  }

  raft::Replica& replica(uint64_t group) { return *raft_->FindGroup(raft::ClusterId{group}); }
  size_t state_bytes(uint64_t group) const { return states_.at(group).bytes; }

  void Write(uint64_t group, size_t bytes) {
    Await("a write",
          [&] { return raft::ProposeAndWait(replica(group), absl::StrCat(bytes)).ok(); });
  }

 private:
  void Add(uint64_t group, const std::vector<raft::ReplicaId>& voters) {
    const auto added = raft_->AddGroup(
        {.cluster = raft::ClusterId{group},
         .id = id_,
         .voters = voters,
         .priority = id_ == kLeader ? raft::kHighestPriority : 0,
         .max_retained_bytes = 0},
        {.directory =
             absl::StrCat(workload_.directory, "/", static_cast<uint64_t>(id_), "/", group)},
        {.state_machine = states_[group]}, [](const absl::Status& error) { LOG(FATAL) << error; });
    CHECK(added.ok()) << added.status();
  }

  const Workload& workload_;
  const raft::ReplicaId id_;
  std::map<uint64_t, SizedState> states_;
  const std::unique_ptr<rpc::MultiRaft> raft_;
};

void GrowAndCompact(const Workload& workload, Host& leader) {
  std::map<uint64_t, raft::LogIndex> grown_at;
  for (uint64_t group = 1; group <= workload.groups; ++group) {
    leader.Write(group, workload.snapshot_kib << 10);
    grown_at[group] = leader.replica(group).Status().node.last_index;
    leader.Write(group, workload.snapshot_kib << 10);
    leader.replica(group).Request({.kind = raft::ReplicaRequest::Kind::kTakeSnapshot});
  }
  for (uint64_t group = 1; group <= workload.groups; ++group) {
    Await("compaction",
          [&] { return leader.replica(group).Status().node.first_index > grown_at[group]; });
  }
}

// Returns the longest time between two acknowledged writes, in seconds.
double WriteUntilStopped(Host& leader, const std::stop_token& stop) {
  absl::Duration longest;
  while (!stop.stop_requested()) {
    const absl::Time previous = absl::Now();
    absl::SleepFor(absl::Milliseconds(100));
    leader.Write(kBystander, 0);
    longest = std::max(longest, absl::Now() - previous);
  }
  return absl::ToDoubleSeconds(longest);
}

Round RunRound(const Workload& workload) {
  const std::vector<std::string> addresses = FreeAddresses(4);
  const SlowLink link({.listen = addresses[3],
                       .target = addresses[2],
                       .bytes_per_second = workload.link_mbit * 1e6 / 8});
  Host leader(workload, kLeader, {addresses[0], addresses[1], addresses[3]});
  Host follower(workload, kFollower, addresses);
  std::optional<Host> restarted(std::in_place, workload, kRestarted, addresses);
  for (Host* host : {&leader, &follower, &*restarted}) host->AddShards();
  for (uint64_t group = 1; group <= workload.groups; ++group) leader.Write(group, 0);
  restarted.reset();
  GrowAndCompact(workload, leader);
  restarted.emplace(workload, kRestarted, addresses);
  for (Host* host : {&leader, &*restarted}) host->AddBystander();
  leader.Write(kBystander, 0);

  Round round;
  const uint64_t term = leader.replica(kBystander).Status().node.term.value;
  const uint64_t carried = link.carried_bytes();
  const absl::Time start = absl::Now();
  {
    const std::jthread writer([&](const std::stop_token& stop) {
      round.pause_seconds = WriteUntilStopped(leader, stop);
    });
    restarted->AddShards();
    for (uint64_t group = 1; group <= workload.groups; ++group)
      Await("a snapshot", [&] { return restarted->state_bytes(group) > 0; });
    round.seconds = absl::ToDoubleSeconds(absl::Now() - start);
  }
  round.traffic = static_cast<double>(link.carried_bytes() - carried) /
                  static_cast<double>(workload.groups * (workload.snapshot_kib << 10));
  round.elections = static_cast<double>(leader.replica(kBystander).Status().node.term.value - term);
  return round;
}

// Reports the worst round, because a median would hide an election.
std::vector<Result> Measure(const Workload& workload, size_t turns) {
  std::vector<Round> rounds;
  while (rounds.size() < turns) {
    rounds.push_back(RunRound(workload));
    std::filesystem::remove_all(workload.directory);
  }
  const auto row = [&](const char* what, double Round::* field, const char* unit,
                       std::optional<double> target) {
    const double worst = std::ranges::max(rounds, {}, field).*field;
    return Result{.group = "raft",
                  .subject = absl::StrCat(
                      workload.groups, " snapshots over ", workload.link_mbit, " Mbit/s, ",
                      workload.network == Network::kTcp ? "TCP: " : "gRPC: ", what),
                  .value = worst,
                  .range = RangeOf(rounds, field),
                  .unit = unit,
                  .target = target ? absl::StrCat("<= ", *target) : "",
                  .reached = target ? std::optional(worst <= *target) : std::nullopt};
  };
  return {row("most bytes sent", &Round::traffic, "times the state", 1.1),
          row("longest catch-up", &Round::seconds, "s", std::nullopt),
          row("longest pause of another group", &Round::pause_seconds, "s", std::nullopt),
          row("most elections of that group", &Round::elections, "", 0)};
}

}  // namespace

int RunSharedLink(int argc, char** argv) {
  CLI::App app("Measures many snapshot transfers over one link, and their effect on another group");
  app.footer("Example: shared_link --groups=8 --link-mbit=20 --quick");
  app.option_defaults()->always_capture_default();
  Workload workload;
  std::string output = "text";
  bool quick = false;
  app.add_option("--directory", workload.directory, "For the logs and snapshots");
  app.add_option("--groups", workload.groups)->check(CLI::Range(1, 4000));
  app.add_option("--snapshot-kib", workload.snapshot_kib)->check(CLI::PositiveNumber);
  app.add_option("--link-mbit", workload.link_mbit)->check(CLI::PositiveNumber);
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "One round instead of three");
  CLI11_PARSE(app, argc, argv);
  FLAGS_minloglevel = google::GLOG_ERROR;
  absl::StrAppend(&workload.directory, "/shared_link.", getpid());
  std::vector<Result> results;
  for (const Network network : {Network::kTcp, Network::kGrpc}) {
    workload.network = network;
    for (const Result& result : Measure(workload, quick ? 1 : 3)) results.push_back(result);
  }
  (output == "json" ? PrintJson : PrintText)(results, stdout);
  return 0;
}

}  // namespace blixard::bench

int main(int argc, char** argv) { return blixard::bench::RunSharedLink(argc, argv); }
