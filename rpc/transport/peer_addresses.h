// Where the replicas of a group are reached, from all that one of them is told.
#ifndef BLIXARD_RPC_TRANSPORT_PEER_ADDRESSES_H_
#define BLIXARD_RPC_TRANSPORT_PEER_ADDRESSES_H_

#include <cstddef>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/configuration.h"
#include "raft/core/types.h"

namespace blixard::rpc {

// OK when others can reach a replica at each of these, and no two have the same; else
// kInvalidArgument, naming the replica. One that is alone need not be reached by others.
absl::Status CheckAddresses(const std::map<raft::ReplicaId, std::string>& addresses);

// The same of what a replica knows of its peers: where it is itself, it finds out when it listens,
// and an address that is empty may be told later.
absl::Status CheckPeers(raft::ReplicaId self,
                        const std::map<raft::ReplicaId, std::string>& addresses);

// As raft::Transport::CheckMemberAddress, for the transports that take host:port.
absl::Status CheckStoredAddress(const raft::MemberAddress& member);

// The group's log says where its members are. What the operator gave at the start fills the gaps:
// first voters have no address in the log, and a replica that waits to be added knows no log yet.
// What peers say of themselves fills the rest: a replica that was away may have to answer a leader
// that was added meanwhile, before it can read that in the log.
//
// The log can be outdated, so a stored address falls back to the given one. It never falls back to
// what a peer says, since a clone of a member says the same. An owner whose own address is to be
// the only one replaces or omits the stored one before SetMembers. Not thread-safe.
class PeerAddresses {
 public:
  // Replicas that are no members and of whom an address is kept; further ones get no answer.
  static constexpr size_t kMaxStrangers = 16;

  // `given` may hold `self`, which is passed over in Wanted. Links to the peers in `pinned` go only
  // there, which does not affect Find.
  PeerAddresses(raft::ReplicaId self, std::map<raft::ReplicaId, std::string> given,
                std::map<raft::ReplicaId, std::string> pinned = {});

  // `members` is in force. Who was a member until now becomes a stranger: it may still ask, and an
  // answer tells it that it was removed.
  void SetMembers(const raft::Configuration& members);

  // `id` says that it is reached at `address`. Returns whether that is news. The log and what was
  // given are believed more.
  bool Learn(raft::ReplicaId id, absl::string_view address);

  // The first choice and the second. Empty when there is none.
  std::string Find(raft::ReplicaId id) const;
  std::string FindFallback(raft::ReplicaId id) const;

  struct Peer {
    std::string address;
    bool is_stranger = false;  // to be connected to only when there is something to say
    std::string fallback = {};
    bool operator==(const Peer&) const = default;
  };
  // Every other replica to which there should be a link.
  std::map<raft::ReplicaId, Peer> Wanted() const;

 private:
  bool IsStranger(raft::ReplicaId id) const;
  bool HasRoomFor(raft::ReplicaId id) const;

  const raft::ReplicaId self_;
  const std::map<raft::ReplicaId, std::string> given_;
  const std::map<raft::ReplicaId, std::string> pinned_;
  raft::Configuration members_;                     // empty: not known yet
  std::map<raft::ReplicaId, std::string> learned_;  // what peers said, and where members were
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_TRANSPORT_PEER_ADDRESSES_H_
