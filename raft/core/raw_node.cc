// Where things enter: construction, ticks, proposals, messages. What they cause is in leader.cc,
// election.cc, follower.cc and their neighbours; how it leaves is in ready.cc.
#include "raft/core/raw_node.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "raft/core/configuration_codec.h"
#include "raft/core/feature_level.h"
#include "raft/core/message_check.h"

namespace blixard::raft {
namespace {

absl::Status CheckRestored(const RestoredLog& restored) {
  const LogIndex first = restored.snapshot.last.index;
  const LogIndex last = first + restored.entries.size();
  if (restored.applied >= first && restored.applied <= last) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("applied: want ", first.value, " (of the snapshot) to ", last.value,
                   " (the end of the log), got ", restored.applied.value));
}

// Also what is not committed yet: it was proposed because this replica knew the level, so an older
// program runs on its log now.
absl::Status CheckLevels(const FeatureLevel& known, const RestoredLog& restored) {
  absl::Status status = CheckKnown(known, restored.snapshot.configuration.feature_level);
  for (const Entry& entry : restored.entries) {
    if (entry.type != EntryType::kConfiguration) continue;
    const absl::StatusOr<ConfigurationChange> change =
        DecodeConfigurationChange(entry.payload.view());
    if (change.ok()) status.Update(CheckKnown(known, change->raise_to));
  }
  return status;
}

// An empty entry that does not begin its term confirms the changes before it (ConfirmChange).
bool IsConfirmation(const RestoredLog& restored, size_t position) {
  const Entry& entry = restored.entries[position];
  const Term before =
      position == 0 ? restored.snapshot.last.term : restored.entries[position - 1].term;
  return entry.type == EntryType::kEmpty && entry.term == before;
}

// The last change of membership that the log itself shows to be committed: a leader appends the
// next one, and a confirmation, only when it has applied those before (CheckMayChange,
// LeaveJointIfDue, ConfirmChange; thesis 4.1). So this replica was told so with that entry, but
// what it stored of it may lag (StoredCommit): it would be elected, or wait for a promotion, in a
// configuration that is not in force any more. etcd stores the commit index with the entries that
// brought it.
LogIndex LastCommittedChange(const RestoredLog& restored) {
  bool shown = false;
  for (size_t position = restored.entries.size(); position-- > 0;) {
    const Entry& entry = restored.entries[position];
    const bool is_change = entry.type == EntryType::kConfiguration;
    if (is_change && shown) return entry.index;
    shown = shown || is_change || IsConfirmation(restored, position);
  }
  return LogIndex{0};
}

// Of the first raise: a group has one identity for ever. One that is not committed may give way to
// another.
GroupIdentity FirstIdentity(const RaftLog& log, LogIndex through) {
  for (LogIndex index = log.first_index(); index <= through; ++index) {
    if (log.At(index).type != EntryType::kConfiguration) continue;
    const auto change = DecodeConfigurationChange(log.At(index).payload.view());
    if (change.ok() && change->IsRaise()) return change->identity;
  }
  return kNoIdentity;
}

RaftLog::Restored LogOf(RestoredLog& restored) {
  // What is applied, or in a snapshot, was committed, whatever the hard state still knows of it.
  const LogIndex commit =
      std::max({restored.hard_state.commit, restored.applied, LastCommittedChange(restored)});
  return {.base = restored.snapshot.last,
          .entries = std::move(restored.entries),
          .commit = commit,
          .applied = restored.applied};
}

}  // namespace

absl::StatusOr<std::unique_ptr<RawNode>> RawNode::Create(const RawNodeConfig& config,
                                                         RestoredLog restored) {
  if (absl::Status status = config.Validate(); !status.ok()) return status;
  if (absl::Status status = CheckRestored(restored); !status.ok()) return status;
  if (absl::Status status = CheckLevels(config.newest_level, restored); !status.ok()) return status;
  return std::unique_ptr<RawNode>(new RawNode(config, std::move(restored)));
}

// The term of a snapshot may be newer than the stored one, in which nobody was voted for then.
RawNode::RawNode(const RawNodeConfig& config, RestoredLog restored)
    : state_{.config = config,
             .log = RaftLog(LogOf(restored)),
             .term = std::max(restored.hard_state.term, restored.snapshot.last.term),
             .applied = restored.applied,
             .snapshot = std::move(restored.snapshot),
             .ready = ReadyQueue(config, restored.hard_state)},
      random_(config.OwnSeed()),
      forwarded_reads_(config.max_pending_reads),
      next_token_(memory::SplitMix(config.OwnSeed() ^ config.incarnation).Next()) {
  const RaftLog& log = state_.log;
  if (state_.term == restored.hard_state.term) in_term_.vote = restored.hard_state.vote;
  // The term is stored before or with the first entry that carries it.
  CHECK_LE(log.last_id().term, state_.term)
      << "restored log is from a term its hard state never saw";
  CHECK(in_term_.vote == kNoReplica || state_.term > Term{0})
      << "restored vote " << in_term_.vote << " in no term";
  state_.configuration = state_.snapshot.configuration;
  state_.configuration_index = state_.snapshot.last.index;
  for (LogIndex index = log.first_index(); index <= state_.applied; ++index) {
    if (log.At(index).type == EntryType::kConfiguration) ApplyConfigurationChange(log.At(index));
  }
  state_.first_identity = FirstIdentity(log, log.commit_index());
  if (config.uses_founding_mark) state_.founding_mark = restored.founding_mark;
  // An older release has run on this log, and did not drop the mark (rule 5 in founding.h).
  const GroupIdentity proposed = FirstIdentity(log, log.last_index());
  if (identity() == kNoIdentity && proposed != kNoIdentity && proposed != state_.founding_mark)
    state_.StoreFoundingMark(kNoIdentity);
  promised_until_ = PromiseOfEarlierLife();
  ResetElectionTimer();
}

// It may have confirmed a heartbeat right before it ended, and before the term of that was stored.
// One tick more than a promise lasts, for the first may come at once.
uint64_t RawNode::PromiseOfEarlierLife() const {
  return state_.config.lease.enabled ? uint64_t{state_.config.election_ticks} + 1 : 0;
}

void RawNode::Tick() {
  ClockIsAt(++state_.ticks);
  if (!leadership_.has_value()) return TickFollower();
  leadership_->Tick();
  StepDownIfDue();
}

void RawNode::ClockIsAt(uint64_t ticks) { state_.clock = std::max(state_.clock, ticks); }

absl::Status RawNode::NotLeading() const {
  return absl::FailedPreconditionError(absl::StrCat("role: want leader, got ", RoleName(role_)));
}

absl::StatusOr<EntryId> RawNode::Propose(memory::Buffer payload) {
  if (!leadership_.has_value()) return NotLeading();
  return leadership_->Propose(std::move(payload));
}

size_t RawNode::UncommittedBytesLeft() const {
  return leadership_.has_value() ? leadership_->UncommittedBytesLeft() : 0;
}

absl::StatusOr<EntryId> RawNode::ProposeConfigurationChange(const ConfigurationChange& change) {
  if (!leadership_.has_value()) return NotLeading();
  return leadership_->ProposeChange(change);
}

Configuration RawNode::ApplyConfigurationChange(const Entry& entry) {
  CHECK(entry.type == EntryType::kConfiguration);
  CHECK_LE(entry.index, state_.log.handed_out_index());
  // A snapshot that was installed meanwhile covers it.
  if (entry.index <= state_.configuration_index) return state_.configuration;
  state_.configuration_index = entry.index;
  state_.configuration = ConfigurationAfter(state_.configuration, entry.payload.view());
  if (leadership_.has_value()) {
    leadership_->OnNewConfiguration();
  } else {
    if (role_ != Role::kFollower && !state_.IsVoter()) BecomeFollower(state_.term, kNoReplica);
    CampaignIfAsked();
  }
  return state_.configuration;
}

absl::Status RawNode::Step(Message& message) {
  if (absl::Status status = CheckAddress(message); !status.ok()) return status;
  if (absl::Status status = CheckMessage(message); !status.ok()) return status;
  Configuration configuration;
  if (message.type == MessageType::kSnapshot) {
    absl::StatusOr<Configuration> decoded = DecodeConfiguration(message.payload.view());
    if (!decoded.ok()) return decoded.status();
    const absl::Status known = CheckKnown(state_.config.newest_level, decoded->feature_level);
    if (!known.ok()) return known;
    configuration = *std::move(decoded);
  }
  if (message.identity != kNoIdentity && HasNothing()) BecomeBlank();
  const bool asks_for_vote =
      message.type == MessageType::kVote || message.type == MessageType::kPreVote;
  if (message.term > state_.term) {
    if (asks_for_vote && !message.force && IgnoresCandidates()) return absl::OkStatus();
    // A pre-vote's term is one that may never begin.
    const bool hypothetical = message.type == MessageType::kPreVote ||
                              (message.type == MessageType::kPreVoteReply && !message.reject);
    if (!hypothetical) BecomeFollower(message.term, kNoReplica);
  }
  if (message.term == state_.term) TakeLeadersMark(message);
  if (message.term < state_.term) {
    StepOlderTerm(message);
  } else if (message.type == MessageType::kSnapshot) {
    FollowLeaderOfTerm(message.from);
    HandleSnapshot(message, std::move(configuration));
  } else {
    StepSameTerm(message);
  }
  message.entries.clear();
  return absl::OkStatus();
}

absl::Status RawNode::CheckAddress(const Message& message) const {
  const RawNodeConfig& config = state_.config;
  if (message.cluster != config.cluster) {
    return absl::InvalidArgumentError(absl::StrCat("message.cluster: want ",
                                                   static_cast<uint64_t>(config.cluster), ", got ",
                                                   static_cast<uint64_t>(message.cluster)));
  }
  if (message.to != config.id) {
    return absl::InvalidArgumentError(absl::StrCat("message.to: want ",
                                                   static_cast<uint64_t>(config.id), ", got ",
                                                   static_cast<uint64_t>(message.to)));
  }
  if (message.from == config.id || message.from == kNoReplica) {
    return absl::InvalidArgumentError(absl::StrCat("message.from: want another replica, got ",
                                                   static_cast<uint64_t>(message.from)));
  }
  const absl::Status same = CheckOrigin(message);
  if (!same.ok()) return same;
  const bool acknowledges = message.type == MessageType::kAppendReply && !message.reject;
  if (acknowledges && leadership_.has_value() && message.term == state_.term &&
      message.log.index > last_index()) {
    return absl::InvalidArgumentError(
        absl::StrCat("message.log.index: want <= ", last_index().value,
                     " (the last this leader sent), got ", message.log.index.value));
  }
  return absl::OkStatus();
}

// As at the first start of a group's first voter. Others may be given the group's beginning too,
// before anything else.
bool RawNode::HasNothing() const {
  return state_.config.max_new_voter_lag != kAnyLag && last_index() == LogIndex{0} &&
         state_.IsVoter();
}

// A group with an identity began long ago, and had something stored by every voter before it was
// raised. So this replica is no first voter that is late, but one without its disk, and may have
// forgotten a vote: from now on it is as one that was never told who the first voters were.
void RawNode::BecomeBlank() {
  BecomeFollower(state_.term, kNoReplica);
  state_.configuration = state_.snapshot.configuration = {};
  lost_data_ = true;
}

// Whoever still acts in an older term must learn of this one, or it would keep talking to replicas
// that no longer listen (etcd #8243).
void RawNode::StepOlderTerm(const Message& message) {
  switch (message.type) {
    case MessageType::kAppend:
    case MessageType::kSnapshot: {
      Message& reply = SendAfterPersist(MessageType::kAppendReply, message.from);
      reply.reject = true;
      reply.rejected_index = message.log.index;
      reply.log = state_.log.last_id();
      return;
    }
    case MessageType::kHeartbeat:
    case MessageType::kTimeoutNow:
      SendNow(MessageType::kHeartbeatReply, message.from);
      return;
    case MessageType::kVote:
      SendAfterPersist(MessageType::kVoteReply, message.from).reject = true;
      return;
    case MessageType::kPreVote:
      SendAfterPersist(MessageType::kPreVoteReply, message.from).reject = true;
      return;
    case MessageType::kReadIndex:
      return RefuseRead(message);
    case MessageType::kPreVoteReply:
    case MessageType::kVoteReply:
    case MessageType::kAppendReply:
    case MessageType::kHeartbeatReply:
    case MessageType::kReadIndexReply:
    case MessageType::kTransferLeader:
      return;  // about what this replica asked, or was, in an older term
  }
}

void RawNode::StepSameTerm(Message& message) {
  switch (message.type) {
    case MessageType::kPreVote:
    case MessageType::kVote:
      return HandleVoteRequest(message);
    case MessageType::kPreVoteReply:
    case MessageType::kVoteReply:
      return HandleVoteReply(message);
    case MessageType::kAppend:
      FollowLeaderOfTerm(message.from);
      return HandleAppend(message);
    case MessageType::kHeartbeat:
      FollowLeaderOfTerm(message.from);
      return HandleHeartbeat(message);
    case MessageType::kTimeoutNow:
      FollowLeaderOfTerm(message.from);
      return HandleTimeoutNow(message);
    case MessageType::kAppendReply:
      if (leadership_.has_value()) leadership_->HandleAppendReply(message);
      return;
    case MessageType::kHeartbeatReply:
      if (leadership_.has_value()) leadership_->HandleHeartbeatReply(message);
      return;
    case MessageType::kReadIndex:
      return HandleReadIndex(message);
    case MessageType::kReadIndexReply:
      return HandleReadIndexReply(message);
    case MessageType::kTransferLeader:
      // Nobody waits for the outcome; who asked sees it in who leads.
      if (leadership_.has_value()) TransferLeader(ReplicaId{message.context}).IgnoreError();
      return;
    case MessageType::kSnapshot:
      LOG(FATAL) << "snapshots are handled with their configuration";
  }
}

void RawNode::ReportUnreachable(ReplicaId peer) {
  if (leadership_.has_value()) leadership_->ReportUnreachable(peer);
}

void RawNode::ReportSnapshot(ReplicaId peer, bool delivered) {
  if (leadership_.has_value()) leadership_->ReportSnapshot(peer, delivered);
}

bool RawNode::WantsNewerSnapshot() const {
  return leadership_.has_value() && leadership_->WantsNewerSnapshot();
}

NodeStatus RawNode::GetStatus() const {
  const RaftLog& log = state_.log;
  NodeStatus status{.cluster = state_.config.cluster,
                    .id = state_.config.id,
                    .role = role_,
                    .term = state_.term,
                    .vote = in_term_.vote,
                    .leader = leader_,
                    .configuration = state_.configuration,
                    .configuration_index = state_.configuration_index,
                    .snapshot_index = state_.snapshot.last.index,
                    .first_index = log.first_index(),
                    .last_index = log.last_index(),
                    .stable_index = log.stable_index(),
                    .commit_index = log.commit_index(),
                    .handed_out_index = log.handed_out_index(),
                    .applied_index = state_.applied,
                    .lost_data = lost_data_,
                    .campaigns = campaigns_,
                    .peers = {},
                    .newest_level = state_.config.newest_level,
                    .holds_level = state_.config.holds_level,
                    .origin = origin()};
  status.awaited_founders.assign(awaited_founders().begin(), awaited_founders().end());
  if (!leadership_.has_value()) return status;
  status.transferee = leadership_->transferee();
  status.uncommitted_bytes = leadership_->uncommitted_bytes();
  status.peers = leadership_->PeerStatuses();
  return status;
}

}  // namespace blixard::raft
