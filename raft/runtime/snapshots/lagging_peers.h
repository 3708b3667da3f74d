// Decides which peers of a leader catch up from the log on disk, and keeps that log for them.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_LAGGING_PEERS_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_LAGGING_PEERS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "raft/core/message.h"
#include "raft/core/raw_node.h"
#include "raft/core/types.h"
#include "raft/runtime/replica/succession.h"
#include "raft/runtime/snapshots/log_feed.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/storage/log_storage.h"

namespace blixard::raft {

// A peer lags from the moment when the core asks for a snapshot for it, until it has applied the
// log, is removed, or the term ends. Acknowledgements do not end that, since a follower takes
// entries while it restores its copy.
//
// The first request gets a snapshot, unless ReplicaConfig::prefers_log is set. Each later one gets
// a LogFeed, and a snapshot only if that fails. Has no clock, and is not thread-safe. Allocates
// nothing while no peer lags, except with prefers_log when the log on disk is compacted.
class LaggingPeers {
 public:
  // All outlive it. Without a `history`, it does nothing.
  LaggingPeers(LogFeed::Parts parts, RawNode& node, Succession& succession, LogHistory* history)
      : parts_(std::move(parts)), node_(node), succession_(succession), history_(history) {}

  // Returns whether a feed takes the place of the core's `snapshot`.
  bool Feed(const Message& snapshot);
  void OnStarted(const SnapshotEvent& event);
  // The peer has stored the snapshot. Returns whether to report that to the core.
  bool OnDelivered(ReplicaId id);
  void OnReply(const Message& reply);  // to an append, after the core has taken it
  void OnSent(const SnapshotEvent& event);
  void OnCurrent(ReplicaId id);  // the answer to Succession::AskWhetherCurrent
  void Tick();
  // Call it after each round's input.
  void Advance();
  // Call it before the log on disk is compacted.
  void OnCompact(LogIndex through);
  // Also keeps the log after a database's copy, until the next call or the end of the term.
  void KeepForCopy(std::optional<LogIndex> last);
  // Whether the entries after `index` are in memory, or can be fed.
  bool HasLogAfter(LogIndex index) const;
  // Gives up the feeds, their transfer slots and the kept log.
  void Clear();

  std::vector<ReplicaId> ListFed() const;

 private:
  struct Peer {
    LogIndex floor;                     // of its latest snapshot: it gets no feed from before
    std::optional<LogIndex> failed_at;  // its match when a feed failed: it needs a snapshot
    // The core's message, until the peer has acknowledged the snapshot that it names.
    std::optional<Message> announcement;
    bool has_started = false;  // that transfer, which may first wait for a slot or a copy
    uint64_t transfer_ticks = 0;
    uint64_t patience_ticks = 0;  // above 0 once the snapshot is delivered
    std::optional<LogFeed> feed;
  };

  void FollowTerm();
  void Tick(const PeerStatus& status, Peer& peer);
  void Announce(const PeerStatus& status, Peer& peer);
  void HandBack(ReplicaId id, Peer& peer);
  void KeepLog();
  LogIndex FindNeeded(const PeerStatus& status) const;

  const LogFeed::Parts parts_;
  RawNode& node_;
  Succession& succession_;
  LogHistory* const history_;
  Term term_;                              // in which this replica leads, or 0
  std::optional<LogIndex> first_of_term_;  // the history's
  LogIndex compacted_;
  std::optional<LogIndex> copy_;
  bool keeps_log_ = false;
  std::map<ReplicaId, Peer> peers_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_LAGGING_PEERS_H_
