#include "raft/runtime/replica/replica_loop.h"

#include <glog/logging.h>

#include <utility>

#include "raft/core/message_check.h"
#include "raft/runtime/replica/peer_note.h"

namespace blixard::raft {
namespace {

void EraseMember(ReplicaId id, Configuration& members) {
  for (auto* ids : {&members.voters, &members.outgoing, &members.learners, &members.learners_next})
    std::erase(*ids, id);
  std::erase_if(members.addresses, [id](const MemberAddress& each) { return each.id == id; });
}

// A snapshot message stands for data that come another way; only the group's beginning has none.
bool StandsForData(const Message& message) {
  return message.type == MessageType::kSnapshot && message.log.index > LogIndex{0};
}

}  // namespace

ReplicaLoop::ReplicaLoop(const ReplicaConfig& config, std::unique_ptr<RawNode> node,
                         const ReplicaLoopParts& parts)
    : config_(config),
      node_(std::move(node)),
      transport_(parts.transport),
      tell_members_(parts.tell_members != nullptr
                        ? parts.tell_members
                        : [this](const Configuration& now) { transport_.SetMembers(now); }),
      latencies_(parts.latencies),
      leadership_(parts.leadership),
      snapshots_(parts.snapshots),
      forwarder_(config_, *node_, transport_, parts.propose),
      pipeline_(config_, *node_, parts.planner, parts.latencies),
      reads_(2 * config.election_ticks, config.stall_timeout / 2 / config.tick),
      membership_(*node_),
      stalls_({.timeout = config.stall_timeout, .tick = config.tick}),
      succession_(config, *node_, transport_, parts.succession),
      publish_(parts.publish),
      applied_(node_->snapshot().last),
      log_bytes_(config.max_retained_bytes / 64 + 1),
      submitted_(applied_),
      snapshot_asked_at_(applied_.index),
      lagging_({.config = config_,
                .transport = transport_,
                .tasks = snapshot_tasks_,
                .on_slot = parts.wake},
               *node_, succession_, parts.history) {
  CHECK(node_->config().async_storage_writes) << "the loop stores and applies beside the node";
  transport_.SetMembers(node_->configuration());
}

absl::Status ReplicaLoop::Round(Inbox::Batch& batch, uint64_t ticks, uint64_t missed_ticks) {
  failure_.Update(Complete(batch));
  failure_.Update(CheckSnapshots(batch.snapshot_events));
  failure_.Update(origins_.failure());
  if (!failure_.ok()) {
    Refuse(batch);
    return failure_;
  }
  clock_ticks_ += ticks + missed_ticks;
  node_->ClockIsAt(clock_ticks_);
  UpdateFitness();
  Accept(batch, ticks);
  UpdateFitness();
  StartReads();
  ProcessReady();
  pipeline_.Run({.applied = applied_.index, .waiting_bytes = unapplied_bytes_});
  membership_.Follow();
  ProcessReady();
  // In both cases, no entry will be applied for them.
  if (stalls_.stalled() || (node_->LostData() && is_blank())) reads_.RefuseConfirmed();
  HoldOrReleaseApplies();
  forwarder_.Flush();
  TellLeadership();
  return absl::OkStatus();
}

// A leader that is still restoring would commit nothing for as long as the state is large.
void ReplicaLoop::UpdateFitness() {
  const bool is_unfit = stalls_.stalled() || open_restores_ > 0;
  node_->SetStalled(is_unfit);
  succession_.set_stalled(is_unfit);
  succession_.set_stuck(stalls_.is_stuck());
}

// What comes with the news that a disk failed, or after them, is answered like what came before.
void ReplicaLoop::Refuse(Inbox::Batch& batch) {
  for (memory::Pooled<RaftProposal>& proposal : batch.proposals) {
    EndProposal(*proposal, ProposalEnd::kRefused);
  }
  for (const ReadRequest& read : batch.reads) {
    read.listener->OnReadEnd(read.token, ReadEnd::kRefused, LogIndex{0});
  }
  for (const ReplicaRequest& request : batch.requests) request.End(failure_);
  batch.proposals.clear();
  batch.reads.clear();
  batch.messages.clear();
  batch.unreachable.clear();
  batch.requests.clear();
  batch.snapshot_events.clear();
}

void ReplicaLoop::EndAll() {
  forwarder_.EndAll();
  pipeline_.EndAll();
  EndHeldApplies();
  reads_.RefuseAll();
  membership_.EndAll();
  succession_.End();
  lagging_.Clear();
  copy_.End();
  snapshot_tasks_.clear();
  Tell({.term = node_->term()});
}

ReplicaStatus ReplicaLoop::Status() const {
  ReplicaStatus status;
  status.node = node_->GetStatus();
  status.is_removed = removal_.is_removed();
  if (status.is_removed) EraseMember(node_->id(), status.node.configuration);
  status.stall = stalls_.Describe();
  status.snapshot_errors = snapshot_retries_.Errors();
  status.fed_peers = lagging_.ListFed();
  for (const ReplicaId peer : status.fed_peers) status.snapshot_errors.erase(peer);
  status.applied = applied_.index;
  status.counters.proposals = pipeline_.proposals();
  status.counters.entries_proposed = pipeline_.entries();
  status.counters.elections = status.node.campaigns;
  status.counters.reads_refused = reads_.refused();
  status.counters.snapshots = snapshot_counters_;
  status.counters.transport = transport_.counters();
  return status;
}

void ReplicaLoop::Accept(Inbox::Batch& batch, uint64_t ticks) {
  for (uint64_t tick = 0; tick < ticks; ++tick) {
    origins_.Tick();
    if (!origins_.delays_election()) node_->Tick();
    forwarder_.Tick();
    reads_.Tick();
    stalls_.Tick();
    succession_.Tick();
    removal_.Tick();
    warnings_.Tick();
    RetrySnapshots();
    lagging_.Tick();
    copy_.Tick();
    // A restore takes as long as the state is large, and later applies wait for it.
    if (open_restores_ > 0) stalls_.ResetAge(StallDetector::Work::kApply);
    if (++ticks_since_compaction_ >= config_.election_ticks) CompactLog();
  }
  for (ReplicaId peer : batch.unreachable) node_->ReportUnreachable(peer);
  for (memory::Pooled<Message>& message : batch.messages) Step(*message);
  for (SnapshotEvent& event : batch.snapshot_events) Handle(event);
  for (ReplicaRequest& request : batch.requests) Execute(request);
  lagging_.Advance();
  SubmitCopyIfDue();
  forwarder_.Run(batch.proposals);
  pipeline_.Take(batch.proposals);
  reads_.Take(batch.reads);
  batch.unreachable.clear();
  batch.messages.clear();
  batch.snapshot_events.clear();
  batch.requests.clear();
}

void ReplicaLoop::Step(Message& message) {
  if (!origins_.Admits(message)) return;
  if (IsPeerNote(message)) return StepNote(message);
  if (StandsForData(message)) return StepSnapshot(message);
  if (message.type == MessageType::kSnapshot) {
    // How the group began must outlive a restart as well.
    if (snapshots_ == nullptr || !CheckIdentity(node_->origin(), message).ok()) return;
    SnapshotTask task{.kind = SnapshotTask::Kind::kBegin};
    task.message = std::move(message);
    snapshot_tasks_.push_back(std::move(task));
    return;
  }
  warnings_.OnMessage(message);
  const absl::Status taken = node_->Step(message);
  LOG_IF_EVERY_N(WARNING, !taken.ok(), 1000) << "dropped a message: " << taken;
  if (taken.ok() && message.type == MessageType::kAppendReply) lagging_.OnReply(message);
}

void ReplicaLoop::StepNote(const Message& message) {
  if (message.cluster != node_->config().cluster || message.to != node_->id() ||
      !CheckIdentity(node_->origin(), message).ok())
    return;
  const PeerNote note = ReadPeerNote(message);
  succession_.OnNote(note);
  forwarder_.OnNote(note);
  if (Succession::SaysCurrent(note)) lagging_.OnCurrent(note.peer);
  // The owner may destroy its data, so an answer without this group's origin is not enough.
  const bool is_same_group = node_->origin() == kNoIdentity || node_->origin() == OriginOf(message);
  if (is_same_group || note.kind != PeerNote::Kind::kRemoved) removal_.OnNote(note);
}

void ReplicaLoop::Execute(ReplicaRequest& request) {
  absl::Status ended;
  switch (request.kind) {
    case ReplicaRequest::Kind::kChangeMembers:
      for (const MemberChange& one : request.change.changes) {
        if (!one.address.empty())
          ended.Update(transport_.CheckMemberAddress({one.id, one.address}));
      }
      if (!ended.ok()) break;
      membership_.Take(std::move(request));
      return;
    case ReplicaRequest::Kind::kTransfer:
      succession_.Transfer(std::move(request));
      return;
    case ReplicaRequest::Kind::kForgetLeader:
      node_->ForgetLeader();
      break;
    case ReplicaRequest::Kind::kCampaign:
      if (!origins_.delays_election()) node_->Campaign();
      break;
    case ReplicaRequest::Kind::kTakeSnapshot:
      if (snapshots_ == nullptr) {
        ended = absl::FailedPreconditionError("snapshot: want a snapshot store, got none");
      } else if (!snapshot_under_way_) {
        SubmitSnapshot(NewApply());
      }
      break;
  }
  request.End(ended);
}

void ReplicaLoop::StartReads() {
  if (!reads_.wants_round()) return;
  if (const std::optional<LogIndex> index = node_->LeaseRead(); index.has_value()) {
    reads_.BeginConfirmed(*index);
  } else if (const absl::StatusOr<ReadToken> token = node_->ReadIndex(); token.ok()) {
    reads_.BeginRound(static_cast<uint64_t>(*token));
  } else {
    reads_.RefuseArrived();
  }
  reads_.AnswerUpTo(applied_.index);
}

void ReplicaLoop::ProcessReady() {
  while (node_->HasReady()) {
    const ReadyBatch& ready = node_->Ready();
    Send(ready.messages);  // before the disk: replication and local sync run side by side
    if (ready.append.HasWork()) SubmitAppend(ready.append);
    if (ready.apply.HasWork()) SubmitApply(ready.apply);
    AnswerReads(ready.reads);
    node_->Advance();
  }
}

void ReplicaLoop::Send(absl::Span<Message> messages) {
  if (messages.empty()) return;
  for (Message& message : messages) {
    if (StandsForData(message)) {
      if (lagging_.Feed(message)) continue;
      snapshot_retries_.OnTransferBegin(message.to, message.log.index);
      snapshot_tasks_.push_back({.kind = SnapshotTask::Kind::kSend,
                                 .message = std::move(message),
                                 .reports_progress = snapshot_retries_.has_failures()});
      continue;
    }
    transport_.Send(message);
    // How the group began travels as a mere message, which may be lost: nobody will report on it,
    // so the node asks the peer again instead of waiting for ever.
    if (message.type == MessageType::kSnapshot) {
      node_->ReportSnapshot(message.to, /*delivered=*/true);
    }
  }
  transport_.Flush();
}

void ReplicaLoop::AnswerReads(absl::Span<const ReadAnswer> answers) {
  if (answers.empty()) return;
  for (const ReadAnswer& answer : answers) {
    const uint64_t round = static_cast<uint64_t>(answer.token);
    if (answer.refused) {
      reads_.Refuse(round);
    } else {
      reads_.Confirm(round, answer.index);
    }
  }
  reads_.AnswerUpTo(applied_.index);
}

void ReplicaLoop::TellLeadership() {
  const LeadershipEvent now = {
      .term = node_->term(), .role = node_->role(), .leader = node_->leader()};
  if (now != told_) {
    succession_.OnLeadershipChange();
    if (publish_) publish_();
    Tell(now);
  }
  const bool is_removed = removal_.is_removed();
  if (std::exchange(has_told_removal_, is_removed) || !is_removed) return;
  LOG(WARNING) << "replica " << node_->id() << " has been removed from cluster "
               << node_->config().cluster;
  if (leadership_ != nullptr) leadership_->OnRemoved();
}

void ReplicaLoop::Tell(const LeadershipEvent& now) {
  if (now == told_) return;
  told_ = now;
  if (leadership_ != nullptr) leadership_->OnLeadershipChange(now);
}

}  // namespace blixard::raft
