#include "rpc/server/grpc_server.h"

#include <glog/logging.h>

#include <algorithm>
#include <optional>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "raft/runtime/replica/shortage.h"
#include "rpc/net/accept_loop.h"
#include "rpc/net/connection_bound.h"
#include "rpc/net/host_port.h"
#include "rpc/net/listening.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tls_context.h"
#include "rpc/server/connection.h"
#include "rpc/server/health_service.h"
#include "rpc/server/reflection_service.h"
#include "rpc/server/server_thread.h"

namespace blixard::rpc {
namespace {

// One serves some 100,000 calls a second; the replica and its clients want processors, too.
size_t ThreadCount() { return std::clamp(std::thread::hardware_concurrency() / 4, 1u, 8u); }

}  // namespace

struct GrpcServer::Parts {
  Parts(const GrpcServerOptions& options, std::vector<ServiceMethods> others)
      : mode(options.tls.mode), bound(options.max_connections), services(std::move(others)) {
    rules.hooks = options.hooks;
    rules.timeouts = options.timeouts;
    rules.memory.limits = options.memory;
    services.push_back(health.Methods());
    services.push_back(reflection.Methods("v1"));
    services.push_back(reflection.Methods("v1alpha"));
    std::vector<std::string> names;
    for (const ServiceMethods& service : services) {
      names.push_back(service.service());
      for (const Method& method : service.all()) rules.methods.emplace(method.path, &method);
    }
    reflection.SetServices(std::move(names));
  }

  // On the thread of the loop.
  void Take(TcpSocket socket) {
    if (!bound.Admit(socket)) {
      LOG_EVERY_N(WARNING, 1000) << "connection limit reached; rejecting a new connection";
      return;
    }
    next = (next + 1) % threads.size();
    threads[next]->Take(std::move(socket), {.tls = tls == nullptr ? nullptr : tls->Get(),
                                            .also_plain = mode == TlsMode::kBoth});
  }

  const TlsMode mode;
  ConnectionBound bound;
  HealthService health;
  ReflectionService reflection;
  std::vector<ServiceMethods> services;
  CallRules rules;
  std::unique_ptr<TlsContext> tls;  // null: nobody comes in with a certificate
  std::vector<std::unique_ptr<ServerThread>> threads;
  size_t next = 0;  // of threads
  std::optional<AcceptLoop> loop;
};

absl::StatusOr<std::unique_ptr<GrpcServer>> GrpcServer::Start(
    const GrpcServerOptions& options, std::vector<ServiceMethods> services) {
  const auto make = [&]() -> absl::StatusOr<std::unique_ptr<GrpcServer>> {
    if (const auto parsed = ParseHostPort(options.listen); !parsed.ok()) {
      return absl::InvalidArgumentError(absl::StrCat("listen: ", parsed.status().message()));
    }
    absl::StatusOr<std::vector<TcpSocket>> listening = ListenOnAll(options.listen, options.port);
    if (absl::IsResourceExhausted(listening.status())) return listening.status();
    if (!listening.ok()) {
      return absl::UnavailableError(
          absl::StrCat("cannot listen on ", options.listen, ": ", listening.status().message()));
    }
    auto parts = std::make_unique<Parts>(options, std::move(services));
    if (options.tls.mode != TlsMode::kOff) {
      auto tls = TlsContext::Open(options.tls.files, options.tls.tokens.empty()
                                                         ? TlsContext::Use::kGrpcWithCertificate
                                                         : TlsContext::Use::kGrpc);
      if (!tls.ok()) return tls.status();
      parts->tls = *std::move(tls);
    }
    auto poller = SocketPoller::Create(kNeverSpin);
    if (!poller.ok()) return poller.status();
    for (size_t i = 0; i < ThreadCount(); ++i) {
      auto thread = ServerThread::Start(parts->rules);
      if (!thread.ok()) return thread.status();
      parts->threads.push_back(*std::move(thread));
    }
    parts->loop.emplace(*std::move(listening), *std::move(poller),
                        [all = parts.get()](TcpSocket socket) { all->Take(std::move(socket)); });
    return std::unique_ptr<GrpcServer>(new GrpcServer(std::move(parts)));
  };
  return raft::ShortageAsStatus(absl::StrCat("server at ", options.listen), make);
}

GrpcServer::GrpcServer(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

GrpcServer::~GrpcServer() { Stop(std::chrono::milliseconds(0)); }

void GrpcServer::SetServing(const std::string& name, bool is_serving) {
  parts_->health.SetServing(name, is_serving);
}

void GrpcServer::StopServing() { parts_->health.StopServing(); }

void GrpcServer::Stop(std::chrono::milliseconds grace) {
  parts_->loop.reset();
  for (const auto& thread : parts_->threads) thread->BeginStop(grace);
  parts_->threads.clear();
}

}  // namespace blixard::rpc
