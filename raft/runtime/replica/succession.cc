#include "raft/runtime/replica/succession.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/runtime/replica/successor.h"

namespace blixard::raft {
namespace {

constexpr uint16_t kBalancesFlag = 0x100;  // above the priority
constexpr uint16_t kCanLeadFlag = 0x200;
constexpr uint16_t kCurrentFlag = 0x400;

PeerNote EncodeFitness(const Fitness& fitness, const PeerNote& query) {
  return {.kind = PeerNote::Kind::kFitness,
          .peer = query.peer,
          .flags = static_cast<uint16_t>(fitness.priority | (fitness.balances ? kBalancesFlag : 0) |
                                         (fitness.can_lead ? kCanLeadFlag : 0) |
                                         (fitness.is_current ? kCurrentFlag : 0)),
          .count = fitness.leaders,
          .values = {query.values[0], fitness.spare_bytes, fitness.write_ns}};
}

Fitness DecodeFitness(const PeerNote& note) {
  return {.id = note.peer,
          .can_lead = (note.flags & kCanLeadFlag) != 0,
          .is_current = (note.flags & kCurrentFlag) != 0,
          .spare_bytes = note.values[1],
          .write_ns = note.values[2],
          .priority = note.flags & (kBalancesFlag - 1U),
          .leaders = note.count,
          .balances = (note.flags & kBalancesFlag) != 0};
}

// The reachable voter that needs the least to catch up.
absl::StatusOr<ReplicaId> FindLongestLog(const NodeStatus& status) {
  if (status.role != Role::kLeader) {
    return absl::UnavailableError(
        "cannot transfer leadership: only the leader can choose the target");
  }
  const PeerStatus* best = nullptr;
  for (const PeerStatus& peer : status.peers) {
    if (!peer.is_voter || !peer.recent_active || peer.lost_data) continue;
    if (best == nullptr || peer.match > best->match) best = &peer;
  }
  if (best != nullptr) return best->id;
  if (std::ranges::none_of(status.peers, &PeerStatus::is_voter))
    return absl::FailedPreconditionError("cannot transfer leadership: there is no other voter");
  return absl::UnavailableError("cannot transfer leadership: no other voter is reachable");
}

}  // namespace

Succession::Succession(const ReplicaConfig& config, RawNode& node, Transport& transport,
                       Options options)
    : node_(node),
      transport_(transport),
      options_(std::move(options)),
      slow_disk_ticks_(config.slow_disk_timeout / config.tick),
      cooldown_ticks_(kCooldown / config.tick) {
  if (config.tie_breaker || config.priority == 0)
    tie_breaker_.emplace(kFirstBackoffElections * config.election_ticks, cooldown_ticks_);
  answers_.reserve(node.configuration().voters.size());
  ever_answered_.reserve(answers_.capacity());
}

void Succession::Tick() {
  const uint32_t timeout = node_.config().election_ticks;
  ++now_;
  // Followers learn of a commit with the next heartbeat, which may wait for their next tick.
  if (now_ % (node_.config().heartbeat_ticks + 2) == 0)
    recent_commits_ = {recent_commits_[1], node_.commit_index()};
  if (successor_ != kNoReplica && now_ >= transfer_until_) {
    if (tie_breaker_ && leads()) tie_breaker_->OnNotTaken(now_);
    SetSuccessor(kNoReplica);
  }
  if (reason_ != TransferReason::kNone && IsPollOverdue()) Decide();
  if (now_ % timeout == 0) Review();
}

bool Succession::IsPollOverdue() const {
  const uint32_t timeout = node_.config().election_ticks;
  const bool can_wait = answers_.empty() && reason_ != TransferReason::kStopping;
  const auto is_awaited = [this](ReplicaId id) {
    return node_.IsReplicatingVoter(id) && !std::ranges::contains(answers_, id, &Fitness::id);
  };
  return now_ >= polled_at_ + (can_wait ? timeout : timeout / 3 + 1) ||
         std::ranges::none_of(node_.configuration().voters, is_awaited);
}

void Succession::OnNote(const PeerNote& note) {
  if (note.kind == PeerNote::Kind::kFitnessQuery) {
    Fitness fitness = Describe();
    fitness.is_current =
        !is_stalled_ && !is_stuck_ && node_.applied_index() >= LogIndex{note.values[1]};
    return SendPeerNote(node_, EncodeFitness(fitness, note), transport_);
  }
  if (note.kind != PeerNote::Kind::kFitness || !node_.configuration().HasVoter(note.peer)) return;
  if (!std::ranges::contains(ever_answered_, note.peer)) ever_answered_.push_back(note.peer);
  if (reason_ == TransferReason::kNone || note.values[0] != polled_at_) return;
  if (std::ranges::contains(answers_, note.peer, &Fitness::id)) return;
  answers_.push_back(DecodeFitness(note));
  if (answers_.size() == asked_) Decide();
}

void Succession::OnLeadershipChange() {
  constexpr uint64_t kReportDelayTicks = 2;  // then the successor's reports include this group
  if (successor_ != kNoReplica && slow_since_ && now_ - *slow_since_ >= slow_disk_ticks_)
    cooldown_until_ = now_ + cooldown_ticks_;
  if (tie_breaker_) tie_breaker_->OnLeadershipChange(now_, node_.role(), node_.leader());
  slow_since_.reset();
  reason_ = TransferReason::kNone;
  EndRequest(absl::UnavailableError("cannot transfer leadership: the leader has changed"));
  unchanged_reviews_ = 0;
  if (node_.leader() != kNoReplica) transfer_until_ = now_ + kReportDelayTicks;
  SetSuccessor(leads() ? kNoReplica : successor_);
}

void Succession::Transfer(ReplicaRequest request) {
  const bool was_waiting = request_.has_value();
  if (was_waiting) Decide();
  if (request.to != kNoReplica) return request.End(node_.TransferLeader(request.to));
  const absl::Status possible = FindLongestLog(node_.GetStatus()).status();
  if (was_waiting || !possible.ok()) return request.End(possible);
  request_ = std::move(request);
  Poll(TransferReason::kStopping);
  if (asked_ == 0) Decide();
}

void Succession::PrepareToStop() {
  if (!std::exchange(is_stopping_, true) && leads() && successor_ == kNoReplica)
    Poll(TransferReason::kStopping);
}

void Succession::OnCopyFailed(uint64_t needed_bytes) {
  copy_bytes_ = needed_bytes;
  if (leads() && !is_handing_over() && now_ >= cooldown_until_) Poll(TransferReason::kCannotCopy);
}

void Succession::AskWhetherCurrent(const PeerStatus& peer) {
  constexpr uint64_t kNoPoll = UINT64_MAX;
  if (peer.match >= recent_commits_[0]) Ask(peer.id, kNoPoll);
}

bool Succession::SaysCurrent(const PeerNote& note) {
  return note.kind == PeerNote::Kind::kFitness && DecodeFitness(note).is_current;
}

void Succession::End() {
  EndRequest(absl::UnavailableError("cannot transfer leadership: the replica is shutting down"));
  SetSuccessor(kNoReplica);
  SetCounted(false);
}

Fitness Succession::Describe() const {
  constexpr uint64_t kRecentReviews = 4;  // one slow write must not mark an idle replica for ever
  return {.id = node_.id(),
          .can_lead = !lacks_space_ && !is_stalled_ && !is_stopping_,
          .spare_bytes = options_.spare_bytes ? options_.spare_bytes() : UINT64_MAX,
          .write_ns = reviews_without_write_ < kRecentReviews ? write_ns_ : 0,
          .priority = tie_breaker_ ? 0 : node_.config().priority,
          .leaders = options_.counts != nullptr ? options_.counts->own() : 0,
          .balances = options_.balances && now_ >= cooldown_until_};
}

void Succession::Review() {
  const bool has_written = writes_ > 0;
  reviews_without_write_ = has_written ? 0 : reviews_without_write_ + 1;
  if (has_written) write_ns_ = std::exchange(write_sum_ns_, 0) / std::exchange(writes_, 0);
  if (write_ns_ < kSlowWriteNs) slow_since_.reset();
  reviews_without_space_ = lacks_space_ ? reviews_without_space_ + 1 : 0;
  if (!leads() || is_handing_over() || is_stopping_) return;
  // Space can be low for a moment, e.g. until a new snapshot has replaced an old one.
  if (reviews_without_space_ > 1) return Poll(TransferReason::kNoSpace);
  if (is_stuck_) return Poll(TransferReason::kStuck);
  // With priority 0, it keeps a leadership that it was given.
  if (tie_breaker_ && (node_.config().priority > 0 || node_.blocks_election()))
    return Poll(TransferReason::kTieBreaker);
  if (options_.balances && IsBalanceDue()) return Poll(TransferReason::kBalance);
  if (has_written && write_ns_ >= kSlowWriteNs) Poll(TransferReason::kSlowDisk);
}

// Polls are not bundled like heartbeats, so they become rare while nothing changes. The first
// review after a change is skipped, since an owner may be between two steps of moving the group.
bool Succession::IsBalanceDue() {
  constexpr uint64_t kEagerReviews = 8;
  constexpr uint64_t kReviewsPerIdlePoll = 32;
  uint64_t digest = node_.confirmed_change().value;
  for (const ReplicaId id : node_.configuration().voters)
    digest = digest << 1 | (node_.IsReplicatingVoter(id) ? 1 : 0);
  if (std::exchange(members_digest_, digest) != digest || IsFeedingNewMember())
    unchanged_reviews_ = 0;
  if (++unchanged_reviews_ <= kEagerReviews) return unchanged_reviews_ > 1;
  return (unchanged_reviews_ + static_cast<uint64_t>(node_.config().cluster)) %
             kReviewsPerIdlePoll ==
         0;
}

bool Succession::IsFeedingNewMember() const {
  return !node_.configuration().learners.empty() &&
         std::ranges::any_of(node_.GetStatus().peers, [this](const PeerStatus& peer) {
           return peer.is_learner && peer.recent_active && peer.match < recent_commits_[0];
         });
}

void Succession::Poll(TransferReason reason) {
  polled_at_ = now_;
  asked_ = 0;
  answers_.clear();
  for (const ReplicaId id : node_.configuration().voters) {
    if (!node_.IsReplicatingVoter(id)) continue;
    ++asked_;
    Ask(id, now_);
  }
  reason_ = asked_ > 0 ? reason : TransferReason::kNone;
}

void Succession::Ask(ReplicaId peer, uint64_t poll) {
  SendPeerNote(node_,
               {.kind = PeerNote::Kind::kFitnessQuery,
                .peer = peer,
                .values = {poll, recent_commits_[0].value}},
               transport_);
}

void Succession::Decide() {
  const TransferReason reason = std::exchange(reason_, TransferReason::kNone);
  for (Fitness& voter : answers_) {
    if (options_.counts != nullptr)
      voter.leaders = options_.counts->Estimate({voter.id, voter.leaders});
  }
  if (request_.has_value()) return EndRequest(TransferAsRequested());
  // These reasons can wait for a membership change, which a transfer would interrupt.
  if (!leads() || (reason <= TransferReason::kTieBreaker && node_.IsConfirming())) return;
  if (reason == TransferReason::kTieBreaker) {
    std::erase_if(answers_,
                  [this](const Fitness& voter) { return tie_breaker_->IsAvoided(now_, voter.id); });
  }
  if (reason == TransferReason::kCannotCopy)
    std::erase_if(answers_,
                  [this](const Fitness& voter) { return voter.spare_bytes < copy_bytes_; });
  ReplicaId successor = ChooseSuccessor(reason, Describe(), answers_);
  if (reason == TransferReason::kSlowDisk && !HasBeenSlowForLong(successor)) return;
  constexpr uint32_t kPatientReviews = 4;  // by then, a voter on a slow link has answered too
  const bool is_urgent =
      reason == TransferReason::kStopping || reviews_without_space_ > kPatientReviews;
  if (successor == kNoReplica && is_urgent) successor = FindSilentVoter();
  if (!node_.IsReplicatingVoter(successor) || !TransferTo(successor).ok()) return;
  if (reason == TransferReason::kCannotCopy) cooldown_until_ = now_ + cooldown_ticks_;
  LogTransfer(reason);
}

void Succession::LogTransfer(TransferReason reason) const {
  const char* fault = nullptr;
  if (reason == TransferReason::kSlowDisk) fault = "slow disk";
  if (reason == TransferReason::kStuck) fault = "a log write or an apply does not finish";
  if (reason == TransferReason::kCannotCopy) fault = "cannot copy the state for a peer";
  if (reason == TransferReason::kNoSpace)
    fault = Describe().spare_bytes > 0 ? "cannot write the log" : "low disk space";
  LOG_IF(WARNING, fault != nullptr)
      << "replica " << node_.id() << " of cluster " << node_.config().cluster << ": " << fault
      << ", transferring leadership to replica " << successor_;
}

absl::Status Succession::TransferAsRequested() {
  const NodeStatus status = node_.GetStatus();
  const absl::StatusOr<ReplicaId> longest = FindLongestLog(status);
  if (!longest.ok()) return longest.status();
  // A voter that lacks much of the log might not get it before the transfer times out.
  std::erase_if(answers_, [&](const Fitness& voter) {
    return !node_.IsReplicatingVoter(voter.id) ||
           std::ranges::find(status.peers, voter.id, &PeerStatus::id)->match < recent_commits_[0];
  });
  ReplicaId fittest = ChooseSuccessor(TransferReason::kStopping, Describe(), answers_);
  // A voter of any priority, such as a tie-breaker, is better than one that says it cannot lead.
  const auto fallback = std::ranges::find(answers_, *longest, &Fitness::id);
  if (fittest == kNoReplica && fallback != answers_.end() && !fallback->can_lead)
    fittest = ChooseSuccessor(TransferReason::kNoSpace, Describe(), answers_);
  return TransferTo(fittest != kNoReplica ? fittest : *longest);
}

absl::Status Succession::TransferTo(ReplicaId successor) {
  if (absl::Status begun = node_.TransferLeader(successor); !begun.ok()) return begun;
  if (tie_breaker_) tie_breaker_->OnChosen(successor);
  SetSuccessor(successor);
  transfer_until_ = now_ + node_.config().election_ticks;
  return absl::OkStatus();
}

void Succession::EndRequest(const absl::Status& status) {
  if (const auto request = std::exchange(request_, std::nullopt)) request->End(status);
}

// Older releases do not answer, but can lead.
ReplicaId Succession::FindSilentVoter() const {
  for (const ReplicaId id : node_.configuration().voters) {
    if (node_.IsReplicatingVoter(id) && !std::ranges::contains(ever_answered_, id)) return id;
  }
  return kNoReplica;
}

bool Succession::HasBeenSlowForLong(ReplicaId faster) {
  if (faster == kNoReplica) {
    slow_since_.reset();
    return false;
  }
  slow_since_ = slow_since_.value_or(now_);
  return now_ - *slow_since_ >= slow_disk_ticks_ && now_ >= cooldown_until_;
}

void Succession::SetSuccessor(ReplicaId successor) {
  if (options_.counts != nullptr && successor != successor_) {
    if (successor_ != kNoReplica) options_.counts->AddTransfers(successor_, -1);
    if (successor != kNoReplica) options_.counts->AddTransfers(successor, 1);
  }
  successor_ = successor;
  SetCounted(leads() && successor == kNoReplica);
}

void Succession::SetCounted(bool is_counted) {
  if (std::exchange(is_counted_, is_counted) != is_counted && options_.counts != nullptr)
    options_.counts->AddOwn(is_counted ? 1 : -1);
}

}  // namespace blixard::raft
