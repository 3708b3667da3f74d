// Asks the configured peers for their origin (raft/core/founding.h), in the two states in which a
// replica's own data cannot tell whether it is in the right group:
//
// - An empty replica hears from a stranger, which may be a member that was added later or the
//   leader of another group. It ignores the stranger until a peer reports the same origin, or no
//   peer has reported any for kWaitElections.
// - A replica that FoundGroup has restored may have rivals that were restored from the same backup.
//   It does not campaign for kWaitElections, and fails if a peer has another origin. Until its
//   first campaign it does not answer lower IDs, so the lowest of those that start together
//   survives.
//
// The question is a fitness query without an origin, which the replicas of any group answer.
#ifndef BLIXARD_RAFT_RUNTIME_REPLICA_ORIGIN_CHECK_H_
#define BLIXARD_RAFT_RUNTIME_REPLICA_ORIGIN_CHECK_H_

#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "raft/core/message.h"
#include "raft/core/raw_node.h"
#include "raft/core/types.h"
#include "raft/runtime/transport.h"

namespace blixard::raft {

// Deterministic. Not thread-safe. In any other state, it neither sends nor allocates.
class OriginCheck {
 public:
  static constexpr uint64_t kWaitElections = 3;

  // `node` and `transport` outlive it.
  OriginCheck(const RawNode& node, Transport& transport);

  void Tick();
  // Sees every message, and returns whether the replica may process it.
  bool Admits(const Message& message) {
    if (is_restored()) return AdmitsWhileRestored(message);
    return !is_empty() || AdmitsWhileEmpty(message);
  }

  // Whether it was restored and has never campaigned. It must then see messages of other origins.
  bool is_restored() const { return restored_term_ != Term{0} && node_.term() == restored_term_; }
  // While this holds, the node must get no tick and no order to campaign.
  bool delays_election() const { return is_restored() && (is_waiting() || !failure_.ok()); }
  // kFailedPrecondition once a restored replica has found a rival. The replica must stop.
  const absl::Status& failure() const { return failure_; }

 private:
  bool is_empty() const { return node_.last_index() == LogIndex{0} && !origins_.empty(); }
  bool is_waiting() const { return asked_ticks_ < kWaitElections * node_.config().election_ticks; }
  bool AdmitsWhileRestored(const Message& message);
  bool AdmitsWhileEmpty(const Message& message);

  const RawNode& node_;
  Transport& transport_;
  std::map<ReplicaId, GroupIdentity> origins_;  // of each configured peer, as last reported
  Term restored_term_;                          // 0 unless it started as a restored replica
  bool has_heard_stranger_ = false;
  bool has_logged_stranger_ = false;
  uint64_t asked_ticks_ = 0;  // since the first query
  absl::Status failure_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_REPLICA_ORIGIN_CHECK_H_
