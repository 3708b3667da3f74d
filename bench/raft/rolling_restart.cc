// Restarts three MultiRaft hosts one after another, and counts the groups that each leads 10 s
// later. The hosts are in this process, with real files and the default timeouts.
#include <glog/logging.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "bench/raft/process_group.h"
#include "bench/result.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/transport/multi_raft.h"

namespace blixard::bench {
namespace {

constexpr uint64_t kHosts = 3;
constexpr int kGroups = 90;

class EmptyState final : public raft::StringStateMachine {
  std::string CarryOut(absl::string_view) override { return ""; }
  std::string Save() override { return ""; }
  absl::Status Load(absl::string_view) override { return absl::OkStatus(); }
};

class Host {
 public:
  Host(const rpc::MultiRaftOptions& options, const std::string& directory)
      : id_(options.self), raft_(rpc::MultiRaft::Start(options).value()) {
    raft::ReplicaConfig config = {.id = id_};
    for (const auto& [id, address] : options.addresses) config.voters.push_back(id);
    for (uint64_t group = 1; group <= kGroups; ++group) {
      config.cluster = raft::ClusterId{group};
      const std::string path = absl::StrCat(directory, "/", static_cast<uint64_t>(id_), "/", group);
      replicas_.push_back(
          raft_->AddGroup(config, {.directory = path}, {states_.at(group - 1)}, nullptr).value());
    }
  }

  int64_t CountLeaders() const {
    return std::ranges::count(replicas_, id_, &raft::Replica::leader);
  }

 private:
  const raft::ReplicaId id_;
  std::array<EmptyState, kGroups> states_;
  const std::unique_ptr<rpc::MultiRaft> raft_;
  std::vector<std::shared_ptr<raft::Replica>> replicas_;
};

struct Round {
  double most_leaders = 0;
  double leaderless = 0;  // the most groups, when a Stop had returned
};

Round RunRound(rpc::MultiRaftOptions options, const std::string& directory) {
  const std::vector<std::string> addresses = FreeAddresses(kHosts);
  for (uint64_t id = 1; id <= kHosts; ++id)
    options.addresses[raft::ReplicaId{id}] = addresses[id - 1];
  std::map<raft::ReplicaId, Host> hosts;
  const auto start = [&](raft::ReplicaId id) {
    options.self = id;
    hosts.try_emplace(id, options, directory);
  };
  Round round;
  for (const auto& [id, address] : options.addresses) start(id);
  absl::SleepFor(absl::Seconds(5));
  for (const auto& [id, address] : options.addresses) {
    hosts.erase(id);
    int64_t leaderless = kGroups;
    for (const auto& [other, host] : hosts) leaderless -= host.CountLeaders();
    round.leaderless = std::max(round.leaderless, static_cast<double>(leaderless));
    start(id);
    absl::SleepFor(absl::Seconds(2));
  }
  absl::SleepFor(absl::Seconds(8));
  for (const auto& [id, host] : hosts)
    round.most_leaders = std::max(round.most_leaders, static_cast<double>(host.CountLeaders()));
  hosts.clear();
  std::filesystem::remove_all(directory);
  return round;
}

int RunRollingRestart(int argc, char** argv) {
  constexpr double kTarget = 35;
  CLI::App app("Measures how a rolling restart spreads the leaders of 90 groups");
  app.footer("Example: rolling_restart --quick");
  std::string directory = std::filesystem::temp_directory_path();
  std::string output = "text";
  bool quick = false;
  app.add_option("--directory", directory, "For the logs");
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "One round instead of three");
  CLI11_PARSE(app, argc, argv);
  FLAGS_minloglevel = google::GLOG_ERROR;
  absl::StrAppend(&directory, "/rolling_restart.", getpid());
  std::vector<Result> results;
  for (const bool balances : {false, true}) {
    std::vector<Round> rounds(quick ? 1 : 3);
    for (Round& round : rounds)
      round = RunRound({.fleet = raft::ClusterId{1}, .balance_leaders = balances}, directory);
    const auto add_worst = [&](const char* what, double Round::* field) {
      results.push_back({.group = "raft",
                         .subject = absl::StrCat("rolling restart of 90 groups",
                                                 balances ? ", balanced: " : ": ", what),
                         .value = std::ranges::max(rounds, {}, field).*field,
                         .range = RangeOf(rounds, field),
                         .unit = "groups"});
    };
    add_worst("most without a leader after Stop", &Round::leaderless);
    add_worst("most led by one process", &Round::most_leaders);
  }
  results.back().target = absl::StrCat("<= ", kTarget);
  results.back().reached = results.back().value <= kTarget;
  (output == "json" ? PrintJson : PrintText)(results, stdout);
  return 0;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) { return blixard::bench::RunRollingRestart(argc, argv); }
