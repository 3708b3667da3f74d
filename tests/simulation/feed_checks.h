// Checks that one replica sends no peer a snapshot that its log on disk could have saved.
#ifndef BLIXARD_TESTS_SIMULATION_FEED_CHECKS_H_
#define BLIXARD_TESTS_SIMULATION_FEED_CHECKS_H_

#include <cstdint>
#include <map>

#include "raft/core/message.h"
#include "raft/core/raw_node.h"
#include "raft/core/types.h"
#include "raft/storage/log_storage.h"

namespace blixard::raft {

// For one life of the replica. It sees only what enters and leaves the loop.
class FeedChecks {
 public:
  // `history` is null if the replica feeds no peer.
  FeedChecks(const RawNode& node, const LogHistory* history, bool prefers_log)
      : node_(node), history_(history), prefers_log_(prefers_log) {}

  // Before the loop gets it.
  void OnMessage(const Message& message);
  // The transfer begins, with a snapshot that may be newer than the one that was asked for.
  void OnStarted(ReplicaId id, LogIndex snapshot);
  void OnReadError(ReplicaId peer) { peers_[peer].is_excused = true; }
  // A limit or a full disk may cost the peers their log.
  void OnShortage();
  // Returns whether the peer may be sent this snapshot.
  bool OnSnapshot(const Message& snapshot);

 private:
  struct Peer {
    Term term;  // of its latest snapshot, like the next two
    uint64_t membership = 0;
    LogIndex snapshot;
    bool lags = false;          // it has not said since then that it has applied the log
    bool must_be_kept = false;  // the log after that snapshot
    bool is_excused = false;    // it may have lost data, or its entries could not be read
  };

  LogIndex MatchOf(ReplicaId peer) const;

  const RawNode& node_;
  const LogHistory* const history_;
  const bool prefers_log_;
  std::map<ReplicaId, Peer> peers_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_TESTS_SIMULATION_FEED_CHECKS_H_
