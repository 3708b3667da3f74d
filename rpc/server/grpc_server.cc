#include "rpc/server/grpc_server.h"

#include <algorithm>
#include <optional>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "raft/runtime/replica/shortage.h"
#include "rpc/net/accept_loop.h"
#include "rpc/net/host_port.h"
#include "rpc/net/listening.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tls_context.h"
#include "rpc/server/call_rules.h"
#include "rpc/server/handshake_thread.h"
#include "rpc/server/health_service.h"
#include "rpc/server/local_server.h"
#include "rpc/server/new_connection.h"
#include "rpc/server/reflection_service.h"
#include "rpc/server/server_thread.h"

namespace blixard::rpc {
namespace {

// One serves some 100,000 calls a second; the replica and its clients want processors, too.
size_t ThreadCount() { return std::clamp(std::thread::hardware_concurrency() / 4, 1u, 8u); }

}  // namespace

struct GrpcServer::Parts {
  Parts(const GrpcServerOptions& options, std::vector<ServiceMethods> others)
      : rules{.load = options.load != nullptr ? *options.load : own_load,
              .hooks = options.hooks,
              .timeouts = options.timeouts,
              .client_memory = {.limits = options.memory}},
        slots(options.max_connections, options.reserved, rules.load),
        services(std::move(others)) {
    services.push_back(health.Methods());
    services.push_back(reflection.Methods("v1"));
    services.push_back(reflection.Methods("v1alpha"));
    for (const ServiceMethods& service : services) {
      names.push_back(service.service());
      for (const Method& method : service.all()) rules.methods.emplace(method.path, &method);
    }
    reflection.SetServices(names);
  }

  absl::Status StartThreads(const GrpcServerOptions& options) {
    const TlsMode mode = options.tls.mode;
    auto peers = ServerThread::Start(rules, nullptr);
    if (!peers.ok()) return peers.status();
    peer_thread = *std::move(peers);
    for (size_t i = 0; i < ThreadCount(); ++i) {
      auto clients = ServerThread::Start(rules, peer_thread.get());
      if (!clients.ok()) return clients.status();
      ServerThread& thread = *client_threads.emplace_back(*std::move(clients));
      if (mode == TlsMode::kOff) continue;
      auto handshakes = HandshakeThread::Start(
          {.allows_plaintext = mode == TlsMode::kBoth,
           .timeout = rules.timeouts.handshake,
           .on_ready = [&thread](NewConnection ready) { thread.Take(std::move(ready)); },
           .accepts_expired_agents = options.accepts_expired_agents},
          rules.load);
      if (!handshakes.ok()) return handshakes.status();
      handshake_threads.push_back(*std::move(handshakes));
    }
    return absl::OkStatus();
  }

  // On the thread of the loop.
  void Take(TcpSocket socket) {
    std::unique_ptr<ConnectionSlots::Slot> slot = slots.Acquire(std::move(socket));
    if (slot == nullptr) return;
    next = (next + 1) % client_threads.size();
    if (tls == nullptr) return client_threads[next]->Take(NewConnection(std::move(slot)));
    handshake_threads[next]->Take(NewConnection(std::move(slot)), tls->Get());
  }

  LoadMeter own_load;
  CallRules rules;
  ConnectionSlots slots;
  HealthService health;
  ReflectionService reflection;
  std::vector<ServiceMethods> services;
  std::vector<std::string> names;   // of `services`
  std::unique_ptr<TlsContext> tls;  // null: nobody comes in with a certificate
  // Each passes connections to the one before it.
  std::unique_ptr<ServerThread> peer_thread;
  std::vector<std::unique_ptr<ServerThread>> client_threads;
  std::vector<std::unique_ptr<HandshakeThread>>
      handshake_threads;  // with TLS, one per client thread
  size_t next = 0;        // of client_threads
  std::optional<AcceptLoop> loop;
  std::shared_ptr<LocalServer> local;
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
    if (absl::Status started = parts->StartThreads(options); !started.ok()) return started;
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

std::shared_ptr<LocalChannel> GrpcServer::OpenLocalChannel(CallOrigin origin) {
  parts_->local = std::make_shared<LocalServer>(parts_->rules, std::move(origin));
  return parts_->local;
}

void GrpcServer::CloseLocalChannel() {
  if (parts_->local != nullptr) parts_->local->BeginStop();
}

const std::vector<std::string>& GrpcServer::ServiceNames() const { return parts_->names; }

std::vector<CallCount> GrpcServer::CountCalls() const {
  std::vector<CallCount> counts;
  for (const auto& [path, method] : parts_->rules.methods) {
    method->counter->AppendTo(counts, absl::string_view(path).substr(1));
  }
  parts_->rules.unknown_methods.AppendTo(counts, "unknown");
  return counts;
}

void GrpcServer::Drain() {
  parts_->loop.reset();
  parts_->handshake_threads.clear();
  for (const auto& thread : parts_->client_threads) thread->Drain();
}

void GrpcServer::Stop(std::chrono::milliseconds grace) {
  parts_->loop.reset();
  parts_->handshake_threads.clear();
  for (const auto& thread : parts_->client_threads) thread->BeginStop(grace);
  if (parts_->peer_thread != nullptr) parts_->peer_thread->BeginStop(grace);
  if (parts_->local != nullptr) parts_->local->Stop();
  parts_->client_threads.clear();
  parts_->peer_thread.reset();
}

}  // namespace blixard::rpc
