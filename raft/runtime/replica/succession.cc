#include "raft/runtime/replica/succession.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "raft/runtime/replica/successor.h"

namespace blixard::raft {
namespace {

constexpr uint16_t kBalancesFlag = 0x100;  // above the priority

PeerNote EncodeFitness(const Fitness& fitness, const PeerNote& query) {
  return {.kind = PeerNote::Kind::kFitness,
          .peer = query.peer,
          .flags = static_cast<uint16_t>(fitness.priority | (fitness.balances ? kBalancesFlag : 0)),
          .count = fitness.leaders,
          .values = {query.values[0], fitness.spare_bytes, fitness.write_ns}};
}

Fitness DecodeFitness(const PeerNote& note) {
  return {.id = note.peer,
          .spare_bytes = note.values[1],
          .write_ns = note.values[2],
          .priority = note.flags & (kBalancesFlag - 1U),
          .leaders = note.count,
          .balances = (note.flags & kBalancesFlag) != 0};
}

}  // namespace

Succession::Succession(const ReplicaConfig& config, RawNode& node, Transport& transport,
                       Options options)
    : node_(node),
      transport_(transport),
      options_(std::move(options)),
      slow_disk_ticks_(config.slow_disk_timeout / config.tick),
      cooldown_ticks_(kSlowDiskCooldown / config.tick) {
  answers_.reserve(node.configuration().voters.size());
}

void Succession::Tick() {
  const uint32_t timeout = node_.config().election_ticks;
  ++now_;
  if (successor_ != kNoReplica && now_ >= transfer_until_) SetSuccessor(kNoReplica);
  if (reason_ != TransferReason::kNone && now_ > polled_at_ + timeout / 3) Decide();
  if (now_ % timeout == 0) Review();
}

void Succession::OnNote(const PeerNote& note) {
  if (note.kind == PeerNote::Kind::kFitnessQuery)
    return SendPeerNote(node_, EncodeFitness(Describe(), note), transport_);
  if (note.kind != PeerNote::Kind::kFitness || reason_ == TransferReason::kNone ||
      note.values[0] != polled_at_)
    return;
  if (std::ranges::count(answers_, note.peer, &Fitness::id) > 0) return;
  answers_.push_back(DecodeFitness(note));
  if (answers_.size() == asked_) Decide();
}

void Succession::OnLeadershipChange() {
  constexpr uint64_t kReportDelayTicks = 2;  // then the successor's reports include this group
  if (successor_ != kNoReplica && slow_since_ && now_ - *slow_since_ >= slow_disk_ticks_)
    cooldown_until_ = now_ + cooldown_ticks_;
  slow_since_.reset();
  reason_ = TransferReason::kNone;
  unchanged_reviews_ = 0;
  if (node_.leader() != kNoReplica) transfer_until_ = now_ + kReportDelayTicks;
  SetSuccessor(leads() ? kNoReplica : successor_);
}

void Succession::PrepareToStop() {
  if (!std::exchange(is_stopping_, true) && leads() && successor_ == kNoReplica)
    Poll(TransferReason::kStopping);
}

void Succession::End() {
  SetSuccessor(kNoReplica);
  SetCounted(false);
}

Fitness Succession::Describe() const {
  uint64_t spare_bytes = 0;
  if (!lacks_space_ && !is_stalled_ && !is_stopping_)
    spare_bytes = options_.spare_bytes ? options_.spare_bytes() : UINT64_MAX;
  return {.id = node_.id(),
          .spare_bytes = spare_bytes,
          .write_ns = write_ns_,
          .priority = node_.config().priority,
          .leaders = options_.counts != nullptr ? options_.counts->own() : 0,
          .balances = options_.balances && now_ >= cooldown_until_};
}

void Succession::Review() {
  const bool has_written = writes_ > 0;
  if (has_written) write_ns_ = std::exchange(write_sum_ns_, 0) / std::exchange(writes_, 0);
  if (write_ns_ < kSlowWriteNs) slow_since_.reset();
  reviews_without_space_ = lacks_space_ ? reviews_without_space_ + 1 : 0;
  if (!leads() || is_handing_over() || is_stopping_) return;
  // Space can be low for a moment, e.g. until a new snapshot has replaced an old one.
  if (reviews_without_space_ > 1) return Poll(TransferReason::kNoSpace);
  if (options_.balances && IsBalanceDue()) return Poll(TransferReason::kBalance);
  if (has_written && write_ns_ >= kSlowWriteNs) Poll(TransferReason::kSlowDisk);
}

// Polls are not bundled like heartbeats, so they become rare while nothing changes.
bool Succession::IsBalanceDue() {
  constexpr uint64_t kEagerReviews = 4;
  constexpr uint64_t kReviewsPerIdlePoll = 32;
  uint64_t voters = 0;
  for (const ReplicaId id : node_.configuration().voters)
    voters = voters << 1 | (node_.IsReplicatingVoter(id) ? 1 : 0);
  if (std::exchange(replicating_voters_, voters) != voters) unchanged_reviews_ = 0;
  return ++unchanged_reviews_ <= kEagerReviews ||
         (unchanged_reviews_ + static_cast<uint64_t>(node_.config().cluster)) %
                 kReviewsPerIdlePoll ==
             0;
}

void Succession::Poll(TransferReason reason) {
  polled_at_ = now_;
  asked_ = 0;
  answers_.clear();
  for (const ReplicaId id : node_.configuration().voters) {
    if (!node_.IsReplicatingVoter(id)) continue;
    ++asked_;
    SendPeerNote(node_, {.kind = PeerNote::Kind::kFitnessQuery, .peer = id, .values = {now_}},
                 transport_);
  }
  reason_ = asked_ > 0 ? reason : TransferReason::kNone;
}

void Succession::Decide() {
  const TransferReason reason = std::exchange(reason_, TransferReason::kNone);
  // Balance can wait for a membership change, which a transfer would interrupt.
  if (!leads() || (reason == TransferReason::kBalance && node_.IsConfirming())) return;
  for (Fitness& voter : answers_) {
    if (options_.counts != nullptr)
      voter.leaders = options_.counts->Estimate({voter.id, voter.leaders});
  }
  ReplicaId successor = ChooseSuccessor(reason, Describe(), answers_);
  if (reason == TransferReason::kSlowDisk && !HasBeenSlowForLong(successor)) return;
  if (successor == kNoReplica && reason >= TransferReason::kNoSpace) successor = FindSilentVoter();
  if (!node_.IsReplicatingVoter(successor) || !node_.TransferLeader(successor).ok()) return;
  SetSuccessor(successor);
  transfer_until_ = now_ + node_.config().election_ticks;
  LOG_IF(WARNING, reason == TransferReason::kNoSpace || reason == TransferReason::kSlowDisk)
      << "replica " << node_.id() << " of cluster " << node_.config().cluster << ": "
      << (reason == TransferReason::kNoSpace ? "low disk space" : "slow disk")
      << ", transferring leadership to replica " << successor;
}

// Older releases do not answer, but can lead.
ReplicaId Succession::FindSilentVoter() const {
  for (const ReplicaId id : node_.configuration().voters) {
    if (node_.IsReplicatingVoter(id) && std::ranges::count(answers_, id, &Fitness::id) == 0)
      return id;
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
