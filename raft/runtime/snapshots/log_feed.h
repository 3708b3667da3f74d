// Sends one peer the log on disk, in place of a snapshot that the core has asked for.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_LOG_FEED_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_LOG_FEED_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "raft/core/message.h"
#include "raft/core/types.h"
#include "raft/runtime/replica_config.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/snapshots/transfer_slots.h"
#include "raft/runtime/transport.h"
#include "raft/storage/log_storage.h"

namespace blixard::raft {

// To the core, the snapshot is in flight. It counts the peer's acknowledgements as always, and
// takes over when they reach its log or that snapshot. A feed sends only committed entries, as
// appends in the session of the snapshot. It sends one window at a time, which doubles when it is
// acknowledged and shrinks to one message after a loss. Has no clock, and is not thread-safe.
class LogFeed {
 public:
  // They outlive the feed.
  struct Parts {
    const ReplicaConfig& config;
    Transport& transport;
    SnapshotTasks& tasks;
    std::function<void()> on_slot = nullptr;  // asks for Advance: see TransferSlots::Ticket
  };

  enum class State : uint8_t {
    kAsking,  // where the peer's log ends
    kSending,
    kStale,   // the core should decide again, which may begin another feed
    kFailed,  // the peer needs a snapshot
  };

  // `match` is the core's. The feed fails if the peer lacks the log up to `floor`.
  LogFeed(const Parts& parts, const Message& snapshot, LogIndex match, LogIndex floor);

  // These two ignore what belongs to another session.
  void OnReply(const Message& reply);
  void OnSent(const SnapshotEvent& event);
  void Tick();
  // Submits a kFeed task if one is due. The log in memory begins after `base`.
  void Advance(LogIndex base);

  State state() const { return state_; }
  LogIndex match() const { return match_; }

 private:
  bool IsOwn(const Message& message) const;
  void OnRefusal(const Message& reply);
  void Ask();

  const Parts& parts_;
  const LogIndex first_match_;
  const LogIndex floor_;
  const LogIndex end_;  // of the snapshot
  Message ask_;         // an empty append after the last entry that was sent
  State state_ = State::kAsking;
  LogIndex match_;
  size_t window_bytes_ = 0;  // 0: one message
  uint32_t idle_ticks_ = 0;  // since the peer's last progress
  bool is_reading_ = false;
  bool waits_for_tick_ = false;
  std::optional<TransferSlots::Ticket> ticket_;  // for one window, if the transport has slots
};

// Executes a kFeed task, on a thread that may wait for the disk.
SnapshotEvent SendFromLog(SnapshotTask& task, const LogHistory& log, Transport& transport);

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_LOG_FEED_H_
