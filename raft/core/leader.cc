// A leader's term from its first entry to its end: proposals, commit, leadership itself.
#include "raft/core/leader.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/core/checksum.h"
#include "raft/core/quorum.h"

namespace blixard::raft {

Leader::Leader(ReplicaState& state)
    : state_(state),
      judged_from_(state.ActiveUntil()),
      // Whatever change an earlier leader left in the log is applied before another may follow.
      pending_change_(state.log.last_index()),
      reads_(state.config.max_pending_reads) {
  FollowMembers(/*active_until=*/0);
  CHECK(self_ != nullptr) << "replica " << state.config.id << " leads and is no member";
  const RaftLog& log = state.log;
  uncommitted_bytes_ = log.PayloadBytes({.after = log.commit_index(), .to = log.last_index()});
  // Its predecessor may not have come to confirm the last change.
  state.confirmed_change = LogIndex{0};
  FoundGroupIfNew();
  // Nothing from earlier terms can be committed before something from this one (paper 5.4.2).
  AppendEmpty();
}

void Leader::Tick() {
  if (state_.config.check_quorum && state_.ticks >= judged_from_ && !QuorumIsActive()) {
    must_step_down_ = true;
    return;
  }
  if (transferee_ != kNoReplica && ++transfer_elapsed_ticks_ >= state_.config.election_ticks) {
    transferee_ = kNoReplica;
  }
  if (++heartbeat_elapsed_ticks_ >= state_.config.heartbeat_ticks) {
    heartbeat_elapsed_ticks_ = 0;
    SendHeartbeats();
  }
  LeaveJointIfDue();
  ConfirmChange();
  if (!must_step_down_) RaiseLevelIfDue();
}

void Leader::OnStored() {
  if (self_ != nullptr) self_->progress.SetOwnMatch(state_.log.stable_index());
  AdvanceCommit();
}

void Leader::OnApplied() {
  LeaveJointIfDue();
  ConfirmChange();
}

void Leader::OnNewConfiguration() {
  confirmation_ = LogIndex{0};
  // A new member must not make the leader step down before it could answer anything.
  FollowMembers(state_.ActiveUntil());
  if (!state_.configuration.HasVoter(transferee_)) transferee_ = kNoReplica;
  AdvanceCommit();  // fewer may be needed now
  AnswerReads();
}

// Members that stay keep what is known of them.
void Leader::FollowMembers(uint64_t active_until) {
  const InflightLimits limits{.max_messages = state_.config.max_inflight_messages,
                              .max_bytes = state_.config.max_inflight_bytes};
  std::vector<Member> members;
  for (ReplicaId id : state_.configuration.Members()) {
    if (Member* known = FindMember(id)) {
      members.push_back(std::move(*known));
      continue;
    }
    const uint64_t session = FirstSession(++memberships_);
    members.push_back({.id = id, .progress = Progress(limits, session, state_.log.last_index())});
    members.back().progress.SetActiveUntil(active_until);
  }
  members_ = std::move(members);
  self_ = nullptr;  // was one of the old
  self_ = FindMember(state_.config.id);
  if (self_ != nullptr) self_->progress.SetOwnMatch(state_.log.stable_index());
}

const Leader::Member* Leader::FindMember(ReplicaId id) const {
  const auto found =
      std::lower_bound(members_.begin(), members_.end(), id,
                       [](const Member& member, ReplicaId id) { return member.id < id; });
  return found != members_.end() && found->id == id ? &*found : nullptr;
}

// Whether a quorum was heard from within the last election timeout (thesis 6.2). A window that
// slides: fixed periods are judged at their end, so that a leader that hears nobody stays for
// almost two of them, and at the beginning of each nobody seems to be there.
bool Leader::QuorumIsActive() const {
  return IsQuorum(state_.configuration, [this](ReplicaId voter) {
    const Member& member = *FindMember(voter);
    return &member == self_ || (member.progress.IsActive(state_.ticks) && !HasLostData(member));
  });
}

absl::Status Leader::Transferring() const {
  return absl::UnavailableError(absl::StrCat("a leadership transfer to replica ",
                                             static_cast<uint64_t>(transferee_),
                                             " is in progress; retry later"));
}

absl::StatusOr<EntryId> Leader::Propose(memory::Buffer&& payload) {
  const RawNodeConfig& config = state_.config;
  const size_t limit = std::min(config.max_entry_bytes, config.max_uncommitted_bytes);
  if (payload.size() == 0 || payload.size() > limit) {
    return absl::InvalidArgumentError(
        absl::StrCat("payload: want 1 to ", limit, " bytes, got ", payload.size()));
  }
  if (transferee_ != kNoReplica) return Transferring();
  if (state_.IsFounding()) return absl::UnavailableError("the group is being founded; retry later");
  if (payload.size() > UncommittedBytesLeft()) {
    return absl::ResourceExhaustedError(absl::StrCat("payload: want <= ", UncommittedBytesLeft(),
                                                     " bytes (uncommitted bytes left), got ",
                                                     payload.size()));
  }
  const EntryId id{.term = state_.term, .index = state_.log.last_index() + 1};
  const uint32_t crc = PayloadCrc32c(payload.view());
  Append({.term = id.term,
          .index = id.index,
          .type = EntryType::kCommand,
          .payload_crc32c = crc,
          .payload = std::move(payload)});
  return id;
}

size_t Leader::UncommittedBytesLeft() const {
  if (transferee_ != kNoReplica || state_.IsFounding()) return 0;
  const size_t most = state_.config.max_uncommitted_bytes;
  // An earlier leader's tail may be longer than what this one would have accepted.
  return most - std::min(most, uncommitted_bytes_);
}

void Leader::Append(Entry&& entry) {
  CHECK(entry.term == state_.term) << entry.term << " in term " << state_.term;
  uncommitted_bytes_ += entry.payload.size();
  state_.log.Append(std::move(entry));
}

void Leader::AppendEmpty() {
  Append({.term = state_.term,
          .index = state_.log.last_index() + 1,
          .type = EntryType::kEmpty,
          .payload_crc32c = 0,
          .payload = {}});
}

void Leader::AdvanceCommit() {
  const RaftLog& log = state_.log;
  if (log.commit_index() == log.last_index()) return;
  const LogIndex index = CommittedIndex(state_.configuration, [this](ReplicaId voter) {
    return FindMember(voter)->progress.acknowledged();
  });
  if (index <= log.commit_index()) return;
  // Counting replicas commits entries of the own term only; earlier ones follow (paper, figure 8).
  if (log.TermAt(index) != state_.term) return;
  CommitTo(index);
}

void Leader::CommitTo(LogIndex index) {
  RaftLog& log = state_.log;
  if (index == log.last_index()) {  // mostly: without a look at the entries
    uncommitted_bytes_ = 0;
  } else {
    const size_t bytes = log.PayloadBytes({.after = log.commit_index(), .to = index});
    CHECK_GE(uncommitted_bytes_, bytes);
    uncommitted_bytes_ -= bytes;
  }
  log.CommitTo(index);
}

bool Leader::HasCommittedInTerm() const {
  return state_.log.TermAt(state_.log.commit_index()) == state_.term;
}

void Leader::TransferTo(ReplicaId voter) {
  if (voter == transferee_) return;
  transferee_ = voter == state_.config.id ? kNoReplica : voter;
  transfer_elapsed_ticks_ = 0;
  if (transferee_ == kNoReplica) return;
  const Member& member = *FindMember(voter);
  if (member.progress.match() == state_.log.last_index()) SendTimeoutNow(member);
}

// Brings the commit index along: the receiver may have to apply its own promotion first.
void Leader::SendTimeoutNow(const Member& to) {
  lease_is_broken_ = true;
  Message& message = Send(MessageType::kTimeoutNow, to.id);
  message.log = state_.log.last_id();
  message.commit = state_.log.commit_index();
}

std::vector<PeerStatus> Leader::PeerStatuses() const {
  std::vector<PeerStatus> peers;
  peers.reserve(members_.size());
  for (const Member& member : members_) {
    if (&member != self_) peers.push_back(StatusOf(member));
  }
  return peers;
}

bool Leader::IsReplicatingVoter(ReplicaId peer) const {
  const Member* const member = FindMember(peer);
  return member != nullptr && member != self_ && state_.configuration.HasVoter(peer) &&
         member->progress.IsReplicating(state_.ticks) && !HasLostData(*member);
}

PeerStatus Leader::StatusOf(const Member& member) const {
  const Progress& progress = member.progress;
  const bool is_active = progress.IsActive(state_.ticks);
  const bool silent = progress.state() != ProgressState::kSnapshot && NeedsSnapshot(progress) &&
                      !is_active && progress.Paused() != PauseReason::kProbeUnanswered;
  return {.id = member.id,
          .state = progress.state(),
          .match = progress.match(),
          .next = progress.next(),
          .inflight_messages = progress.inflights().count(),
          .inflight_bytes = progress.inflights().bytes(),
          .paused = silent ? PauseReason::kSilent : progress.Paused(),
          .recent_active = is_active,
          .pending_snapshot = progress.pending_snapshot(),
          .is_voter = state_.configuration.HasVoter(member.id),
          .is_learner = state_.configuration.HasLearner(member.id),
          .lost_data = HasLostData(member),
          .offered_level = member.newest_level};
}

}  // namespace blixard::raft
