// The replica's Transport over plain TCP: for replicas on a network that only they can reach. It
// does less than gRPC (peer_transport.h): no TLS, no other service on its port, one thread; and so
// a lone proposal is answered sooner.
//
// The receiving side never writes, so only TCP keepalive detects a dead connection. A proxy that
// acknowledges data and drops it goes unnoticed: use the gRPC transport behind proxies.
#ifndef BLIXARD_RPC_TRANSPORT_TCP_TRANSPORT_H_
#define BLIXARD_RPC_TRANSPORT_TCP_TRANSPORT_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "raft/core/configuration.h"
#include "raft/core/message.h"
#include "raft/core/types.h"
#include "raft/runtime/message_receiver.h"
#include "raft/runtime/transport.h"
#include "rpc/net/acceptor.h"
#include "rpc/net/name_lookup.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/message_intake.h"
#include "rpc/transport/peer_links.h"
#include "rpc/transport/send_queue.h"
#include "rpc/transport/tcp_stream.h"

namespace blixard::rpc {

struct TcpTransportOptions {
  raft::ClusterId cluster{0};
  raft::ReplicaId self = raft::kNoReplica;
  // host:port of this replica, where it listens and its peers reach it, and of those that are known
  // before the log says more (peer_addresses.h).
  std::map<raft::ReplicaId, std::string> addresses{};
  size_t max_waiting_bytes = kMaxWaitingBytes;
  // How long the transport's thread may look for messages before it sleeps, where they follow each
  // other so closely that sleeping would cost them more, and the processor has nothing else to do;
  // zero: never.
  std::chrono::microseconds spin_limit{100};
  // How names of peers are looked up, on a thread of its own: Stop does not wait for it.
  NameLookup::Find find_addresses = FindByResolver;
  // An accepted connection that has not sent its hello by then is closed.
  std::chrono::milliseconds hello_timeout{10'000};
  // Allows listening beyond loopback. Set it only if nothing but replicas can reach the port.
  bool trusted_network = false;
};

// Links follow the membership: made and closed while others send.
// Each replica connects to each peer and sends on that connection; what it receives comes on those
// that peers made. Whoever can connect can speak as any peer.
class TcpTransport : public raft::Transport {
 public:
  // Connections taken at once; further ones are closed unheard.
  static constexpr size_t kMaxStreams = 256;

  // Listens and begins to connect. kInvalidArgument when `addresses` lacks `self` or names an
  // address that is none, and beyond loopback without `trusted_network`; kResourceExhausted without
  // the descriptors, memory or thread that it needs; what the system says when it cannot listen.
  static absl::StatusOr<std::unique_ptr<TcpTransport>> Listen(const TcpTransportOptions& options);
  ~TcpTransport() override;  // stops

  // Where it listens: that of `self`, with the port the system chose if it was 0.
  std::string address() const { return listening_.LocalAddress(); }

  // From now on `receiver`, a replica or a hub, gets what peers send, on a thread of this
  // transport; until then they wait. Not owned; outlives the Stop. Once.
  void Serve(raft::MessageReceiver& receiver);

  // Closes every connection and ends the thread; Send does nothing from now on. Not from
  // `receiver`.
  void Stop();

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

  raft::TransportCounters counters() const override { return links_.counters(); }
  std::optional<raft::SnapshotBacklog> snapshot_backlog(raft::ReplicaId peer) const override {
    return links_.snapshot_backlog(peer);
  }
  raft::ForwardBacklog forward_backlog(raft::ReplicaId peer) const override {
    return links_.forward_backlog(peer);
  }

  // Messages to replicas without a known address so far: dropped.
  uint64_t messages_without_address() const { return counters().no_address; }

  // What waits for `peer`; max_waiting_bytes limits it as kMaxWaitingBytes describes.
  size_t WaitingBytes(raft::ReplicaId peer) const { return links_.WaitingBytes(peer); }

 private:
  class Stream;

  static absl::StatusOr<std::unique_ptr<TcpTransport>> Make(const TcpTransportOptions& options);
  TcpTransport(const TcpTransportOptions& options, TcpSocket listening,
               std::unique_ptr<SocketPoller> poller);

  void Run();
  void OnUnreachable(raft::ReplicaId peer);
  void Take(TcpSocket socket);
  void Forget(Stream& stream);
  void CloseSilentStreams(std::chrono::steady_clock::time_point now);

  const TcpTransportOptions options_;
  const TcpSocket listening_;
  const std::string own_address_;  // told to peers
  const std::unique_ptr<SocketPoller> poller_;
  Acceptor acceptor_;
  PeerLinks links_;

  std::atomic<raft::MessageReceiver*> receiver_{nullptr};
  std::atomic<bool> stop_{false};

  // The thread's own, from Serve on.
  std::unique_ptr<MessageIntake> intake_;
  std::map<int, std::unique_ptr<Stream>> streams_;  // by descriptor
  std::chrono::steady_clock::time_point next_sweep_;
  std::thread thread_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_TCP_TRANSPORT_H_
