// The links of a transport: one to each peer, following the membership.
#ifndef BLIXARD_RPC_TRANSPORT_PEER_LINKS_H_
#define BLIXARD_RPC_TRANSPORT_PEER_LINKS_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "raft/core/configuration.h"
#include "raft/core/message.h"
#include "raft/core/types.h"
#include "raft/runtime/transport.h"
#include "rpc/net/name_lookup.h"
#include "rpc/net/socket_poller.h"
#include "rpc/transport/link_table.h"
#include "rpc/transport/peer_addresses.h"
#include "rpc/transport/peer_link.h"
#include "rpc/transport/peer_wire.h"
#include "rpc/transport/send_queue.h"

namespace blixard::rpc {

struct PeerLinksOptions {
  raft::ReplicaId self = raft::kNoReplica;
  std::map<raft::ReplicaId, std::string> addresses = {};  // that are known at the start
  size_t max_waiting_bytes = kMaxWaitingBytes;
  // How names of peers are looked up, on a thread of its own.
  NameLookup::Find find_addresses = FindByResolver;
  // What is spoken with the peer.
  std::function<std::unique_ptr<PeerWire>(raft::ReplicaId)> make_wire;
  // Called by the poller's thread when a connection breaks.
  std::function<void(raft::ReplicaId)> on_unreachable;
  // Links to these replicas connect here instead. AddressOf is not affected.
  std::map<raft::ReplicaId, std::string> link_addresses = {};
};

// Any thread, except where it says otherwise.
class PeerLinks {
 public:
  // One group needs kMaxMembers; the groups of a GroupHub may have more peers together. Further
  // ones get no link, and what is sent to them counts as lost.
  static constexpr size_t kMaxLinks = 512;

  // `poller` outlives it.
  PeerLinks(PeerLinksOptions options, SocketPoller& poller);

  // As of raft::Transport.
  void Send(const raft::Message& message);
  void SendFrame(raft::ReplicaId to, absl::string_view frame);
  void Flush();
  void SetMembers(const raft::Configuration& members);
  std::vector<raft::ReplicaId> ListConfiguredPeers() const;
  raft::TransportCounters counters() const;
  std::optional<raft::SnapshotBacklog> snapshot_backlog(raft::ReplicaId peer) const;
  raft::ForwardBacklog forward_backlog(raft::ReplicaId peer) const;

  void Learn(raft::ReplicaId peer, absl::string_view address);  // the peer said so itself
  // The fallback while the link uses that, otherwise the first choice. Empty when it is not known.
  std::string AddressOf(raft::ReplicaId peer) const;
  size_t WaitingBytes(raft::ReplicaId peer) const;
  std::map<raft::ReplicaId, std::string> ConnectionErrors() const;  // see PeerLink::error

  // Makes and closes links as they are wanted, and connects those that are away. The poller's
  // thread calls it before each wait, which may take no longer than this says.
  std::chrono::milliseconds Tend(std::chrono::steady_clock::time_point now);

  void Close();  // all of them, for good; that thread has ended

 private:
  void CountLost(raft::ReplicaId to);
  void FollowAddresses();

  const PeerLinksOptions options_;
  SocketPoller& poller_;
  NameLookup lookup_;
  std::atomic<uint64_t> link_full_{0};    // counted by the links
  LinkTable<PeerLink, kMaxLinks> links_;  // changed by the thread
  std::atomic<uint64_t> lost_{0};

  mutable std::mutex mutex_;
  PeerAddresses addresses_;  // guarded by mutex_
  std::atomic<bool> addresses_changed_{false};

  std::map<raft::ReplicaId, PeerAddresses::Peer> linked_;  // the thread's own
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_PEER_LINKS_H_
