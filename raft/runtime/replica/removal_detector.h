// Lets a replica find out that its group has removed it.
//
// A leader stops replicating to a member when it applies the removal, so the member rarely learns
// of it from the log. A replica without a leader therefore asks the members that it knows, and they
// relay the question to their leader, whom the asker may be unable to reach. Its owner may destroy
// its data in response. So the leader answers only once the removal is confirmed
// (RawNode::confirmed_change), and the answer counts only if it is newer than the asker's log.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_REMOVAL_DETECTOR_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_REMOVAL_DETECTOR_H_

#include <cstdint>

#include "raft/core/raw_node.h"
#include "raft/runtime/replica/peer_note.h"
#include "raft/runtime/transport.h"

namespace blixard::raft {

// Deterministic. Not thread-safe.
class RemovalDetector {
 public:
  // Both outlive the detector.
  RemovalDetector(const RawNode& node, Transport& transport) : node_(node), transport_(transport) {}

  void Tick();
  void OnNote(const PeerNote& note);

  // Until it follows a leader again.
  bool is_removed() const { return is_removed_ && node_.leader() == kNoReplica; }

 private:
  bool IsMembershipSettled() const;
  void Answer(const PeerNote& query);
  bool IsCurrent(const PeerNote& removal) const;

  const RawNode& node_;
  Transport& transport_;
  uint64_t leaderless_ticks_ = 0;
  bool is_removed_ = false;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_REMOVAL_DETECTOR_H_
