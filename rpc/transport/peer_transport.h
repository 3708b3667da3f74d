// The replica's Transport over gRPC: one link to each peer.
#ifndef BLIXARD_RPC_TRANSPORT_PEER_TRANSPORT_H_
#define BLIXARD_RPC_TRANSPORT_PEER_TRANSPORT_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/configuration.h"
#include "raft/core/message.h"
#include "raft/core/types.h"
#include "raft/runtime/transport.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tls.h"
#include "rpc/transport/peer_links.h"

namespace blixard::rpc {

// Links follow the membership: made and closed while others send. Learn and AddressOf: any thread.
class PeerTransport : public raft::Transport {
 public:
  // `addresses` holds this replica, where its peers reach it, and those that are known before the
  // log says more (peer_addresses.h). `on_unreachable` is called with the peer's id when a
  // connection breaks, by the thread of the links; not after the destructor has returned. Links
  // to the replicas in `link_addresses` connect there instead, which does not affect AddressOf.
  PeerTransport(raft::ClusterId cluster, raft::ReplicaId self,
                const std::map<raft::ReplicaId, std::string>& addresses,
                std::function<void(raft::ReplicaId)> on_unreachable, const ServerTls& tls = {},
                const std::map<raft::ReplicaId, std::string>& link_addresses = {});
  ~PeerTransport() override;

  void Send(const raft::Message& message) override { links_.Send(message); }
  void SendFrame(raft::ReplicaId to, absl::string_view frame) override {
    links_.SendFrame(to, frame);
  }
  void Flush() override { links_.Flush(); }
  void SetMembers(const raft::Configuration& members) override { links_.SetMembers(members); }
  std::vector<raft::ReplicaId> ListConfiguredPeers() const override {
    return links_.ListConfiguredPeers();
  }
  absl::Status CheckMemberAddress(const raft::MemberAddress& member) const override {
    return CheckStoredAddress(member);
  }

  // A peer said where it is reached: see PeerService.
  void Learn(raft::ReplicaId peer, absl::string_view address) { links_.Learn(peer, address); }

  // The stored address, or the configured one while only that works. Empty when it is not known.
  std::string AddressOf(raft::ReplicaId id) const { return links_.AddressOf(id); }

  raft::TransportCounters counters() const override { return links_.counters(); }
  std::optional<raft::SnapshotBacklog> snapshot_backlog(raft::ReplicaId peer) const override {
    return links_.snapshot_backlog(peer);
  }
  raft::ForwardBacklog forward_backlog(raft::ReplicaId peer) const override {
    return links_.forward_backlog(peer);
  }

  // Messages to replicas without a known address so far: dropped.
  uint64_t messages_without_address() const { return counters().no_address; }

  // What waits for `peer`; see kMaxWaitingBytes for the limit.
  size_t WaitingBytes(raft::ReplicaId peer) const { return links_.WaitingBytes(peer); }

  // The latest error of each peer whose link is down, in printable ASCII. Any thread.
  std::map<raft::ReplicaId, std::string> ConnectionErrors() const {
    return links_.ConnectionErrors();
  }

 private:
  void Run();

  const std::unique_ptr<SocketPoller> poller_;
  PeerLinks links_;
  std::atomic<bool> stop_{false};
  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_PEER_TRANSPORT_H_
