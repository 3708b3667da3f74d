// Decides when a leader with checkpoints copies its database, which peers may be sent that copy,
// and when it is deleted.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_DATABASE_COPY_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_DATABASE_COPY_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "raft/core/message.h"
#include "raft/core/node_status.h"
#include "raft/core/raw_node.h"
#include "raft/core/snapshot_meta.h"
#include "raft/core/types.h"
#include "raft/runtime/replica/succession.h"
#include "raft/runtime/snapshots/copy_backoff.h"
#include "raft/runtime/snapshots/lagging_peers.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/state_machine.h"
#include "raft/storage/snapshot_writer.h"

namespace blixard::raft {

// A copy is a full snapshot that belongs to its transfers. Neither the core nor a restart knows of
// it, so checkpoints go on while it is written and sent. There is at most one, though a transfer in
// progress keeps a deleted one open. Deterministic, and not thread-safe. Allocates nothing while no
// peer wants a copy.
class DatabaseCopy {
 public:
  // All outlive it.
  DatabaseCopy(const RawNode& node, Succession& succession, LaggingPeers& lagging,
               SnapshotTasks& tasks)
      : node_(node), succession_(succession), lagging_(lagging), tasks_(tasks) {}

  // The transfer of the core's `snapshot` has found a checkpoint, and waits for a kResume task.
  void OnWanted(const Message& snapshot);

  // Whether the owner should freeze the state. It calls Begin when it asks for the view of `last`,
  // and Write when it has that view.
  bool is_due() const { return is_due_; }
  void Begin(LogIndex last);
  void Write(SnapshotMeta meta, std::unique_ptr<StateView> view);

  void OnCopied(SnapshotEvent& event);
  void OnTransferEnd(const SnapshotEvent& event);
  void Tick();
  // Deletes the file on this thread. No other call may follow.
  void End() { file_ = nullptr; }

 private:
  // It has asked for the copy, and has not acknowledged it.
  struct Peer {
    Message snapshot;
    bool is_blocked = true;  // its transfer waits for a kResume task
    LogIndex match = {};
  };

  bool is_writing() const { return is_cancelled_ != nullptr; }
  void Review();
  void ForgetServedPeers(const NodeStatus& status);
  void OfferFile(const NodeStatus& status);
  void RefuseDuringBackoff();
  void Fail(const Peer& peer, const absl::Status& error);
  void DeleteFile();

  const RawNode& node_;
  Succession& succession_;
  LaggingPeers& lagging_;
  SnapshotTasks& tasks_;
  uint64_t now_ = 0;  // in ticks

  std::map<ReplicaId, Peer> peers_;
  bool is_due_ = false;
  std::shared_ptr<std::atomic<bool>> is_cancelled_;  // set from Begin until OnCopied
  std::shared_ptr<const SnapshotWriter> file_;       // the finished copy

  CopyBackoff backoff_;
  // Set if another leader may succeed where the last attempt has failed: the free space it needs.
  std::optional<uint64_t> successor_bytes_;
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_DATABASE_COPY_H_
