// The outgoing half of the connection to one peer, whatever is spoken there.
#ifndef BLIXARD_RPC_TRANSPORT_PEER_LINK_H_
#define BLIXARD_RPC_TRANSPORT_PEER_LINK_H_

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/message.h"
#include "raft/core/types.h"
#include "rpc/net/name_lookup.h"
#include "rpc/net/socket_poller.h"
#include "rpc/net/tcp_socket.h"
#include "rpc/transport/connect_targets.h"
#include "rpc/transport/link_error.h"
#include "rpc/transport/peer_wire.h"
#include "rpc/transport/send_queue.h"

namespace blixard::rpc {

struct PeerLinkOptions {
  raft::ReplicaId peer = raft::kNoReplica;
  std::string address = {};   // host:port of the peer
  std::string fallback = {};  // tried whenever `address` has failed; may be empty
  size_t max_waiting_bytes = kMaxWaitingBytes;
  bool on_demand = false;           // connects only when there is something to send
  const char* name = "connection";  // in the log
};

// Send and Flush: any thread; it writes to the socket itself, so that a message crosses no thread
// on its way out, and what the socket does not take waits here. The rest: the poller's thread.
class PeerLink : public SocketListener {
 public:
  // `on_unreachable` is called by the poller's thread when the connection breaks. `dropped`
  // counts what found too much waiting. `poller`, `lookup` and `dropped` outlive this.
  PeerLink(PeerLinkOptions options, std::unique_ptr<PeerWire> wire, SocketPoller& poller,
           NameLookup& lookup, std::atomic<uint64_t>& dropped,
           std::function<void()> on_unreachable);

  void Send(const raft::Message& message);
  void SendFrame(absl::string_view frame);
  void Flush();
  // Passes `bytes` to the wire at once, past the queue and its limit. Drops them unless connected.
  void SendNow(absl::string_view bytes);

  // What the socket has not taken, nor the peer.
  size_t waiting_bytes() const;
  raft::SnapshotBacklog snapshot_backlog() const;
  raft::ForwardBacklog forward_backlog() const;

  // Why the link is down. Empty once it is established, and for an on-demand link. Any thread.
  std::string error() const;

  // Whether the link is established, and to the fallback. Any thread.
  bool uses_fallback() const;

  // Reconnects, and runs the connect, handshake and keepalive timers. Call at least once a second,
  // and sooner while it returns true. Never blocks.
  bool Tick(std::chrono::steady_clock::time_point now);

  // Drops the connection for good.
  void Close();

  void OnSocketEvents(uint32_t events) override;

 private:
  enum class State { kAway, kConnecting, kOpen };

  // mutex_ is held.
  bool HasRoom(SendQueue::Class traffic);
  size_t buffered() const;
  void WriteUnlessBlocked();
  absl::Status Read();
  absl::Status Write();
  absl::Status WriteOutput();
  void WatchWritable(bool watch);
  bool Connect(std::chrono::steady_clock::time_point now);
  absl::Status CheckTimers(std::chrono::steady_clock::time_point now);
  void RecordError(const absl::Status& reason);
  void Break(const absl::Status& reason);

  const PeerLinkOptions options_;
  SocketPoller& poller_;
  std::atomic<uint64_t>& dropped_;
  const std::function<void()> on_unreachable_;

  mutable std::mutex mutex_;
  // All below guarded by mutex_.
  State state_ = State::kAway;
  TcpSocket socket_;
  const std::unique_ptr<PeerWire> wire_;
  SendQueue queue_;
  std::string output_;  // for the socket; keeps its capacity
  size_t written_ = 0;  // of output_, taken by the socket
  bool watches_writable_ = false;
  bool closed_ = false;
  bool asked_for_ = false;  // something was to be sent while the connection was away
  ConnectTargets targets_;
  unsigned failed_handshakes_ = 0;
  LinkError error_;
  std::chrono::steady_clock::time_point reopen_at_ = std::chrono::steady_clock::now();
  std::chrono::steady_clock::time_point connected_by_{};  // or else the attempt is given up
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_PEER_LINK_H_
