#include "raft/runtime/snapshots/snapshot_exchange.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "memory_optimization/buffer_pool.h"
#include "raft/runtime/snapshots/log_feed.h"
#include "raft/storage/snapshot_transfer_codec.h"

namespace blixard::raft {
namespace {

// A position beyond the queue's end is that of an earlier queue, e.g. before an address change.
bool IsInBacklog(uint64_t position, const SnapshotBacklog& backlog) {
  return backlog.dequeued_bytes < position && position <= backlog.enqueued_bytes;
}

// Chunks have no spare field that releases up to 0.3.0 ignore, so a transfer's number carries the
// message's wants_snapshot: the highest bit says that the lowest is this flag. Those releases count
// from 1, and only compare the numbers that they receive.
constexpr uint64_t kHasTransferFlag = uint64_t{1} << 63;

TransferId MakeTransferId(const Message& message, uint64_t sequence) {
  return {.term = message.term,
          .number = kHasTransferFlag | sequence << 1 | uint64_t{message.wants_snapshot}};
}

bool IsForReplicaWithData(const TransferId& transfer) {
  return (transfer.number & kHasTransferFlag) != 0 && (transfer.number & 1) == 0;
}

// A shortage of buffers, or of descriptors or kernel memory (kInternal), is not the file's fault.
bool IsFaultOfFile(const absl::Status& read_error) {
  return !absl::IsResourceExhausted(read_error) && !absl::IsInternal(read_error);
}

}  // namespace

SnapshotExchange::SnapshotExchange(const Options& options, SnapshotStore& store,
                                   Transport& transport, std::function<void()> on_slot)
    : options_(options),
      store_(store),
      transport_(transport),
      on_slot_(std::move(on_slot)),
      receiver_(options.transfer, {.cluster = options.cluster, .id = options.self}, store) {}

void SnapshotExchange::Send(SnapshotTask& task, SnapshotEvents& events) {
  if (task.kind == SnapshotTask::Kind::kResume) return Resume(task, events);
  if (task.kind == SnapshotTask::Kind::kFeed)
    return events.push_back(SendFromLog(task, *options_.kept_log->history(), transport_));
  const ReplicaId peer = task.message.to;
  Sending& sending = sendings_[peer];
  sending.message = std::move(task.message);
  sending.reports_progress = task.reports_progress;
  TransferSlots* const slots = transport_.transfer_slots();
  if (slots != nullptr && !sending.ticket) sending.ticket.emplace(*slots, peer, on_slot_);
  if (sending.ticket && !sending.ticket->is_granted()) return;
  if (!Start(sending, sending.message.log, events)) sendings_.erase(peer);
}

// Returns false after reporting that the snapshot cannot be opened.
bool SnapshotExchange::Start(Sending& sending, const EntryId& last, SnapshotEvents& events) {
  const ReplicaId peer = sending.message.to;
  absl::StatusOr<std::unique_ptr<SnapshotReader>> reader = store_.Open(last);
  if (!reader.ok()) {
    if (IsFaultOfFile(reader.status())) store_.MarkUnreadable(last, reader.status());
    events.push_back(
        {.kind = SnapshotEvent::Kind::kDelivered, .peer = peer, .status = reader.status()});
    return false;
  }
  sending.waits_for_full = (*reader)->meta().is_checkpoint;
  if (sending.waits_for_full) {
    sending.sender = nullptr;
    events.push_back({.kind = SnapshotEvent::Kind::kFullWanted, .message = sending.message});
    return true;
  }
  sending.is_copy = false;
  CreateSender(sending, *std::move(reader), events);
  return true;
}

void SnapshotExchange::CreateSender(Sending& sending, std::unique_ptr<SnapshotReader> reader,
                                    SnapshotEvents& events) {
  const ReplicaId peer = sending.message.to;
  SnapshotTransferOptions transfer = options_.transfer;
  // A leader often asks again while the peer is still opening the snapshot. On a shared link, that
  // window would be taken from other groups.
  if (sending.ticket) transfer.probes_first = true;
  // On a reliable connection, a late acknowledgement rarely means a loss. More often the chunk is
  // still in the network's buffers, or the peer's disk is syncing.
  if (transport_.snapshot_backlog(peer).has_value())
    transfer.retry_ticks = std::max(transfer.retry_ticks, transfer.timeout_ticks / 10);
  sending.sender = std::make_unique<SnapshotSender>(
      transfer, SnapshotRoute{.cluster = options_.cluster, .from = options_.self, .to = peer},
      MakeTransferId(sending.message, ++transfers_), std::move(reader));
  if (options_.kept_log != nullptr && options_.kept_log->history() != nullptr) {
    events.push_back({.kind = SnapshotEvent::Kind::kStarted,
                      .meta = sending.sender->meta(),
                      .message = sending.message});
  }
}

void SnapshotExchange::Resume(const SnapshotTask& task, SnapshotEvents& events) {
  const auto found = sendings_.find(task.message.to);
  if (found == sendings_.end()) return;
  Sending& sending = found->second;
  // The copy was judged for the task's message, which a later one may have replaced.
  if (!sending.waits_for_full || sending.message.term != task.message.term ||
      sending.message.context != task.message.context)
    return;
  absl::StatusOr<std::unique_ptr<SnapshotReader>> reader =
      task.status.ok() ? task.copy->OpenReader() : task.status;
  if (!reader.ok()) {
    events.push_back({.kind = SnapshotEvent::Kind::kDelivered,
                      .peer = found->first,
                      .status = reader.status(),
                      .is_copy_unreadable = task.status.ok() && IsFaultOfFile(reader.status())});
    sendings_.erase(found);
    return;
  }
  sending.waits_for_full = false;
  sending.is_copy = true;
  // A peer drops the announcement of a later snapshot than it has. The configurations are equal.
  const EntryId& last = task.copy->meta().last;
  if (last.index < sending.message.log.index) sending.message.log = last;
  CreateSender(sending, *std::move(reader), events);
  sending.sender->Tick();  // as in StartGranted
}

// A busy group may have replaced its snapshot during the wait, and would never catch up if it had
// to queue again each time. The peer accepts the message for a later snapshot too, unless that is
// of a later term (ReplicaLoop::StandsForDurable).
EntryId SnapshotExchange::ChooseSnapshot(const Message& message) const {
  EntryId newest = store_.newest_full().value_or(EntryId{});
  if (newest.index < message.log.index) newest = store_.newest().value_or(SnapshotMeta{}).last;
  const bool is_replaced = newest.index > message.log.index && newest.term <= message.term;
  return is_replaced ? newest : message.log;
}

void SnapshotExchange::StartGranted(SnapshotEvents& events) {
  for (auto next = sendings_.begin(); next != sendings_.end();) {
    const auto current = next++;
    Sending& sending = current->second;
    if (sending.ticket && sending.ticket->is_cancelled()) {
      events.push_back({.kind = SnapshotEvent::Kind::kDelivered,
                        .peer = current->first,
                        .status = absl::UnavailableError(
                            "not started, because another transfer to this peer timed out")});
      sendings_.erase(current);
      continue;
    }
    if (sending.sender != nullptr || sending.waits_for_full) continue;
    if (sending.ticket && !sending.ticket->is_granted()) continue;
    if (!Start(sending, ChooseSnapshot(sending.message), events)) {
      sendings_.erase(current);
    } else if (sending.sender != nullptr) {
      sending.sender->Tick();  // grants its first bytes, or the slot would idle until the next tick
    }
  }
}

SnapshotBacklog SnapshotExchange::BacklogOf(ReplicaId peer) const {
  return transport_.snapshot_backlog(peer).value_or(SnapshotBacklog{});
}

void SnapshotExchange::Receive(absl::string_view frame) {
  SnapshotChunk chunk;
  SnapshotAck ack;
  if (Decode(frame, memory::BufferPool::Default(), chunk).ok()) {
    OnChunk(chunk);
  } else if (Decode(frame, ack).ok()) {
    const auto sending = sendings_.find(ack.route.from);
    if (sending != sendings_.end() && sending->second.sender != nullptr)
      sending->second.sender->OnAck(ack);
  } else {
    LOG_EVERY_N(WARNING, 100) << "dropped a snapshot frame: " << frame.size()
                              << " bytes that are neither a chunk nor an acknowledgement";
  }
}

void SnapshotExchange::OnChunk(const SnapshotChunk& chunk) {
  // Other groups of this process may lead, and keep their logs on the same disk.
  if (options_.kept_log != nullptr && !store_.HasThrough(chunk.snapshot.index))
    options_.kept_log->MakeRoom(chunk.stream_bytes - std::min(chunk.offset, chunk.stream_bytes));
  if (!is_blank_ || !IsForReplicaWithData(chunk.transfer)) return receiver_.OnChunk(chunk);
  if (chunk.route.cluster != options_.cluster || chunk.route.to != options_.self) return;
  LOG_IF(WARNING, chunk.offset == 0)
      << "replica " << options_.self << " of cluster " << options_.cluster
      << " refuses a snapshot that was meant for it before it lost its data";
  SendAck({.route = {.cluster = options_.cluster, .from = options_.self, .to = chunk.route.from},
           .transfer = chunk.transfer,
           .kind = SnapshotAckKind::kRefused});
}

void SnapshotExchange::Tick() {
  receiver_.Tick();
  for (auto& [peer, sending] : sendings_) {
    if (sending.sender == nullptr) continue;
    const SnapshotBacklog backlog = BacklogOf(peer);
    if (IsInBacklog(sending.queued_through, backlog)) {
      sending.sender->TickWhileQueued(backlog.dequeued_bytes);
    } else {
      sending.sender->Tick();
    }
  }
}

void SnapshotExchange::Work(SnapshotEvents& events) {
  SendAcks();
  StartGranted(events);
  SendChunks();
  ReportProgress(events);
  EndFinished(events);
  TellFailure(events);
  transport_.Flush();
}

void SnapshotExchange::SendAck(const SnapshotAck& ack) {
  frame_.clear();
  Encode(ack, frame_);
  transport_.SendFrame(ack.route.to, frame_);
}

void SnapshotExchange::SendAcks() {
  SnapshotAck ack;
  while (receiver_.NextAck(ack)) SendAck(ack);
}

void SnapshotExchange::SendChunks() {
  SnapshotChunk chunk;
  for (auto& [peer, sending] : sendings_) {
    if (sending.sender == nullptr) continue;
    // Every transfer may queue one chunk, so that the others cannot keep it out.
    SnapshotBacklog backlog = BacklogOf(peer);
    while (!backlog.is_full || !IsInBacklog(sending.queued_through, backlog)) {
      if (!sending.sender->NextChunk(chunk)) break;
      frame_.clear();
      Encode(chunk, frame_);
      transport_.SendFrame(peer, frame_);
      backlog = BacklogOf(peer);
      sending.queued_through = backlog.enqueued_bytes;
    }
  }
}

void SnapshotExchange::ReportProgress(SnapshotEvents& events) {
  for (auto& [peer, sending] : sendings_) {
    if (sending.sender == nullptr || sending.sender->acked_bytes() == 0) continue;
    if (std::exchange(sending.reports_progress, false))
      events.push_back({.kind = SnapshotEvent::Kind::kProgressed, .peer = peer});
  }
}

void SnapshotExchange::EndFinished(SnapshotEvents& events) {
  for (auto sending = sendings_.begin(); sending != sendings_.end();) {
    const SnapshotSender* const sender = sending->second.sender.get();
    if (sender == nullptr || sender->state() == SnapshotSender::State::kSending) {
      ++sending;
      continue;
    }
    SnapshotEvent event{.kind = SnapshotEvent::Kind::kDelivered};
    event.peer = sending->first;
    event.status = sender->status();
    event.is_refused = sender->is_refused();
    event.message = sending->second.message;
    if (sender->read_failed() && IsFaultOfFile(sender->status())) {
      // A checkpoint may have the same last entry as the copy.
      event.is_copy_unreadable = sending->second.is_copy;
      if (!event.is_copy_unreadable) store_.MarkUnreadable(sender->meta().last, sender->status());
    }
    // The peer may have closed many groups, whose transfers would each hold a slot for a whole
    // timeout. A leader asks again only if it still hears from its follower.
    if (sending->second.ticket && sender->is_unanswered())
      transport_.transfer_slots()->CancelWaiting(event.peer);
    if (sender->state() == SnapshotSender::State::kInstalled) {
      transport_.Send(sending->second.message);
    }
    events.push_back(std::move(event));
    sending = sendings_.erase(sending);
  }
}

// A peer's snapshot that this disk would not take is refused, and nobody else here would notice
// why.
void SnapshotExchange::TellFailure(SnapshotEvents& events) {
  if (failure_told_ || store_.status().ok()) return;
  failure_told_ = true;
  SnapshotEvent event{.kind = SnapshotEvent::Kind::kNotWritten};
  event.status = store_.status();
  events.push_back(std::move(event));
}

}  // namespace blixard::raft
