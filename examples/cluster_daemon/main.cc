// One replica. It reads requests from standard input, where your daemon would serve its API.
#include <glog/logging.h>

#include <condition_variable>
#include <cstdlib>
#include <iostream>
#include <mutex>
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

constexpr const char* kUsage = R"(Usage: cluster_daemon ID DIRECTORY ADDRESS...
Runs replica ID, counted from 1, of the replicas at the addresses, until its input ends.
  cluster_daemon 1 data/1 127.0.0.1:7001 127.0.0.1:7002 127.0.0.1:7003
Requests to the leader: node NAME VCPUS GIB, place NAME TENANT VCPUS GIB, remove ID
Requests to any replica: list [TENANT], leader, allocations
Exit codes: 1 if the replica fails, 2 for bad arguments.
)";

// The log in memory grows up to these limits. They are small, so that a short run reaches them.
constexpr uint64_t kSnapshotEntries = 2000;
constexpr uint64_t kRetainedBytes = 64 << 10;  // for followers that lag behind a snapshot

// Like raft::ProposeAndWait, but it does not allocate. For one thread.
class Proposer final : public raft::ProposalListener {
 public:
  // The response is valid until the next call.
  absl::string_view Propose(raft::Replica& replica, const std::string& request) {
    auto proposal = raft::AcquireRaftProposal();
    if (!proposal) return "retry: too many requests";
    proposal->request = request;
    proposal->listener = this;
    is_done_ = false;
    if (const absl::Status status = replica.Propose(proposal); !status.ok()) {
      response_ = absl::IsInvalidArgument(status) ? "error: " : "retry: ";
      return response_ += std::string(status.message());
    }
    std::unique_lock lock(mutex_);
    done_.wait(lock, [this] { return is_done_; });
    return response_;
  }

 private:
  void OnProposalEnd(const raft::RaftProposal& proposal, raft::ProposalEnd end) override {
    const std::lock_guard lock(mutex_);
    response_ = proposal.outcome;
    if (end != raft::ProposalEnd::kCommitted) response_ = "retry: the leader has changed";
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
    proposal->request.reserve(Cluster::kMaxDecisionBytes);
    proposal->outcome.reserve(Cluster::kMaxDecisionBytes);
  }
  for (auto& message : messages) (message = raft::AcquireMessage())->entries.reserve(16);
  for (auto& entry : entries) entry = memory::BufferPool::Default().Acquire(64).value();
}

void Serve(raft::Replica& replica, ReplicatedCluster& cluster) {
  Proposer proposer;
  for (std::string line; std::getline(std::cin, line); std::cout << '\n' << std::flush) {
    if (line == "leader") {
      std::cout << static_cast<uint64_t>(replica.leader());  // 0: none is known
    } else if (line == "allocations") {                      // of all threads so far
      if (!memory::AllocationHookLinked()) std::cout << "not counted: ";
      std::cout << memory::CollectAllocationReport().totals.allocations;
    } else if (line != "list" && !line.starts_with("list ")) {
      std::cout << proposer.Propose(replica, line);
    } else if (const absl::Status read = raft::AwaitReadable(replica, absl::Seconds(5));
               read.ok()) {
      std::cout << *cluster.List(line == "list" ? "" : line.substr(5)) << "end";
    } else {
      std::cout << "retry: " << read.message();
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
  for (int i = 3; i < argc; ++i) options.peers[raft::ReplicaId{options.peers.size() + 1}] = argv[i];
  options.config.snapshot_entries = kSnapshotEntries;
  options.config.max_retained_bytes = kRetainedBytes;
  options.on_failure = [](const absl::Status& failure) {
    LOG(ERROR) << "the replica has stopped: " << failure;
    std::_Exit(1);
  };
  const auto server = rpc::RaftServer::Start(options, cluster);
  if (!server.ok()) {
    LOG(ERROR) << "cannot start the replica: " << server.status();
    return absl::IsInvalidArgument(server.status()) ? 2 : 1;
  }
  Serve((*server)->replica(), cluster);
}  // the server hands over and stops
