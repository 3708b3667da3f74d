#include "rpc/daemon/embedded_service.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "rpc/daemon/replica_server.h"

namespace blixard::rpc {

absl::StatusOr<std::unique_ptr<EmbeddedService>> EmbeddedService::Start(
    const EmbeddedServiceOptions& options, std::function<void(const absl::Status&)> on_failure) {
  const auto self = options.peers.find(options.id);
  if (self == options.peers.end()) {
    return absl::InvalidArgumentError(
        absl::StrCat("peers must list every replica, including this one (id ",
                     static_cast<uint64_t>(options.id), ")"));
  }
  if (options.data_directory.empty()) {
    return absl::InvalidArgumentError("data_directory is required");
  }
  ReplicaServerOptions all = {.listen = options.listen.empty() ? self->second : options.listen,
                              .peers = options.peers,
                              .join = options.join,
                              .data_directory = options.data_directory,
                              .tls = options.tls,
                              .audit_log = options.audit_log,
                              .http = options.http,
                              .hand_over_limit = absl::Seconds(5),
                              .scores = options.scores,
                              .scheduler_cache_bytes = options.scheduler_cache_bytes,
                              .fence = {.program = options.fence_command}};
  all.replica.cluster = options.cluster;
  all.replica.id = options.id;
  absl::StatusOr<std::unique_ptr<ReplicaServer>> server =
      ReplicaServer::Start(all, std::move(on_failure));
  if (!server.ok()) return server.status();
  return std::unique_ptr<EmbeddedService>(new EmbeddedService(*std::move(server)));
}

EmbeddedService::EmbeddedService(std::unique_ptr<ReplicaServer> server)
    : server_(std::move(server)) {}

EmbeddedService::~EmbeddedService() = default;

bool EmbeddedService::HasLeader() const { return server_->HasLeader(); }

}  // namespace blixard::rpc
