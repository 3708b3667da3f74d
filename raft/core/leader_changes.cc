// Changes of membership, which take effect when they are applied (thesis, section 4), and of level.
#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "memory_optimization/split_mix.h"
#include "raft/core/checksum.h"
#include "raft/core/configuration_codec.h"
#include "raft/core/leader.h"

namespace blixard::raft {
namespace {

absl::Status LostDataError(ReplicaId id) {
  return absl::FailedPreconditionError(
      absl::StrCat("cannot promote replica ", static_cast<uint64_t>(id),
                   ": it lost acknowledged log entries; remove it and add it with an empty "
                   "directory under a new ID"));
}

// By what makes this life of this replica unlike all others.
GroupIdentity DrawIdentity(const RawNodeConfig& config) {
  memory::SplitMix random(config.incarnation ^ config.OwnSeed());
  return GroupIdentity{std::max(uint64_t{1}, random.Next())};
}

}  // namespace

absl::Status Leader::CheckMayChange() const {
  if (transferee_ != kNoReplica) return Transferring();
  if (!HasCommittedInTerm()) {
    return absl::UnavailableError(absl::StrCat("the leader has not committed an entry in term ",
                                               state_.term.value, " yet; retry later"));
  }
  if (pending_change_ > state_.applied) {
    return absl::UnavailableError(absl::StrCat("the change at index ", pending_change_.value,
                                               " is not applied yet (applied is ",
                                               state_.applied.value, "); retry later"));
  }
  if (state_.confirmed_change < state_.configuration_index) {
    return absl::UnavailableError(
        absl::StrCat("the change at index ", state_.configuration_index.value,
                     " is not confirmed by the new voters yet; retry later"));
  }
  return absl::OkStatus();
}

// A voter that has lost its data counts in no quorum, so "already a voter" would hide that.
absl::Status Leader::CheckVotersHaveData(const ConfigurationChange& change) const {
  for (const MemberChange& one : change.changes) {
    if (one.type != MemberChangeType::kAddVoter || !state_.configuration.HasVoter(one.id)) continue;
    if (const Member* const member = FindMember(one.id); member != nullptr && HasLostData(*member))
      return LostDataError(one.id);
  }
  return absl::OkStatus();
}

absl::Status Leader::CheckNewVoters(const ConfigurationChange& change) const {
  for (const MemberChange& one : change.changes) {
    if (one.type != MemberChangeType::kAddVoter || state_.configuration.HasVoter(one.id)) continue;
    if (absl::Status follows = CheckNewVoter(one.id); !follows.ok()) return follows;
  }
  return absl::OkStatus();
}

absl::Status Leader::CheckNewVoter(ReplicaId id) const {
  const std::string name = absl::StrCat("replica ", static_cast<uint64_t>(id));
  const Member* const member = FindMember(id);
  const uint64_t max_lag = state_.config.max_new_voter_lag;
  if (member == nullptr) {
    if (max_lag == kAnyLag) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat("cannot promote ", name, ": it is not a member; add it as a learner first"));
  }
  const Progress& progress = member->progress;
  if (progress.lost_data()) return LostDataError(id);
  if (max_lag == kAnyLag) return absl::OkStatus();
  const LogIndex last = state_.log.last_index();
  const uint64_t lag = last - progress.match();
  if (progress.state() == ProgressState::kReplicate && lag <= max_lag) {
    // Behind the next start it would be a voter that is missing.
    const absl::Status known = CheckKnown(member->newest_level, state_.configuration.feature_level);
    if (!known.ok()) return absl::Status(known.code(), absl::StrCat(name, ": ", known.message()));
    if (progress.IsActive(state_.ticks)) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat(
        "cannot promote ", name, ": it has not responded in the last ",
        state_.config.election_ticks, " ticks; check that it is running and reachable, and retry"));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "cannot promote ", name, ": it is ", lag, " entries behind (index ", progress.match().value,
      " of ", last.value, ", state ", ProgressStateName(progress.state()),
      ") and must be replicating with a lag of at most ", max_lag,
      "; check that it is reachable and wait until it has caught up"));
}

absl::StatusOr<EntryId> Leader::ProposeChange(const ConfigurationChange& change) {
  if (absl::Status may = CheckMayChange(); !may.ok()) return may;
  const absl::StatusOr<Configuration> after = Apply(state_.configuration, change);
  if (!after.ok()) return after.status();
  if (absl::Status intact = CheckVotersHaveData(change); !intact.ok()) return intact;
  if (absl::Status effect = CheckChangesSomething(state_.configuration, change); !effect.ok()) {
    return effect;
  }
  if (absl::Status ready = CheckNewVoters(change); !ready.ok()) return ready;
  absl::StatusOr<memory::Buffer> payload =
      memory::BufferPool::Default().Acquire(EncodedBytes(change));
  if (!payload.ok()) return payload.status();
  return AppendChange(change, *std::move(payload));
}

EntryId Leader::AppendChange(const ConfigurationChange& change, memory::Buffer payload) {
  const EntryId id{.term = state_.term, .index = state_.log.last_index() + 1};
  payload.Resize(EncodedBytes(change));
  Encode(change, payload.mutable_data());
  const uint32_t crc = PayloadCrc32c(payload.view());
  Append({.term = id.term,
          .index = id.index,
          .type = EntryType::kConfiguration,
          .payload_crc32c = crc,
          .payload = std::move(payload)});
  pending_change_ = id.index;
  return id;
}

bool Leader::IsConfirming() const {
  return state_.confirmed_change < std::max(state_.configuration_index, raise_);
}

// A change is in force where it is applied, but who holds it and starts again after a power cut may
// not know that it is committed, and would ask the voters before it: also those that it removed,
// and as many as it took before it. So the leader follows it with an empty entry, which tells
// whoever holds it (LastCommittedChange): it is appended when the change is applied here, and once
// it is committed a majority of the new voters holds it. Of every majority of them, whoever has
// most of the log then knows of the change, and needs nobody else to be elected. A next change, as
// that which leaves a joint configuration, tells as much.
void Leader::ConfirmChange() {
  if (state_.confirmed_change == state_.configuration_index) return;
  if (confirmation_ == LogIndex{0}) {
    if (pending_change_ > state_.applied || transferee_ != kNoReplica) return;
    if (state_.configuration.IsJoint() && state_.configuration.auto_leave) return;
    confirmation_ = state_.log.last_index() + 1;
    return AppendEmpty();
  }
  if (confirmation_ > state_.applied) return;
  state_.confirmed_change = state_.configuration_index;
  if (!state_.IsVoter()) HandOver();
}

// Spares the group an election timeout without a leader (openraft #2091).
void Leader::HandOver() {
  const Member* best = nullptr;
  for (const Member& member : members_) {
    if (&member == self_) continue;
    if (!state_.configuration.HasVoter(member.id) || HasLostData(member)) continue;
    if (best == nullptr || member.progress.match() > best->progress.match()) best = &member;
  }
  if (best != nullptr) SendTimeoutNow(*best);
  must_step_down_ = true;
}

// A joint configuration that is to end by itself: the leader of the moment proposes it, be it the
// one that began it or a later one (etcd #12136), once the joint entry is committed and applied.
void Leader::LeaveJointIfDue() {
  if (!state_.configuration.IsJoint() || !state_.configuration.auto_leave) return;
  if (!HasCommittedInTerm() || pending_change_ > state_.applied) return;
  if (transferee_ != kNoReplica) return;
  const ConfigurationChange leave;
  absl::StatusOr<memory::Buffer> payload =
      memory::BufferPool::Default().Acquire(EncodedBytes(leave));
  if (payload.ok()) AppendChange(leave, *std::move(payload));  // else at the next tick
}

void Leader::FoundGroupIfNew() {
  if (state_.config.uses_founding_mark && state_.log.last_index() == LogIndex{0})
    state_.StoreFoundingMark(DrawIdentity(state_.config));
}

// None as long as a member is away, has stored nothing yet, or has not said what it knows.
FeatureLevel Leader::LevelOfAll() const {
  // The followers can commit entries that are not yet on the leader's disk.
  if (state_.log.stable_index() == LogIndex{0}) return {};
  FeatureLevel level = state_.WantedLevel();
  for (const Member& member : members_) {
    if (&member == self_) continue;
    const Progress& progress = member.progress;
    if (!progress.IsActive(state_.ticks) || progress.acknowledged() == LogIndex{0}) return {};
    level = CommonLevel(level, member.newest_level);
  }
  return level;
}

// Behind this entry the formats of the new level may be used: whoever reads them has applied it, or
// a snapshot of after it.
void Leader::RaiseLevelIfDue() {
  const FeatureLevel level = LevelOfAll();
  const FeatureLevel& now = state_.configuration.feature_level;
  if (level.raft == 0 || now.Covers(level) || state_.configuration.IsJoint()) return;
  if (!CheckMayChange().ok()) return;  // later
  const GroupIdentity mark = state_.founding_mark;
  const ConfigurationChange raise{
      .raise_to = HigherLevel(now, level),
      .identity = mark != kNoIdentity ? mark : DrawIdentity(state_.config)};
  absl::StatusOr<memory::Buffer> payload =
      memory::BufferPool::Default().Acquire(EncodedBytes(raise));
  if (payload.ok()) raise_ = AppendChange(raise, *std::move(payload)).index;  // else next tick
}

}  // namespace blixard::raft
