// Exponential backoff for snapshot transfers that fail, and the latest error of each peer.
// It is also an error if transfers succeed, but the log is compacted faster than the peer follows.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_RETRIES_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_RETRIES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "raft/core/node_status.h"
#include "raft/core/types.h"

namespace blixard::raft {

// A leader sends a snapshot again as soon as it learns that the transfer failed, so the owner
// delays that report: not at all after a peer's first failure, then by 1, 2, 4... ticks. Has no
// clock, and is not thread-safe.
class SnapshotRetries {
 public:
  explicit SnapshotRetries(uint32_t max_delay_ticks) : max_delay_ticks_(max_delay_ticks) {}

  void OnTransferBegin(ReplicaId peer, LogIndex snapshot);
  // Withdraws the error of the peer's earlier transfer. The backoff stays.
  void OnProgress(ReplicaId peer);
  // Records the result of a transfer. Returns whether to report it now; otherwise Tick says when.
  // The peer has caught up once it has the leader's present `last_index`.
  bool OnTransferEnd(ReplicaId peer, const absl::Status& result, LogIndex last_index = {});

  // Returns the peers whose failure is to be reported now. `peers` is NodeStatus::peers: a peer
  // that is missing there, or is replicating again, is forgotten.
  std::vector<ReplicaId> Tick(absl::Span<const PeerStatus> peers);

  // Tick has nothing to do.
  bool empty() const { return failures_.empty() && catch_ups_.empty(); }
  // Some peer's latest transfer has failed.
  bool has_failures() const { return !failures_.empty(); }
  std::map<ReplicaId, std::string> Errors() const;

 private:
  struct Failure {
    std::optional<std::string> error;
    uint32_t next_delay_ticks = 0;
    uint32_t ticks_left = 0;  // 0: reported
  };

  struct CatchUp {
    LogIndex snapshot;             // of the latest transfer
    std::optional<LogIndex> goal;  // set once a transfer has succeeded
    bool is_outrun = false;        // it has needed a newer snapshot since
  };

  const uint32_t max_delay_ticks_;
  std::map<ReplicaId, Failure> failures_;
  std::map<ReplicaId, CatchUp> catch_ups_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_RETRIES_H_
