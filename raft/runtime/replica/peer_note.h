// What the runtimes of a group's replicas tell each other, outside the Raft protocol.
//
// A note travels as a rejected kReadIndexReply of term 0 with `force` set. Every release accepts
// and ignores that message, so notes need no feature level and work with any transport.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_PEER_NOTE_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_PEER_NOTE_H_

#include <array>
#include <cstdint>

#include "memory_optimization/buffer_pool.h"
#include "raft/core/founding.h"
#include "raft/core/message.h"
#include "raft/core/raw_node.h"
#include "raft/runtime/transport.h"

namespace blixard::raft {

struct PeerNote {
  // Part of the wire format. A receiver ignores kinds that it does not know.
  enum class Kind : uint8_t {
    kMembershipQuery = 1,
    kRemoved = 2,
    kFitnessQuery = 3,
    kFitness = 4,
    kSequenceQuery = 5,  // values: term
    // values: term, last sequence number, the oldest that has not ended or 0; flags: 1 if it takes
    // proposals
    kSequence = 6,
    kProposal = 7,  // values: term, sequence number, token; payload: the request
    kProposalEnd =
        8,  // values: token; flags: ProposalEnd; count: status code; payload: outcome or message
  };

  Kind kind{};
  ReplicaId peer = kNoReplica;  // the receiver of a note to send, or the sender of a received one
  uint16_t flags = 0;
  uint32_t count = 0;
  std::array<uint64_t, 3> values{};
  memory::Buffer payload{};  // these four fields depend on the kind
};

inline bool IsPeerNote(const Message& message) {
  return message.type == MessageType::kReadIndexReply && message.force && message.term == Term{0};
}

inline PeerNote ReadPeerNote(const Message& message) {
  return {.kind = static_cast<PeerNote::Kind>(message.context & UINT8_MAX),
          .peer = message.from,
          .flags = static_cast<uint16_t>(message.context >> 16),
          .count = static_cast<uint32_t>(message.context >> 32),
          .values = {message.log.term.value, message.log.index.value, message.commit.value},
          .payload = message.payload};
}

// Does not allocate.
inline Message MakePeerNote(const RawNodeConfig& from, GroupIdentity origin, const PeerNote& note) {
  Message message;
  message.type = MessageType::kReadIndexReply;
  message.reject = message.force = true;
  message.cluster = from.cluster;
  message.from = from.id;
  message.to = note.peer;
  // Not as an identity, which would tell an empty replica of an older release that it has lost
  // data.
  message.set_founding_mark(origin);
  message.context =
      uint64_t{note.count} << 32 | uint64_t{note.flags} << 16 | static_cast<uint64_t>(note.kind);
  message.log = {.term = Term{note.values[0]}, .index = LogIndex{note.values[1]}};
  message.commit = LogIndex{note.values[2]};
  message.payload = note.payload;
  return message;
}

inline void SendPeerNote(const RawNode& from, const PeerNote& note, Transport& transport) {
  transport.Send(MakePeerNote(from.config(), from.origin(), note));
  transport.Flush();
}

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_PEER_NOTE_H_
