// Snapshots on their way between replicas: all transfers of one replica, either direction.
#ifndef BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_
#define BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "raft/core/message.h"
#include "raft/core/types.h"
#include "raft/runtime/snapshots/kept_log.h"
#include "raft/runtime/snapshots/snapshot_task.h"
#include "raft/runtime/snapshots/transfer_slots.h"
#include "raft/runtime/transport.h"
#include "raft/storage/snapshot_receiver.h"
#include "raft/storage/snapshot_sender.h"
#include "raft/storage/snapshot_store.h"
#include "raft/storage/snapshot_transfer.h"

namespace blixard::raft {

// A leader's kSnapshot message waits here until its peer has said that the data are durable there;
// then it is sent like any other, and the peer takes it because its store has the snapshot.
// Whatever is lost is asked for again by the protocol itself. Thread-free: one caller at a time, on
// a thread that may wait for the disk. Its parts are not owned and outlive it.
class SnapshotExchange {
 public:
  struct Options {
    ClusterId cluster{0};
    ReplicaId self = kNoReplica;
    SnapshotTransferOptions transfer{};
    KeptLog* kept_log = nullptr;  // for kFeed tasks; it also yields to a snapshot that arrives
  };

  // `on_slot` asks for a call of Work, from any thread: see TransferSlots::Ticket.
  SnapshotExchange(const Options& options, SnapshotStore& store, Transport& transport,
                   std::function<void()> on_slot = nullptr);

  // Begins a transfer, in place of one to the same peer that is under way. A snapshot that
  // cannot be read, now or during the transfer, is marked unreadable in the store. While it waits
  // for one of the transport's slots, a transfer holds no file and has no timeout of its own. It
  // fails when another transfer to that peer goes unanswered.
  //
  // A checkpoint is never sent. The transfer reports kFullWanted instead, and keeps its slot until
  // a kResume task brings a copy, which this call takes too. It also executes kFeed tasks.
  void Send(SnapshotTask& task, SnapshotEvents& events);

  // What a peer's exchange gave its transport. Damaged frames and those for others are dropped.
  void Receive(absl::string_view frame);
  // While ReplicaLoop::is_blank holds, a transfer that was begun for a replica with data is
  // refused. The core would reject its message, but the next start would install its file.
  void set_is_blank(bool is_blank) { is_blank_ = is_blank; }

  void Tick();
  // Ends all outgoing transfers without an event, for a replica that no longer leads.
  void CancelSends() { sendings_.clear(); }

  // Sends what may be sent now and says what ended; and once, if the store's disk failed.
  void Work(SnapshotEvents& events);

  // Waits for ticks.
  bool is_active() const { return !sendings_.empty() || receiver_.is_receiving(); }

 private:
  struct Sending {
    std::optional<TransferSlots::Ticket> ticket;  // if the transport has slots
    std::unique_ptr<SnapshotSender> sender;       // null while it waits for a slot
    uint64_t queued_through = 0;  // SnapshotBacklog::enqueued_bytes after its latest chunk
    Message message;              // for the peer's core, once the data are there
    bool waits_for_full = false;
    bool is_copy = false;  // the sender does not read one of the store's snapshots
    bool reports_progress = false;
  };

  bool Start(Sending& sending, const EntryId& last, SnapshotEvents& events);
  void CreateSender(Sending& sending, std::unique_ptr<SnapshotReader> reader,
                    SnapshotEvents& events);
  void Resume(const SnapshotTask& task, SnapshotEvents& events);
  EntryId ChooseSnapshot(const Message& message) const;
  void StartGranted(SnapshotEvents& events);
  SnapshotBacklog BacklogOf(ReplicaId peer) const;
  void SendChunks();
  void OnChunk(const SnapshotChunk& chunk);
  void SendAck(const SnapshotAck& ack);
  void SendAcks();
  void ReportProgress(SnapshotEvents& events);
  void EndFinished(SnapshotEvents& events);
  void TellFailure(SnapshotEvents& events);

  const Options options_;
  SnapshotStore& store_;
  Transport& transport_;
  const std::function<void()> on_slot_;
  SnapshotReceiver receiver_;
  std::map<ReplicaId, Sending> sendings_;  // one per peer
  uint64_t transfers_ = 0;
  bool is_blank_ = false;
  bool failure_told_ = false;
  std::string frame_;  // reused
};

}  // namespace blixard::raft

#endif  // BLIXARD_RAFT_RUNTIME_SNAPSHOTS_SNAPSHOT_EXCHANGE_H_
