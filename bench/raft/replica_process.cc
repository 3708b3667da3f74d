// One replica of ours as a process, for measuring: a ReplicaOnDisk, gRPC or plain TCP between
// peers, proposals issued inside the leading process. Commands on standard input: load_command.h.
#include <glog/logging.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "bench/raft/counting_state_machine.h"
#include "bench/raft/load_command.h"
#include "bench/raft/proposal_load.h"
#include "raft/runtime/replica.h"
#include "raft/runtime/replica_on_disk.h"
#include "raft/runtime/transport.h"
#include "rpc/transport/grpc_transport.h"
#include "rpc/transport/tcp_transport.h"

namespace blixard::bench {
namespace {

constexpr raft::ClusterId kCluster{1};

// As the peer we are measured beside.
constexpr absl::Duration kTick = absl::Milliseconds(100);
constexpr uint32_t kElectionTicks = 10;

struct Options {
  raft::ReplicaId id = raft::kNoReplica;
  std::string directory;
  std::map<raft::ReplicaId, std::string> addresses;
  std::optional<std::chrono::microseconds> spin_limit;  // nothing: as the transport has it
};

raft::ReplicaConfig ConfigOf(const Options& options) {
  raft::ReplicaConfig config;
  config.cluster = kCluster;
  config.id = options.id;
  config.seed = static_cast<uint64_t>(options.id);
  config.tick = kTick;
  config.election_ticks = kElectionTicks;
  config.inline_applies = true;  // as C-raft applies in its event loop
  for (const auto& [id, address] : options.addresses) config.voters.push_back(id);
  return config;
}

// How a replica reaches its peers and they reach it.
class Network {
 public:
  virtual ~Network() = default;
  virtual raft::Transport& transport() = 0;
  virtual void Serve(raft::Replica& replica) = 0;
  // The replica, which has stopped, is not used any more.
  virtual void Stop() = 0;
};

class GrpcNetwork : public Network {
 public:
  explicit GrpcNetwork(const Options& options)
      : transport_(rpc::GrpcTransport::Listen(
                       {.cluster = kCluster, .self = options.id, .addresses = options.addresses})
                       .value()) {}

  raft::Transport& transport() override { return *transport_; }
  void Serve(raft::Replica& replica) override { transport_->Serve(replica); }
  void Stop() override { transport_->Stop(); }

 private:
  const std::unique_ptr<rpc::GrpcTransport> transport_;
};

class TcpNetwork : public Network {
 public:
  explicit TcpNetwork(const Options& options)
      : transport_(rpc::TcpTransport::Listen(TransportOptions(options)).value()) {}

  raft::Transport& transport() override { return *transport_; }
  void Serve(raft::Replica& replica) override { transport_->Serve(replica); }
  void Stop() override { transport_->Stop(); }

 private:
  static rpc::TcpTransportOptions TransportOptions(const Options& options) {
    rpc::TcpTransportOptions transport = {
        .cluster = kCluster, .self = options.id, .addresses = options.addresses};
    if (options.spin_limit.has_value()) transport.spin_limit = *options.spin_limit;
    return transport;
  }

  const std::unique_ptr<rpc::TcpTransport> transport_;
};

class Process {
 public:
  Process(const Options& options, std::unique_ptr<Network> network)
      : options_(options), network_(std::move(network)) {
    auto started = raft::ReplicaOnDisk::Start(
        ConfigOf(options_), {.directory = options.directory},
        {.transport = network_->transport(), .state_machine = state_machine_},
        [](const absl::Status& failure) { LOG(FATAL) << failure; });
    CHECK(started.ok()) << started.status();
    on_disk_ = *std::move(started);
    network_->Serve(on_disk_->replica());
  }

  // Until standard input ends.
  void Run() {
    raft::Replica& replica = on_disk_->replica();
    ProposalLoad load(replica);
    for (std::string line; std::getline(std::cin, line);) {
      const std::optional<LoadCommand> command = ParseLoadCommand(line);
      CHECK(command.has_value()) << "not a command: " << line;
      const bool leads = replica.leader() == options_.id;
      std::cout << (leads ? load.Run(*command).value_or(kNotLeading) : kNotLeading) << std::endl;
    }
    replica.Stop();
    network_->Stop();
  }

 private:
  const Options options_;
  CountingStateMachine state_machine_;
  const std::unique_ptr<Network> network_;
  std::unique_ptr<raft::ReplicaOnDisk> on_disk_;
};

std::unique_ptr<Network> MakeNetwork(const std::string& name, Options options) {
  if (name == "grpc") return std::make_unique<GrpcNetwork>(options);
  if (name == "tcp") return std::make_unique<TcpNetwork>(options);
  uint64_t spin_microseconds = 0;
  if (std::sscanf(name.c_str(), "tcp:%lu", &spin_microseconds) != 1) return nullptr;
  options.spin_limit = std::chrono::microseconds(spin_microseconds);
  return std::make_unique<TcpNetwork>(options);
}

}  // namespace
}  // namespace blixard::bench

// Arguments: grpc, tcp or tcp:SPIN_MICROSECONDS; id, directory, the addresses of replicas 1 to n.
int main(int argc, char** argv) {
  google::InitGoogleLogging(argv[0]);
  FLAGS_logtostderr = true;
  blixard::bench::Options options;
  if (argc >= 5) {
    options.id = blixard::raft::ReplicaId{std::strtoull(argv[2], nullptr, 10)};
    options.directory = argv[3];
  }
  for (int i = 4; i < argc; ++i) {
    options.addresses[blixard::raft::ReplicaId{static_cast<uint64_t>(i - 3)}] = argv[i];
  }
  auto network = argc >= 5 ? blixard::bench::MakeNetwork(argv[1], options) : nullptr;
  if (network == nullptr) {
    std::cerr << "usage: replica_process grpc|tcp|tcp:SPIN_MICROSECONDS ID DIRECTORY ADDRESS...\n";
    return 2;
  }
  blixard::bench::Process(options, std::move(network)).Run();
  return 0;
}
