#include "rpc/transport/raft_server.h"

#include <glog/logging.h>

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/net/host_port.h"

namespace blixard::rpc {

absl::Status RaftServer::Complete(RaftServerOptions& options) {
  raft::ReplicaConfig& config = options.config;
  if (!options.peers.contains(options.id)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "peers: no address for this replica, whose id is ", static_cast<uint64_t>(options.id)));
  }
  if (options.directory.empty()) return absl::InvalidArgumentError("directory: required");
  if (options.join && !config.voters.empty()) {
    return absl::InvalidArgumentError("join and config.voters are both set; set only one of them");
  }
  if (!options.join && config.voters.empty()) {
    for (const auto& [id, address] : options.peers) config.voters.push_back(id);
  }
  // A replica that joins may have taken over the address of a member that is gone.
  for (const auto& [id, address] : options.peers) {
    if (options.join || id == options.id || !AreOnePlace(address, options.peers.at(options.id)))
      continue;
    return absl::InvalidArgumentError(absl::StrCat("peer ", static_cast<uint64_t>(id), ": address ",
                                                   address, " is already used by this replica"));
  }
  if (config.cluster == raft::ClusterId{0}) config.cluster = raft::ClusterId{1};
  config.id = options.id;
  options.disk.directory = options.directory;
  if (!options.on_failure) {
    options.on_failure = [id = options.id](const absl::Status& failure) {
      LOG(ERROR) << "replica " << id << " has stopped: " << failure;
    };
  }
  return config.Validate();
}

absl::Status RaftServer::StartReplica(const RaftServerOptions& options,
                                      raft::StateMachine& state_machine) {
  auto started = raft::ReplicaOnDisk::Start(options.config, options.disk,
                                            {.transport = *transport_,
                                             .state_machine = state_machine,
                                             .planner = options.planner,
                                             .leadership = options.leadership},
                                            options.on_failure);
  if (!started.ok()) return started.status();
  on_disk_ = *std::move(started);
  handover_timeout_ = options.handover_timeout;
  return absl::OkStatus();
}

// The replica and the transport call each other, so both stop before either is destroyed.
RaftServer::~RaftServer() {
  if (on_disk_ == nullptr) return;  // Start has failed
  replica().HandOver(handover_timeout_);
  replica().Stop();
  stop_transport_();
}

}  // namespace blixard::rpc
