// How a leader feeds its followers: appends ahead of their acknowledgements, and heartbeats.
#include <glog/logging.h>

#include <algorithm>

#include "raft/core/leader.h"

namespace blixard::raft {

bool Leader::NeedsSnapshot(const Progress& progress) const {
  return progress.WantsSnapshot() || progress.next() <= state_.log.base().index;
}

bool Leader::WantsAppend(const Progress& progress) const {
  if (progress.state() == ProgressState::kSnapshot) return false;
  const bool paused = progress.Paused() != PauseReason::kNone;
  // Nothing large is sent to who may not be there. A full window is no reason to wait: what would
  // follow it is compacted, so its answers change nothing.
  if (NeedsSnapshot(progress)) {
    return progress.IsActive(state_.ticks) && progress.Paused() != PauseReason::kProbeUnanswered;
  }
  if (progress.MustAsk()) return true;
  if (!paused && progress.next() <= state_.log.last_index()) return true;
  if (paused && progress.state() == ProgressState::kProbe) return false;
  // An append without entries tells of the commit; no window holds it back.
  // A peer that is not fed steadily yet has nothing else that would tell it soon.
  const bool announces =
      state_.config.announce_commits || progress.state() != ProgressState::kReplicate;
  return announces &&
         std::min(state_.log.commit_index(), progress.next() - 1) > progress.sent_commit();
}

bool Leader::HasWork() const { return (!IsAlone() && AnyoneWantsAppend()) || CanStartReads(); }

bool Leader::AnyoneWantsAppend() const {
  for (const Member& member : members_) {
    if (&member != self_ && WantsAppend(member.progress)) return true;
  }
  return false;
}

void Leader::SendAppends() {
  for (Member& member : members_) {
    if (&member == self_) continue;
    while (WantsAppend(member.progress)) SendAppend(member);
  }
}

void Leader::SendAppend(Member& peer) {
  const RaftLog& log = state_.log;
  Progress& progress = peer.progress;
  if (NeedsSnapshot(progress)) {
    if (WithholdsSnapshot(peer) || progress.MayHaveItsDiskBack())
      return progress.OnSnapshotWithheld(log.last_index());
    peer.waits_for_newer_snapshot = NeedsNewerSnapshot(peer);
    if (peer.waits_for_newer_snapshot) return progress.OnSnapshotWithheld(log.last_index());
    return SendSnapshot(peer);
  }
  const LogIndex before = progress.next() - 1;
  Message& append = Send(MessageType::kAppend, peer.id);
  append.log = {.term = log.TermAt(before), .index = before};
  append.commit = log.commit_index();
  append.context = progress.session();
  append.lost_data = progress.MustHearOfLoss();
  size_t bytes = 0;
  if (progress.Paused() == PauseReason::kNone) {
    bytes = log.CopyRange(
        {.from = before + 1, .to = log.last_index(), .max_bytes = state_.config.max_append_bytes},
        append.entries);
  }
  progress.OnAppendSent(before + append.entries.size(), bytes, append.commit);
}

void Leader::SendHeartbeats() {
  const LogIndex commit = state_.log.commit_index();
  const uint64_t round = rounds_.Begin(state_.clock);
  if (CanStartReads()) reads_.Start(round, commit);
  const bool urgent = !reads_.reads().empty();
  for (const Member& member : members_) {
    if (&member == self_) continue;
    Message& heartbeat = Send(MessageType::kHeartbeat, member.id);
    heartbeat.urgent = urgent;
    // Bundles of heartbeats have no field for the mark, so it is omitted between replicas whose
    // logs are known to match. One that has restarted on another disk puts its own mark in the
    // reply.
    if (member.progress.IsReplicating(state_.ticks)) heartbeat.set_founding_mark(kNoIdentity);
    heartbeat.commit = std::min(member.progress.match(), commit);
    heartbeat.context = round;
    heartbeat.lost_data = HasLostData(member);
  }
  AnswerReads();  // a lone voter has confirmed them by this
}

void Leader::HandleAppendReply(const Message& reply) {
  Member* member = FindMember(reply.from);
  if (member == nullptr) return;
  Progress& progress = member->progress;
  // Answers to who had this id before it was removed and added again say nothing of this one.
  if (!progress.Knows(reply.context)) return;
  progress.SetActiveUntil(state_.ActiveUntil());
  member->newest_level = reply.offered_level();
  if (reply.lost_data) progress.OnLostData();
  if (reply.reject) {
    // No append can verify a part of the log that has been compacted here.
    const bool is_compacted = state_.log.FindHint(reply.log) < state_.log.base().index;
    if (is_compacted && !reply.wants_snapshot)
      progress.OnLogReaches(reply.context, reply.log.index);
    // Both sides skip whole terms, so a probe costs one round trip per term in which the logs
    // differ.
    progress.OnRefused({.session = reply.context,
                        .rejected = reply.rejected_index,
                        .hint = state_.log.FindHint(reply.log),
                        .wants_snapshot = reply.wants_snapshot});
    if (progress.lost_data()) member->acked_round = member->acked_sent_at = 0;
    return;
  }
  const LogIndex last = state_.log.last_index();
  CHECK_LE(reply.log.index, last);
  if (progress.OnAccepted(reply.log.index, state_.log.base().index)) AdvanceCommit();
  if (reply.from == transferee_ && progress.match() == last) SendTimeoutNow(*member);
}

void Leader::HandleHeartbeatReply(const Message& reply) {
  Member* member = FindMember(reply.from);
  if (member == nullptr) return;
  Progress& progress = member->progress;
  progress.SetActiveUntil(state_.ActiveUntil());
  progress.set_is_blank(reply.wants_snapshot);
  if (!reply.wants_snapshot) member->waits_for_newer_snapshot = false;
  // Who lost data and confirms all the same has started again since it was told.
  if (progress.lost_data() && reply.context != 0) return progress.ProbeAgain();
  if (reply.context > member->acked_round && reply.context <= rounds_.last()) {
    member->acked_round = reply.context;
    // When that is no longer known, what is known of an earlier round still counts.
    member->acked_sent_at = std::max(member->acked_sent_at, rounds_.SentAt(reply.context));
    AnswerReads();
  }
  if (reply.reject) {
    progress.ProbeAgain();
  } else {
    progress.OnHeartbeatAnswered();
  }
}

void Leader::ReportUnreachable(ReplicaId peer) {
  Member* member = FindMember(peer);
  if (member != nullptr && member != self_) member->progress.OnUnreachable();
}

}  // namespace blixard::raft
