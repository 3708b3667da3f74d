#include "raft/runtime/blocking_calls.h"

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "memory_optimization/object_pool.h"
#include "raft/core/node_status.h"
#include "raft/core/types.h"
#include "raft/runtime/raft_proposal.h"
#include "raft/runtime/read_listener.h"
#include "raft/runtime/replica/deadline.h"
#include "raft/runtime/replica/replica_duty.h"
#include "raft/runtime/replica/wake_up.h"

namespace blixard::raft {
namespace {

absl::StatusOr<std::string> ResultOf(const RaftProposal& proposal, ProposalEnd end) {
  // A copy would share its message with the replica's thread: see OnRequestEnd.
  if (!proposal.reason.ok()) return absl::Status(proposal.reason.code(), proposal.reason.message());
  switch (end) {
    case ProposalEnd::kCommitted:
      return proposal.outcome;
    case ProposalEnd::kRefused:
      return absl::FailedPreconditionError("this replica is not the leader or is shutting down");
    case ProposalEnd::kUnknown:
      return absl::UnknownError(
          "leadership was lost before the proposal was applied, or the replica stopped");
  }
  LOG(FATAL) << "no such end: " << static_cast<int>(end);
}

// Shared by the waiting caller and the replica, which may respond after the caller has left.
// Whichever is done with it last returns it to its pool.
class Answer final : public ProposalListener, public ReadListener {
 public:
  // Await or Release must follow.
  static Answer& Acquire() {
    static auto& pool = *new memory::ObjectPool<Answer>(
        "raft_blocking_call",
        {.on_exhausted = memory::OnExhausted::kGrow, .exempt_from_registry_seal = true});
    memory::Pooled<Answer> guard = pool.Acquire();
    Answer& answer = *guard;
    answer.guard_ = std::move(guard);
    answer.wake_up_.Prepare();
    return answer;
  }
  void Release() { const memory::Pooled<Answer> guard = std::move(guard_); }
  void Reset() {  // for the pool
    is_one_done_ = false;
    result_.reset();
  }

  void OnProposalEnd(const RaftProposal& proposal, ProposalEnd end) override {
    Set(ResultOf(proposal, end));
  }
  void OnReadEnd(uint64_t, ReadEnd end, LogIndex) override {
    if (end == ReadEnd::kReady) return Set(std::string());
    Set(absl::UnavailableError("no leader confirmed the read; retry later"));
  }

  // A copy of `status` would share its message with the replica's thread, through a reference count
  // in Abseil's library that ThreadSanitizer cannot see.
  void OnRequestEnd(const absl::Status& status) {
    status.ok() ? Set(std::string()) : Set(absl::Status(status.code(), status.message()));
  }

  // Nothing when none came within `limit`.
  std::optional<absl::StatusOr<std::string>> Await(absl::Duration limit) {
    const bool was_woken = wake_up_.Wait(limit);
    if (!is_one_done_.exchange(true)) return std::nullopt;
    if (!was_woken) wake_up_.Wait(absl::InfiniteDuration());  // or the next call would get it
    std::optional<absl::StatusOr<std::string>> result = std::move(result_);
    Release();
    return result;
  }

 private:
  void Set(absl::StatusOr<std::string> result) {
    result_ = std::move(result);
    if (!is_one_done_.exchange(true)) return wake_up_.Signal();
    Release();
  }

  memory::Pooled<Answer> guard_;
  std::atomic<bool> is_one_done_ = false;  // the replica has responded, or the caller has left
  std::optional<absl::StatusOr<std::string>> result_;
  WakeUp wake_up_;
};

absl::Status WouldBlockAllGroups() {
  return absl::FailedPreconditionError(
      "this callback runs on a thread that all groups share, so it cannot wait for a group; use "
      "another thread");
}

// Repeats the request until `judge` turns its result into a final one. `judge` may change it.
absl::Status RepeatRequest(
    Replica& replica, ReplicaRequest& request, absl::Duration limit,
    const std::function<std::optional<absl::Status>(const absl::Status&)>& judge) {
  constexpr absl::Duration kRetryInterval = absl::Milliseconds(10);
  const ReplicaDuty::Wait wait;
  if (!wait.is_permitted()) return WouldBlockAllGroups();
  const auto deadline = DeadlineAfter(limit);
  const auto left = [&] { return absl::FromChrono(deadline - std::chrono::steady_clock::now()); };
  absl::Status last;
  do {
    Answer& answer = Answer::Acquire();
    request.done = [&answer](const absl::Status& status) { answer.OnRequestEnd(status); };
    replica.Request(request);
    const std::optional<absl::StatusOr<std::string>> end = answer.Await(left());
    if (!end.has_value()) break;
    last = end->status();
    if (std::optional<absl::Status> result = judge(last)) return *std::move(result);
    absl::SleepFor(std::min(kRetryInterval, left()));
  } while (left() > absl::ZeroDuration());
  return absl::DeadlineExceededError(absl::StrCat("the request did not complete within ",
                                                  absl::FormatDuration(limit),
                                                  last.ok() ? "" : ": ", last.message()));
}

// Whether the change promotes learners that only have to catch up.
bool AwaitsLearners(const NodeStatus& leader, const ConfigurationChange& change) {
  bool promotes = false;
  for (const MemberChange& one : change.changes) {
    if (one.type != MemberChangeType::kAddVoter || one.id == leader.id) continue;
    const auto peer = std::ranges::find(leader.peers, one.id, &PeerStatus::id);
    if (peer == leader.peers.end() || peer->lost_data) return false;
    promotes |= !leader.configuration.HasVoter(one.id);
  }
  return promotes;
}

// A deposed leader may not know yet that the members have changed since `term`.
absl::Status ConfirmLeadership(Replica& replica, Term term, absl::Duration limit) {
  if (absl::Status confirmed = AwaitReadable(replica, limit); !confirmed.ok()) return confirmed;
  const NodeStatus node = replica.Status().node;
  if (node.term == term && node.leader == node.id) return absl::OkStatus();
  return absl::FailedPreconditionError("this replica is no longer the leader; retry at the leader");
}

}  // namespace

absl::StatusOr<std::string> ProposeAndWait(Replica& replica, absl::string_view request,
                                           absl::Duration limit) {
  replica.CheckMayWait("ProposeAndWait");
  const ReplicaDuty::Wait wait;
  if (!wait.is_permitted()) return WouldBlockAllGroups();
  memory::Pooled<RaftProposal> proposal = AcquireRaftProposal();
  if (!proposal) {
    return absl::ResourceExhaustedError("too many proposals are in flight; retry later");
  }
  proposal->ReserveRequest(request.size());
  proposal->request.assign(request.data(), request.size());
  Answer& answer = Answer::Acquire();
  proposal->listener = &answer;
  if (absl::Status taken = replica.Propose(proposal); !taken.ok()) {
    answer.Release();
    return taken;
  }
  std::optional<absl::StatusOr<std::string>> outcome = answer.Await(limit);
  if (outcome.has_value()) return *std::move(outcome);
  return absl::UnknownError(absl::StrCat("the proposal was not answered within ",
                                         absl::FormatDuration(limit), "; it may still be applied"));
}

absl::Status AwaitReadable(Replica& replica, absl::Duration limit) {
  replica.CheckMayWait("AwaitReadable");
  const ReplicaDuty::Wait wait;
  if (!wait.is_permitted()) return WouldBlockAllGroups();
  Answer& answer = Answer::Acquire();
  if (absl::Status taken = replica.Read({.listener = &answer}); !taken.ok()) {
    answer.Release();
    return taken;
  }
  std::optional<absl::StatusOr<std::string>> end = answer.Await(limit);
  if (!end.has_value()) {
    return absl::DeadlineExceededError(
        absl::StrCat("this replica did not catch up within ", absl::FormatDuration(limit)));
  }
  if (end->ok()) return absl::OkStatus();
  const std::string founding = DescribeAwaitedFounders(replica.awaited_founders());
  if (founding.empty()) return end->status();
  return absl::UnavailableError("no leader confirmed the read: this replica " + founding);
}

absl::Status ChangeMembersAndWait(Replica& replica, const ConfigurationChange& change,
                                  absl::Duration limit) {
  replica.CheckMayWait("ChangeMembersAndWait");
  ReplicaRequest request = {.kind = ReplicaRequest::Kind::kChangeMembers, .change = change};
  const auto start = std::chrono::steady_clock::now();
  std::optional<Term> skipped_in;  // set if nothing was left to commit
  const auto judge = [&](const absl::Status& status) -> std::optional<absl::Status> {
    if (status.ok() || absl::IsInvalidArgument(status)) return status;
    const ReplicaStatus now = replica.Status();
    if (!now.is_stopped && (absl::IsAlreadyExists(status) || absl::IsNotFound(status))) {
      std::erase_if(request.change.changes, [&](const MemberChange& one) {
        return !CheckChangesSomething(now.node.configuration, {.changes = {one}}).ok();
      });
      if (request.change.changes.empty()) {
        skipped_in = now.node.term;
        return absl::OkStatus();
      }
    }
    if (now.is_stopped || (absl::IsFailedPrecondition(status) && !AwaitsLearners(now.node, change)))
      return status;
    return std::nullopt;
  };
  absl::Status status = RepeatRequest(replica, request, limit, judge);
  if (!skipped_in) return status;
  const absl::Duration spent = absl::FromChrono(std::chrono::steady_clock::now() - start);
  return ConfirmLeadership(replica, *skipped_in, std::max(limit - spent, absl::ZeroDuration()));
}

absl::Status TakeLeadershipAndWait(Replica& replica, absl::Duration limit) {
  replica.CheckMayWait("TakeLeadershipAndWait");
  const NodeStatus node = replica.Status().node;
  if (node.lost_data)
    return absl::InvalidArgumentError("this replica has lost data and cannot lead");
  ReplicaRequest request = {.kind = ReplicaRequest::Kind::kTransfer, .to = node.id};
  const auto judge = [&](const absl::Status& status) -> std::optional<absl::Status> {
    if (replica.leader() == node.id) return absl::OkStatus();
    if (status.ok()) return std::nullopt;
    // A learner may only have yet to apply its promotion.
    const ReplicaStatus now = replica.Status();
    if (now.is_stopped || !now.node.configuration.HasMember(node.id)) return status;
    return std::nullopt;
  };
  return RepeatRequest(replica, request, limit, judge);
}

}  // namespace blixard::raft
