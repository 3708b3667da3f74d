// Logs where a member's stored address and its --peer flag differ, and lets the flag replace it.
#ifndef BLIXARD_RPC_DAEMON_PEER_FLAG_TRANSPORT_H_
#define BLIXARD_RPC_DAEMON_PEER_FLAG_TRANSPORT_H_

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "raft/core/configuration.h"
#include "raft/core/message.h"
#include "raft/core/types.h"
#include "raft/runtime/transport.h"

namespace blixard::rpc {

enum class AddressPrecedence {
  kLog,    // the flag is the transport's fallback
  kFlags,  // the stored address is never tried
};

// Wraps a transport, which outlives it. It changes only where this replica connects to, never the
// membership or the log, so it cannot lose data. Each conflict is logged when it appears and when
// it is resolved. As thread-safe as raft::Transport demands.
class PeerFlagTransport final : public raft::Transport {
 public:
  PeerFlagTransport(raft::Transport& transport, std::map<raft::ReplicaId, std::string> flags,
                    AddressPrecedence precedence)
      : transport_(transport), flags_(std::move(flags)), precedence_(precedence) {}

  void Send(const raft::Message& message) override { transport_.Send(message); }
  void SendFrame(raft::ReplicaId to, absl::string_view frame) override {
    transport_.SendFrame(to, frame);
  }
  void Flush() override { transport_.Flush(); }
  raft::TransportCounters counters() const override { return transport_.counters(); }
  std::optional<raft::SnapshotBacklog> snapshot_backlog(raft::ReplicaId peer) const override {
    return transport_.snapshot_backlog(peer);
  }
  raft::ForwardBacklog forward_backlog(raft::ReplicaId peer) const override {
    return transport_.forward_backlog(peer);
  }
  void SetMembers(const raft::Configuration& members) override;
  std::vector<raft::ReplicaId> ListConfiguredPeers() const override {
    return transport_.ListConfiguredPeers();
  }

 private:
  void LogConflict(const raft::MemberAddress& stored, const std::string& flag) const;

  raft::Transport& transport_;
  const std::map<raft::ReplicaId, std::string> flags_;
  const AddressPrecedence precedence_;
  std::map<raft::ReplicaId, std::string> conflicts_;  // the stored addresses that were logged
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_DAEMON_PEER_FLAG_TRANSPORT_H_
