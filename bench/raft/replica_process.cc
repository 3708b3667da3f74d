// One RaftServer with default options as a process, for measuring. Proposals are issued inside the
// leading process. With the transport "follower", it forwards proposals over TCP, and they are
// issued inside a follower instead. Commands on standard input: load_command.h.
#include <glog/logging.h>

#include <chrono>
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "bench/raft/counting_state_machine.h"
#include "bench/raft/load_command.h"
#include "bench/raft/proposal_load.h"
#include "raft/runtime/replica.h"
#include "rpc/transport/grpc_transport.h"
#include "rpc/transport/raft_server.h"

namespace blixard::bench {
namespace {

absl::StatusOr<std::unique_ptr<rpc::RaftServer>> Start(const std::string& transport,
                                                       const rpc::RaftServerOptions& options,
                                                       raft::StateMachine& state_machine) {
  if (transport == "grpc")
    return rpc::RaftServer::Start<rpc::GrpcTransport>(options, state_machine);
  if (transport == "tcp" || options.config.forwards_proposals)
    return rpc::RaftServer::Start(options, state_machine);
  uint64_t spin_microseconds = 0;
  if (std::sscanf(transport.c_str(), "tcp:%" SCNu64, &spin_microseconds) != 1)
    return absl::InvalidArgumentError("unknown transport " + transport);
  return rpc::RaftServer::Start(options, state_machine,
                                {.spin_limit = std::chrono::microseconds(spin_microseconds)});
}

// Until standard input ends.
int Run(const std::string& transport, const rpc::RaftServerOptions& options) {
  CountingStateMachine state_machine;
  const auto server = Start(transport, options, state_machine);
  if (!server.ok()) {
    std::cerr << "replica_process: " << server.status().message() << "\n";
    return 1;
  }
  raft::Replica& replica = (*server)->replica();
  ProposalLoad load(replica);
  for (std::string line; std::getline(std::cin, line);) {
    const std::optional<LoadCommand> command = ParseLoadCommand(line);
    CHECK(command.has_value() && command->kind != LoadCommand::Kind::kPrepacked)
        << "not a command: " << line;
    const raft::ReplicaId leader = replica.leader();
    const bool follows = leader != raft::kNoReplica && leader != options.id;
    const bool takes_load = options.config.forwards_proposals ? follows : leader == options.id;
    std::cout << (takes_load ? load.Run(*command).value_or(kNotLeading) : kNotLeading) << std::endl;
  }
  replica.Stop();
  return 0;
}

}  // namespace
}  // namespace blixard::bench

int main(int argc, char** argv) {
  using blixard::raft::ReplicaId;
  google::InitGoogleLogging(argv[0]);
  FLAGS_logtostderr = true;
  if (argc < 5) {
    std::cerr << "usage: replica_process grpc|tcp|tcp:SPIN_MICROSECONDS|follower ID DIRECTORY "
                 "ADDRESS...\n";
    return 2;
  }
  blixard::rpc::RaftServerOptions options = {.id = ReplicaId{std::strtoull(argv[2], nullptr, 10)},
                                             .directory = argv[3]};
  for (int i = 4; i < argc; ++i) options.peers[ReplicaId{static_cast<uint64_t>(i - 3)}] = argv[i];
  options.config.forwards_proposals = argv[1] == std::string("follower");
  return blixard::bench::Run(argv[1], options);
}
