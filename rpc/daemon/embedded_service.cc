#include "rpc/daemon/embedded_service.h"

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/daemon/callback_thread.h"
#include "rpc/daemon/option_rules.h"
#include "rpc/daemon/process_log.h"
#include "rpc/daemon/replica_server.h"

namespace blixard::rpc {
namespace {

void ConfigureLog(const EmbeddedServiceOptions& options) {
  if (!options.log_level.empty()) SetLogLevel(options.log_level);
  if (!options.log_format.empty()) SetLogFormat(options.log_format);
}

}  // namespace

absl::StatusOr<std::unique_ptr<EmbeddedService>> EmbeddedService::Start(
    const EmbeddedServiceOptions& options, std::function<void(const absl::Status&)> on_failure) {
  if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
  ConfigureLog(options);
  std::unique_ptr<EmbeddedService> service(new EmbeddedService(options));
  absl::StatusOr<std::unique_ptr<ReplicaServer>> server =
      ReplicaServer::Start(options, std::move(on_failure), service->callbacks_.get());
  if (!server.ok()) return server.status();
  service->server_ = *std::move(server);
  service->callbacks_->Start(*service, service->server_->state());
  return service;
}

EmbeddedService::EmbeddedService(const EmbeddedServiceOptions& options)
    : callbacks_(std::make_unique<CallbackThread>(options)) {}

// The server stops first, which ends any call that a callback waits for.
EmbeddedService::~EmbeddedService() {
  if (server_ != nullptr) server_->Stop();
  callbacks_->Stop();
}

std::unique_ptr<PlacementClient> EmbeddedService::NewClient(const ClientOptions& options) const {
  return server_->NewClient(options);
}

raft::ReplicaId EmbeddedService::leader() const { return server_->leader(); }

bool EmbeddedService::IsLive() const { return server_->IsLive(); }

void EmbeddedService::RefreshPlugins() { server_->RefreshPlugins(); }

absl::Status EmbeddedService::Reconfigure(const EmbeddedServiceOptions& options) {
  if (absl::Status valid = CheckValues(options); !valid.ok()) return valid;
  ConfigureLog(options);
  server_->Change(ClientLimitOf(options));
  return absl::OkStatus();
}

}  // namespace blixard::rpc
