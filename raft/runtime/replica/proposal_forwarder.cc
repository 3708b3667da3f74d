#include "raft/runtime/replica/proposal_forwarder.h"

#include <algorithm>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/buffer_pool.h"
#include "memory_optimization/split_mix.h"

namespace blixard::raft {
namespace {

constexpr char kLeaderChanged[] = "the leader has changed, or is shutting down; retry later";

void EndWith(RaftProposal& proposal, ProposalEnd end, absl::Status reason) {
  proposal.reason = std::move(reason);
  EndProposal(proposal, end);
}

absl::StatusOr<memory::Buffer> CopyToPayload(absl::string_view bytes) {
  return bytes.empty() ? memory::Buffer() : memory::BufferPool::Default().AcquireCopy(bytes);
}

}  // namespace

ProposalForwarder::ProposalForwarder(const ReplicaConfig& config, const RawNode& node,
                                     Transport& transport, Propose propose)
    : config_(config),
      node_(node),
      transport_(transport),
      propose_(std::move(propose)),
      next_token_(memory::SplitMix(node.config().OwnSeed() ^ node.config().incarnation).Next()) {}

void ProposalForwarder::Send(const PeerNote& note) {
  transport_.Send(MakePeerNote(node_.config(), identity_, note));
  needs_flush_ = true;
  if (has_ended_) Flush();
}

void ProposalForwarder::Flush() {
  if (needs_flush_.load(std::memory_order_relaxed) && needs_flush_.exchange(false))
    transport_.Flush();
}

void ProposalForwarder::OnNote(const PeerNote& note) {
  identity_ = node_.origin();
  if (note.kind == PeerNote::Kind::kSequenceQuery) OnQuery(note);
  if (note.kind == PeerNote::Kind::kSequence) OnSequence(note);
  if (note.kind == PeerNote::Kind::kProposal) OnProposal(note);
  if (note.kind == PeerNote::Kind::kProposalEnd) OnEnd(note);
}

void ProposalForwarder::Tick() {
  ++now_;
  EndOverdue();
  if (now_ % config_.election_ticks == 0 && !sent_.empty() && sent_.back().sequence != 0) Ask();
}

void ProposalForwarder::EndOverdue() {
  std::erase_if(sent_, [this](const Open& sent) {
    if (now_ < sent.deadline) return false;
    sent_bytes_ -= sent.proposal->request.size();
    EndWith(*sent.proposal, ProposalEnd::kUnknown,
            absl::UnknownError("the leader has not answered; the proposal may still be applied"));
    return true;
  });
  while (!waiting_.empty() && now_ >= waiting_.front().deadline) {
    EndWith(*waiting_.pop_front().proposal, ProposalEnd::kRefused,
            absl::ResourceExhaustedError("the leader is busy with earlier proposals; retry later"));
  }
}

void ProposalForwarder::Run(std::vector<memory::Pooled<RaftProposal>>& proposals) {
  if (!config_.forwards_proposals) return;
  FollowLeader();
  if (node_.role() == Role::kLeader) return;
  for (memory::Pooled<RaftProposal>& proposal : proposals) {
    if (proposal->origin.replica != kNoReplica) {
      // A peer has sent it, while this replica still led.
      EndProposal(*proposal, ProposalEnd::kRefused);
    } else if (waiting_.size() >= config_.max_queued_proposals) {
      EndWith(*proposal, ProposalEnd::kRefused,
              absl::ResourceExhaustedError("the proposal queue is full; retry later"));
    } else {
      waiting_.push_back({.proposal = std::move(proposal), .deadline = NewDeadline()});
    }
  }
  proposals.clear();
  if (waiting_.empty()) return;
  identity_ = node_.origin();
  if (link_.leader == kNoReplica) return RefuseWaiting(kLeaderChanged);
  if (link_.accepts == true) return SendWaiting();
  if (!link_.accepts.has_value()) Ask();
  if (link_.accepts == false || now_ >= *link_.first_asked_at + config_.election_ticks)
    RefuseWaiting("this replica is not the leader, and the leader takes no forwarded proposals");
}

void ProposalForwarder::FollowLeader() {
  if (link_.term == node_.term() && link_.leader == node_.leader()) return;
  link_ = {.term = node_.term(), .leader = node_.leader()};
  for (Open& sent : sent_) {
    // A leader that has handed over may still answer.
    sent.deadline = std::min(sent.deadline, now_ + config_.election_ticks);
    sent.sequence = 0;
  }
  RefuseWaiting(kLeaderChanged);
}

void ProposalForwarder::Ask() {
  link_.first_asked_at = link_.first_asked_at.value_or(now_);
  if (std::exchange(link_.last_asked_at, now_) == now_) return;
  Send(
      {.kind = PeerNote::Kind::kSequenceQuery, .peer = link_.leader, .values = {link_.term.value}});
}

void ProposalForwarder::OnSequence(const PeerNote& note) {
  if (note.values[0] != link_.term.value) return;
  link_.accepts = note.flags != 0;
  const uint64_t newest = note.values[1];
  const uint64_t oldest_held = note.values[2];
  sequence_ = std::max(sequence_, newest);
  if (oldest_held == 0) return;
  for (Open& sent : sent_) {
    if (sent.sequence >= oldest_held && sent.sequence <= newest) sent.deadline = NewDeadline();
  }
}

// A group with nothing in flight goes first, so that busy groups cannot keep it off the link.
bool ProposalForwarder::MaySend(const RaftProposal& proposal) const {
  if (sent_.size() >= kMaxSent || sent_bytes_ + proposal.request.size() > kMaxSentBytes)
    return false;
  const ForwardBacklog backlog = transport_.forward_backlog(link_.leader);
  return backlog == ForwardBacklog::kShort || (backlog == ForwardBacklog::kLong && sent_.empty());
}

void ProposalForwarder::SendWaiting() {
  while (!waiting_.empty() && MaySend(*waiting_.front().proposal)) {
    memory::Pooled<RaftProposal> next = waiting_.pop_front().proposal;
    RaftProposal& proposal = *next;
    absl::StatusOr<memory::Buffer> request = CopyToPayload(proposal.request);
    if (!request.ok()) {
      EndWith(proposal, ProposalEnd::kRefused, request.status());
      continue;
    }
    proposal.origin.token = next_token_++;
    sent_bytes_ += proposal.request.size();
    sent_.push_back(
        {.proposal = std::move(next), .deadline = NewDeadline(), .sequence = ++sequence_});
    Send({.kind = PeerNote::Kind::kProposal,
          .peer = link_.leader,
          .values = {link_.term.value, sequence_, proposal.origin.token},
          .payload = *std::move(request)});
  }
}

void ProposalForwarder::RefuseWaiting(const char* reason) {
  while (!waiting_.empty()) {
    EndWith(*waiting_.pop_front().proposal, ProposalEnd::kRefused,
            absl::FailedPreconditionError(reason));
  }
}

void ProposalForwarder::OnEnd(const PeerNote& note) {
  const auto found = std::ranges::find(
      sent_, note.values[0], [](const Open& sent) { return sent.proposal->origin.token; });
  if (found == sent_.end() || note.flags > static_cast<uint16_t>(ProposalEnd::kUnknown)) return;
  const memory::Pooled<RaftProposal> proposal = std::move(found->proposal);
  sent_.erase(found);
  sent_bytes_ -= proposal->request.size();
  const auto end = static_cast<ProposalEnd>(note.flags);
  const absl::string_view text = note.payload.view();
  if (end == ProposalEnd::kCommitted) proposal->outcome.assign(text.data(), text.size());
  EndWith(*proposal, end, absl::Status(static_cast<absl::StatusCode>(note.count), text));
}

void ProposalForwarder::EndAll() {
  RefuseWaiting("this replica is shutting down");
  for (const Open& sent : std::exchange(sent_, {})) {
    EndWith(*sent.proposal, ProposalEnd::kUnknown,
            absl::UnknownError("this replica has stopped; the proposal may still be applied"));
  }
  has_ended_ = true;
  Flush();
}

void ProposalForwarder::OnQuery(const PeerNote& note) {
  if (node_.role() != Role::kLeader || note.values[0] != node_.term().value ||
      !node_.configuration().HasMember(note.peer))
    return;
  Sequences peer;
  if (config_.forwards_proposals) {
    const std::lock_guard lock(peers_mutex_);
    if (std::exchange(led_term_, node_.term()) != node_.term()) peers_.clear();
    peer = peers_[note.peer];
  }
  const uint64_t oldest_held = peer.ended < peer.taken ? peer.ended + 1 : 0;
  Send({.kind = PeerNote::Kind::kSequence,
        .peer = note.peer,
        .flags = config_.forwards_proposals,
        .values = {node_.term().value, peer.received, oldest_held}});
}

// A note that is not taken may be a copy of one that was, so it must not be refused.
void ProposalForwarder::OnProposal(const PeerNote& note) {
  const auto peer = peers_.find(note.peer);
  if (note.values[0] != led_term_.value || peer == peers_.end()) return;
  // A late note of the peer's earlier process may have raised the number, so tell it again.
  if (note.values[1] <= peer->second.received) return OnQuery(note);
  peer->second.received = note.values[1];
  const RaftProposal::Origin origin = {
      .replica = note.peer, .token = note.values[2], .sequence = note.values[1]};
  const absl::Status taken = Take(note, origin);
  if (taken.ok()) {
    peer->second.taken = origin.sequence;
    return;
  }
  Answer(origin, ProposalEnd::kRefused, taken.code(),
         absl::StrCat("replica ", static_cast<uint64_t>(node_.id()),
                      " has refused the forwarded proposal: ", taken.message()));
}

absl::Status ProposalForwarder::Take(const PeerNote& note, const RaftProposal::Origin& origin) {
  if (node_.role() != Role::kLeader) return absl::FailedPreconditionError(kLeaderChanged);
  if (!node_.configuration().HasMember(note.peer))
    return absl::FailedPreconditionError("its sender is not a member of the group");
  memory::Pooled<RaftProposal> proposal = AcquireRaftProposal();
  if (!proposal)
    return absl::ResourceExhaustedError("too many proposals are in flight; retry later");
  proposal->ReserveRequest(note.payload.size());
  proposal->request.assign(note.payload.view().data(), note.payload.size());
  proposal->origin = origin;
  proposal->listener = this;
  return propose_(proposal);
}

// The proposals that a leader has taken end in order.
void ProposalForwarder::OnProposalEnd(const RaftProposal& proposal, ProposalEnd end) {
  using enum absl::StatusCode;
  {
    const std::lock_guard lock(peers_mutex_);
    const auto peer = peers_.find(proposal.origin.replica);
    if (peer != peers_.end()) peer->second.ended = proposal.origin.sequence;
  }
  if (end == ProposalEnd::kRefused)
    return Answer(proposal.origin, end, kFailedPrecondition, kLeaderChanged);
  if (end == ProposalEnd::kUnknown) return Answer(proposal.origin, end, kOk, {});
  if (proposal.outcome.size() <= kMaxOutcomeBytes)
    return Answer(proposal.origin, end, kOk, proposal.outcome);
  Answer(proposal.origin, ProposalEnd::kUnknown, kUnknown,
         absl::StrCat("the proposal was applied, but its outcome has ", proposal.outcome.size(),
                      " bytes, and at most ", kMaxOutcomeBytes, " are forwarded"));
}

// Without a buffer, the answer counts as lost.
void ProposalForwarder::Answer(const RaftProposal::Origin& origin, ProposalEnd end,
                               absl::StatusCode code, absl::string_view text) {
  absl::StatusOr<memory::Buffer> payload = CopyToPayload(text);
  if (!payload.ok()) return;
  Send({.kind = PeerNote::Kind::kProposalEnd,
        .peer = origin.replica,
        .flags = static_cast<uint16_t>(end),
        .count = static_cast<uint32_t>(code),
        .values = {origin.token},
        .payload = *std::move(payload)});
}

}  // namespace blixard::raft
