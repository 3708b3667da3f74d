// One replica. It reads requests from standard input, where your daemon would serve its API.
#include <glog/logging.h>

#include <condition_variable>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "memory_optimization/allocation_report.h"
#include "memory_optimization/allocation_switch.h"
#include "raft/runtime/blocking_calls.h"
#include "replicated_cluster.h"
#include "rpc/transport/raft_server.h"

namespace memory = blixard::memory;
namespace raft = blixard::raft;
namespace rpc = blixard::rpc;

namespace {

constexpr const char* kUsage =
    R"(Usage: cluster_daemon ID DIRECTORY ADDRESS... [--join] [--trusted-network]
Runs replica ID, counted from 1, of the replicas at the addresses, until its input ends.
  cluster_daemon 1 data/1 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003
The address - skips an ID. With --join, the replica waits to replace a member.
An address beyond loopback needs --trusted-network, because the replicas do not use TLS.
Requests to any replica: list [TENANT], leader, allocations, and those in cluster.h
Requests to the leader: replace OLD_ID ID ADDRESS
Exit codes: 1 if the replica fails, 2 for bad arguments.
)";

// The log in memory grows up to these limits. They are small, so that a short run reaches them.
constexpr uint64_t kSnapshotEntries = 2000;
constexpr uint64_t kRetainedBytes = 64 << 10;  // for followers that lag behind a snapshot

std::string Refusal(const absl::Status& status) {
  return (absl::IsInvalidArgument(status) ? "error: " : "retry: ") + std::string(status.message());
}

// Like raft::ProposeAndWait, but a long outcome does not allocate either. For one thread.
class Proposer final : public raft::ProposalListener {
 public:
  // The response is valid until the next call.
  absl::string_view Propose(raft::Replica& replica, const std::string& request) {
    auto proposal = raft::AcquireRaftProposal();
    if (!proposal) return "retry: too many requests";
    proposal->request = request;
    proposal->listener = this;
    is_done_ = false;
    if (absl::Status sent = replica.Propose(proposal); !sent.ok()) return response_ = Refusal(sent);
    std::unique_lock lock(mutex_);
    done_.wait(lock, [this] { return is_done_; });
    return response_;
  }

 private:
  void OnProposalEnd(const raft::RaftProposal& proposal, raft::ProposalEnd end) override {
    const std::lock_guard lock(mutex_);
    response_ = proposal.outcome;
    if (end != raft::ProposalEnd::kCommitted) response_ = "retry: the leader has changed";
    if (!proposal.reason.ok()) response_ = Refusal(proposal.reason);
    is_done_ = true;
    done_.notify_one();
  }

  std::mutex mutex_;
  std::condition_variable done_;
  bool is_done_ = false;
  std::string response_;
};

// Optional. Otherwise the pools allocate now and then, until they have reached their peak sizes.
void FillPools() {
  std::vector<memory::Pooled<raft::RaftProposal>> proposals(500);
  std::vector<memory::Pooled<raft::Message>> messages(500);
  std::vector<memory::Buffer> entries(2 * kSnapshotEntries);
  for (auto& proposal : proposals) {
    proposal = raft::AcquireRaftProposal();
    proposal->request.reserve(512);
    proposal->outcome.reserve(512);
  }
  for (auto& message : messages) (message = raft::AcquireMessage())->entries.reserve(16);
  for (const size_t bytes : {64, 128, 256}) {  // a forwarded request, a removal and a placement
    for (auto& entry : entries) entry = memory::BufferPool::Default().Acquire(bytes).value();
  }
}

// Safe to retry.
std::string Replace(raft::Replica& replica, const std::string& arguments) {
  using enum raft::MemberChangeType;
  uint64_t old_id = 0, new_id = 0;
  std::string address;
  std::istringstream(arguments) >> old_id >> new_id >> address;
  const raft::ReplicaId leaving{old_id}, joining{new_id};
  const raft::Configuration now = replica.Status().node.configuration;
  if (address.empty() || (!now.IsJoint() && now.HasVoter(leaving) == now.HasVoter(joining))) {
    return "error: want replace OLD_ID ID ADDRESS, with a voter and a new replica";
  }
  const raft::ConfigurationChange add = {.changes = {{kAddLearner, joining, address}}};
  const raft::ConfigurationChange swap = {.changes = {{kAddVoter, joining}, {kRemove, leaving}}};
  absl::Status status = now.HasVoter(joining) ? absl::Status() : ChangeMembersAndWait(replica, add);
  if (status.ok()) status = ChangeMembersAndWait(replica, swap);
  return status.ok() ? "ok" : Refusal(status);
}

void Serve(raft::Replica& replica, ReplicatedCluster& cluster) {
  Proposer proposer;
  for (std::string line; std::getline(std::cin, line); std::cout << '\n' << std::flush) {
    if (line == "leader") {
      std::cout << static_cast<uint64_t>(replica.leader());  // 0: none is known
    } else if (line == "allocations") {                      // of all threads so far
      if (!memory::AllocationHookLinked()) std::cout << "not counted: ";
      std::cout << memory::CollectAllocationReport().totals.allocations;
    } else if (line.starts_with("replace ")) {
      std::cout << Replace(replica, line.substr(8));
    } else if (line != "list" && !line.starts_with("list ")) {
      std::cout << proposer.Propose(replica, line);
    } else if (const absl::Status read = raft::AwaitReadable(replica, absl::Seconds(5));
               read.ok()) {
      std::cout << *cluster.List(line == "list" ? "" : line.substr(5)) << "end";
    } else {
      std::cout << Refusal(read);
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  google::InitGoogleLogging(argv[0]);
  FLAGS_logtostderr = true;

  uint64_t id = 0;
  if (argc < 4 || !absl::SimpleAtoi(argv[1], &id)) {
    const bool is_help = argc == 2 && argv[1] == std::string("--help");
    (is_help ? std::cout : std::cerr) << kUsage;
    return is_help ? 0 : 2;
  }
  FillPools();
  ReplicatedCluster cluster;  // must outlive the server
  rpc::RaftServerOptions options = {
      .id = raft::ReplicaId{id}, .directory = argv[2], .planner = &cluster};
  std::vector<std::string> addresses(argv + 3, argv + argc);
  options.join = std::erase(addresses, "--join") > 0;
  const bool trusted_network = std::erase(addresses, "--trusted-network") > 0;
  for (size_t i = 0; i < addresses.size(); ++i) {
    if (addresses[i] != "-") options.peers[raft::ReplicaId{i + 1}] = addresses[i];
  }
  options.config.async_planning = true;  // so that a slow plan costs no election
  options.config.forwards_proposals = true;
  options.config.snapshot_entries = kSnapshotEntries;
  options.config.max_retained_bytes = kRetainedBytes;
  options.on_failure = [](const absl::Status& failure) {
    LOG(ERROR) << "the replica has stopped: " << failure;
    std::_Exit(1);
  };
  const auto server =
      rpc::RaftServer::Start(options, cluster, {.trusted_network = trusted_network});
  if (!server.ok()) {
    LOG(ERROR) << "cannot start the replica: " << server.status();
    return absl::IsInvalidArgument(server.status()) ? 2 : 1;
  }
  Serve((*server)->replica(), cluster);
}  // the server hands over and stops
