// Logs the states of a group's members that need an operator, once each time that they begin.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_MEMBER_WARNINGS_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_MEMBER_WARNINGS_H_

#include <vector>

#include "raft/core/message.h"
#include "raft/core/raw_node.h"
#include "raft/core/types.h"
#include "raft/runtime/replica_config.h"

namespace blixard::raft {

// Not thread-safe. It does not allocate while the group is healthy.
class MemberWarnings {
 public:
  // `node` outlives it.
  MemberWarnings(const ReplicaConfig& config, const RawNode& node)
      : node_(node), bootstraps_alone_(config.voters == std::vector{config.id}) {}

  // A leader learns of lost data only from such replies.
  void OnMessage(const Message& message) {
    suspects_peer_ |= message.reject || message.lost_data || message.wants_snapshot;
  }
  void Tick();

 private:
  void ReviewPeers();

  const RawNode& node_;
  const bool bootstraps_alone_;
  bool could_split_ = false;
  bool has_lost_data_ = false;
  bool suspects_peer_ = false;
  std::vector<ReplicaId> lost_peers_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_MEMBER_WARNINGS_H_
