// The README's replicated counter. It runs a whole group in one process; a daemon runs one replica.
#include <glog/logging.h>

#include <iostream>
#include <map>
#include <memory>
#include <string>

#include "raft/runtime/blocking_calls.h"
#include "raft/runtime/string_state_machine.h"
#include "rpc/transport/raft_server.h"

using namespace blixard;

class Counter final : public raft::StringStateMachine {
  std::string CarryOut(absl::string_view /*request*/) override { return std::to_string(++count_); }
  std::string Save() override { return std::to_string(count_); }
  absl::Status Load(absl::string_view saved) override {
    count_ = std::stol(std::string(saved));
    return absl::OkStatus();
  }
  long count_ = 0;
};

int main(int argc, char** argv) {  // counter DIRECTORY ADDRESS...
  std::map<raft::ReplicaId, std::string> peers;
  for (int i = 2; i < argc; ++i) peers[static_cast<raft::ReplicaId>(i - 1)] = argv[i];
  std::map<raft::ReplicaId, Counter> counters;
  std::map<raft::ReplicaId, std::unique_ptr<rpc::RaftServer>> servers;
  for (const auto& [id, address] : peers) {
    const std::string directory = argv[1] + ("/" + address);
    servers[id] = rpc::RaftServer::Start({id, peers, directory}, counters[id]).value();
  }
  for (const auto& [id, server] : servers) {
    CHECK_EQ(raft::TakeLeadershipAndWait(server->replica(), absl::Minutes(1)), absl::OkStatus());
    const std::string count = raft::ProposeAndWait(server->replica(), "increment").value();
    std::cout << "replica " << id << " counts " << count << '\n';
  }
}
