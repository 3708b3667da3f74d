#include "rpc/transport/peer_transport.h"

#include <chrono>
#include <utility>

#include "rpc/transport/grpc_wire.h"

namespace blixard::rpc {
namespace {

PeerLinksOptions LinksOf(raft::ClusterId cluster, raft::ReplicaId self,
                         const std::map<raft::ReplicaId, std::string>& addresses,
                         std::function<void(raft::ReplicaId)> on_unreachable, const ServerTls& tls,
                         const std::map<raft::ReplicaId, std::string>& link_addresses) {
  const auto own = addresses.find(self);
  const std::string own_address = own == addresses.end() ? "" : own->second;
  const auto make_wire = [=](raft::ReplicaId peer) {
    return std::make_unique<GrpcWire>(GrpcWireOptions{
        .cluster = cluster, .self = self, .own_address = own_address, .peer = peer, .tls = tls});
  };
  return {.self = self,
          .addresses = addresses,
          .make_wire = make_wire,
          .on_unreachable = std::move(on_unreachable),
          .link_addresses = link_addresses};
}

}  // namespace

PeerTransport::PeerTransport(raft::ClusterId cluster, raft::ReplicaId self,
                             const std::map<raft::ReplicaId, std::string>& addresses,
                             std::function<void(raft::ReplicaId)> on_unreachable,
                             const ServerTls& tls,
                             const std::map<raft::ReplicaId, std::string>& link_addresses)
    : poller_(SocketPoller::Create(kNeverSpin).value()),
      links_(LinksOf(cluster, self, addresses, std::move(on_unreachable), tls, link_addresses),
             *poller_),
      thread_([this] { Run(); }) {}

PeerTransport::~PeerTransport() {
  stop_.store(true, std::memory_order_release);
  poller_->Wake();
  thread_.join();
  links_.Close();
}

void PeerTransport::Run() {
  while (!stop_.load(std::memory_order_acquire)) {
    poller_->Wait(links_.Tend(std::chrono::steady_clock::now()));
  }
}

}  // namespace blixard::rpc
