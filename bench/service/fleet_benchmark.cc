// A large fleet of agents with mutual TLS against three blixardd processes with the default
// timeouts and a fence command. All agents connect at once. Then the leader is killed and
// restarted, and then a follower.

#include <glog/logging.h>
#include <sys/resource.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <array>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "bench/cpu_time.h"
#include "bench/result.h"
#include "bench/service/agent_fleet.h"
#include "bench/service/credentials.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/operations_client.h"
#include "rpc/client/placement_client.h"
#include "rpc/client/replica_client.h"
#include "rpc/daemon/descriptor_limit.h"
#include "rpc/daemon/dev_cluster.h"

namespace blixard::rpc {
namespace {

using Clock = AgentFleet::Clock;

double ResidentKibOf(pid_t process) {
  std::ifstream status(absl::StrCat("/proc/", process, "/status"));
  std::string word;
  while (status >> word && word != "VmRSS:") continue;
  double kib = 0;
  status >> kib;
  return kib;
}

class SecuredCluster {
 public:
  explicit SecuredCluster(const DevClusterOptions& options)
      : cluster_(DevCluster::Start(options, nullptr).value()),
        credentials_(bench::IssueCredentials(options.data_directory)) {
    for (const DevCluster::Member& member : cluster_->members()) {
      addresses_.push_back(member.address);
      KillAndRestart(member.id);
    }
    const auto client =
        PlacementClient::Create({.endpoints = addresses_, .tls = credentials_.client}).value();
    CHECK(OperationsClient(*client).Ask(v1::UpdateSettingsRequest()).ok());  // waits for the level
    Lead(1);
  }

  const std::vector<std::string>& addresses() const { return addresses_; }
  const TlsFiles& client() const { return credentials_.client; }
  pid_t PidOf(uint64_t id) const { return cluster_->members()[id - 1].pid; }

  // All agents have one name here, and so one client's limit.
  void KillAndRestart(uint64_t id) {
    cluster_->Signal(id, SIGKILL);
    cluster_->Wait(id, absl::InfiniteDuration());
    std::vector<std::string> flags = bench::BlixardTlsFlags(credentials_);
    flags.insert(flags.end(), {"--max-connections=16384", "--client-calls=1000000",
                               "--fence-command=/bin/true"});
    CHECK(cluster_->Restart(id, flags).ok());
    // Real agents have their own CPUs. Here they would starve, and time out in their own queue.
    for (const auto& task :
         std::filesystem::directory_iterator(absl::StrCat("/proc/", PidOf(id), "/task")))
      setpriority(PRIO_PROCESS, std::stoi(task.path().filename()), 10);
  }

  void Lead(uint64_t id) {
    CHECK(MembershipClient(addresses_, absl::Seconds(30), credentials_.client).Transfer(id).ok());
  }

  uint64_t ReadTerm() const {
    return ReplicaClient(addresses_[2], absl::Seconds(60), credentials_.client)
        .GetStatus()
        .value()
        .term();
  }

  uint64_t ReadLastIndex() const {
    return ReplicaClient(addresses_[2], absl::Seconds(60), credentials_.client)
        .GetStatus()
        .value()
        .last_index();
  }

  double CountNodes(v1::NodeStatus::State state) const {
    double nodes = 0;
    CHECK(ReplicaClient(addresses_[2], absl::Seconds(60), credentials_.client)
              .ListNodes([&](const v1::Node& node) { nodes += node.status().state() == state; })
              .ok());
    return nodes;
  }

  double SumResidentKib() const {
    return ResidentKibOf(PidOf(1)) + ResidentKibOf(PidOf(2)) + ResidentKibOf(PidOf(3));
  }

  // Microseconds of CPU time per second, by replica.
  std::array<double, 3> MeasureCpu(absl::Duration time) const {
    std::array<double, 3> used{};
    for (size_t i = 0; i < 3; ++i) used[i] = -bench::CpuSecondsOfProcess(PidOf(i + 1));
    absl::SleepFor(time);
    for (size_t i = 0; i < 3; ++i)
      used[i] =
          (used[i] + bench::CpuSecondsOfProcess(PidOf(i + 1))) * 1e6 / absl::ToDoubleSeconds(time);
    return used;
  }

 private:
  const std::unique_ptr<DevCluster> cluster_;
  const bench::Credentials credentials_;
  std::vector<std::string> addresses_;
};

double SecondsUntilAllAreHeard(const AgentFleet& fleet, size_t agents, Clock::time_point since) {
  for (size_t heard = 0; (heard = fleet.CountHeardSince(since)) < agents;) {
    CHECK(Clock::now() - since < std::chrono::minutes(5)) << "only " << heard << " were heard";
    LOG_EVERY_T(INFO, 10) << heard << " agents heard";
    absl::SleepFor(absl::Milliseconds(100));
  }
  return std::chrono::duration<double>(Clock::now() - since).count();
}

std::vector<bench::Result> Run(const DevClusterOptions& options, size_t agents) {
  RaiseDescriptorLimit();
  SecuredCluster cluster(options);
  std::vector<bench::Result> results;
  const auto add = [&](const char* what, double value, const char* unit,
                       std::optional<double> limit = std::nullopt) {
    results.push_back({.group = "service",
                       .subject = absl::StrCat(agents, " agents, ", what),
                       .value = value,
                       .unit = unit});
    std::cerr << "fleet: " << what << ": " << value << " " << unit << "\n";
    if (!limit) return;
    results.back().target = absl::StrCat("<= ", *limit);
    results.back().reached = value <= *limit;
  };
  const auto per_agent = [&](double total) { return total / static_cast<double>(agents); };
  const std::array<double, 3> idle = cluster.MeasureCpu(absl::Seconds(10));
  const double idle_kib = cluster.SumResidentKib();
  const uint64_t first_term = cluster.ReadTerm();

  const AgentFleet fleet(cluster.addresses(), cluster.client(), agents);
  Clock::time_point start = Clock::now();
  add("until all have joined", SecondsUntilAllAreHeard(fleet, agents, start), "s");
  add("memory of all replicas per agent", per_agent(cluster.SumResidentKib() - idle_kib), "KiB");

  const uint64_t joined_index = cluster.ReadLastIndex();
  const auto restart = [&](uint64_t id, const char* time, const char* moved) {
    const uint64_t connections = fleet.connections();
    start = Clock::now();
    cluster.KillAndRestart(id);
    add(time, SecondsUntilAllAreHeard(fleet, agents, start), "s");
    add(moved, per_agent(static_cast<double>(fleet.connections() - connections)), "");
  };
  restart(1, "until all are heard after a leader's loss", "share that reconnects then");
  // Its agents have moved to the other two, so it now leads without any.
  cluster.Lead(1);
  absl::SleepFor(absl::Seconds(5));
  const std::array<double, 3> busy = cluster.MeasureCpu(absl::Seconds(40));
  add("leader CPU per agent on a follower", per_agent(busy[0] - idle[0]), "us/s");
  add("follower CPU per agent", per_agent(busy[1] + busy[2] - idle[1] - idle[2]), "us/s");
  restart(2, "until all are heard after a follower's loss", "share that reconnects this time");

  add("terms beyond the failover and the transfer",
      static_cast<double>(cluster.ReadTerm() - first_term) - 2, "", 0);
  add("nodes fenced", cluster.CountNodes(v1::NodeStatus::FENCED), "", 0);
  absl::SleepFor(absl::Seconds(3));  // the leader scans the leases every two seconds
  add("nodes silent in the end", cluster.CountNodes(v1::NodeStatus::SILENT), "", 0);
  add("nodes unheard in the end", cluster.CountNodes(v1::NodeStatus::UNHEARD), "", 0);
  add("log entries after all have joined",
      static_cast<double>(cluster.ReadLastIndex() - joined_index), "");
  return results;
}

}  // namespace
}  // namespace blixard::rpc

int main(int argc, char** argv) {
  CLI::App app("Connects a large fleet of agents, and kills replicas under it");
  std::string output = "text";
  bool quick = false;
  app.add_option("--output", output)->check(CLI::IsMember({"text", "json"}));
  app.add_flag("--quick", quick, "1,000 agents instead of 10,000");
  CLI11_PARSE(app, argc, argv);
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes to the sockets of a killed replica
  namespace fs = std::filesystem;
  const fs::path data = fs::temp_directory_path() / absl::StrCat("blixard-fleet-", getpid());
  const fs::path program = fs::path(argv[0]).parent_path() / "../../rpc/daemon/blixardd";
  const auto results =
      blixard::rpc::Run({.data_directory = data, .program = program}, quick ? 1000 : 10'000);
  fs::remove_all(data);
  (output == "json" ? blixard::bench::PrintJson : blixard::bench::PrintText)(results, stdout);
  return 0;
}
