// Tells the embedder who leads.
#ifndef BLIXARD_RAFT_RUNTIME_LEADERSHIP_LISTENER_H_
#define BLIXARD_RAFT_RUNTIME_LEADERSHIP_LISTENER_H_

#include "raft/core/node_status.h"
#include "raft/core/types.h"

namespace blixard::raft {

struct LeadershipEvent {
  Term term;
  Role role = Role::kFollower;    // of this replica
  ReplicaId leader = kNoReplica;  // of `term`, as far as this replica knows
  bool operator==(const LeadershipEvent&) const = default;
};

class LeadershipListener {
 public:
  virtual ~LeadershipListener() = default;
  // Called once per change of any field and in order; terms never go back. By one thread at a time:
  // the replica's own, or one that executes a round in its place (Replica::CarryOut), such as a
  // transport's. A replica that stops, or whose disk fails, tells last of all that it follows
  // nobody. Replica::leader and Status already show the change. It must not
  // block, so it may call Propose, Read, Request and Status, but not Stop or blocking_calls.h.
  virtual void OnLeadershipChange(const LeadershipEvent& event) = 0;

  // Called likewise when a peer has said that this replica is no longer a member, and that the
  // group does not need its data. That takes a few election timeouts, and is repeated after a
  // restart. The replica keeps running, and follows again if it is added again.
  virtual void OnRemoved() {}
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_LEADERSHIP_LISTENER_H_
