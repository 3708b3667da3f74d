#include "scheduler/replicated/leader/failure_detector.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::scheduler {
namespace {

// The VMs of a rebooted host are down until it joins, so that wait must not grow with the lease. An
// agent with a boot ID sends four heartbeats in this time, however long the lease is.
constexpr FailureDetector::Duration kMaxRebootLease = std::chrono::minutes(2);
// A stalled replica can deliver heartbeats long after their agent has given up on the response, or
// their host has rebooted. It takes this many to show that an agent is running and answered.
constexpr uint64_t kConclusiveHeartbeats = 3;

}  // namespace

void FailureDetector::GrantLeases(Duration length, Time now) {
  granted_ = {.real = std::max(granted_.real, now),
              .listening = std::max(granted_.listening, StartAt(now).listening)};
  length_ = length;
}

void FailureDetector::InheritLease(const Agent& agent, Duration length, Time now) {
  Lease& lease = LeaseOf(agent, now);
  if (lease.heartbeats < kConclusiveHeartbeats && length > lease.grant.length)
    lease.grant = {.length = length, .at = StartAt(now)};
}

bool FailureDetector::MayUseLongerLease(const Agent& agent, Time now) const {
  const Lease* const lease = FindLease(agent);
  return lease != nullptr && lease->grant.length > length_ && now < StartOf(*lease).real;
}

void FailureDetector::ForgetNodes() {
  leases_.clear();
  unreported_answers_.clear();
}

void FailureDetector::OnHeartbeat(const Agent& agent, Duration length, raft::ReplicaId relay,
                                  int64_t certificate_expiry, Time now) {
  Lease& lease = LeaseOf(agent, now);
  lease.start = StartAt(now);
  lease.heard_at = now;
  lease.relay = relay;
  lease.certificate_expiry = certificate_expiry;
  lease.refusal.reset();
  Grant& grant = lease.grant;
  grant.at = lease.start;
  if (std::exchange(grant.latest, length) != length) grant.heartbeats = lease.heartbeats;
  if (now - lease.counted_at >= std::min(length_, kMaxRebootLease) / 8) {
    lease.counted_at = now;
    ++lease.heartbeats;
  }
  if (length > grant.length || lease.heartbeats - grant.heartbeats >= kConclusiveHeartbeats)
    grant.length = length;
}

void FailureDetector::OnRefusal(const Agent& agent, absl::string_view reason, Time now) {
  Lease& lease = LeaseOf(agent, now);
  lease.start.listening = StartAt(now).listening;
  // It is listed for as long as it keeps a fence from being due.
  if (!lease.refusal || now - lease.refusal->last > 2 * length_)
    lease.refusal = {.reason = std::string(reason), .since = now};
  lease.refusal->last = now;
}

void FailureDetector::OnAnonymousRefusal(absl::string_view reason, Time now) {
  Renew(anonymous_refusal_, reason, now);
  Pause(reason, now);
}

void FailureDetector::OnReport(raft::ReplicaId replica, Time now) {
  ExtendLeasesOfLostRelays(now);
  reports_[replica] = now;
  unreported_answers_.erase(replica);
}

void FailureDetector::OnAnswers(absl::Span<const raft::ReplicaId> members) {
  std::map<raft::ReplicaId, int> answers;
  for (const raft::ReplicaId member : members) answers[member] = unreported_answers_[member] + 1;
  unreported_answers_ = std::move(answers);
}

FailureDetector::Boot FailureDetector::OnOtherBoot(const Agent& agent, uint64_t boot_id, Time now) {
  Lease& lease = LeaseOf(agent, now);
  auto& boots = lease.other_boots;
  const uint64_t before = boots.try_emplace(boot_id, lease.heartbeats).first->second;
  if (boots.size() > size_t{kMaxClonesPerNode}) boots.erase(boots.begin());
  if (lease.heartbeats - before >= kConclusiveHeartbeats) return Boot::kClone;
  const Duration wait = std::min(length_, kMaxRebootLease) / (Holds(doubt_, now) ? 1 : 2);
  const Time start = StartOf(lease, /*max_delay=*/kMaxRebootLease / 4).real;
  return now - std::max(start, granted_.real) > wait ? Boot::kReboot : Boot::kUndecided;
}

void FailureDetector::Tick(Time now) {
  ExtendLeasesOfLostRelays(now);
  for (const auto& [member, answers] : unreported_answers_) {
    if (answers < 2) continue;
    Pause(absl::StrCat("replica ", static_cast<uint64_t>(member),
                       " answers, but does not report on its agents"),
          now);
  }
}

// A granted lease keeps a node from being marked, but only a heartbeat removes a mark. A refusal
// turns a silent node into an unheard one, since its VMs must not restart while it is alive.
FailureDetector::Verdict FailureDetector::Evaluate(NodeId node, const stored::NodeRecord& record,
                                                   Time now) {
  const Agent agent = {node, record.incarnation()};
  const Lease& lease = LeaseOf(agent, now);
  Verdict verdict = {.certificate_expiry =
                         lease.heard_at ? lease.certificate_expiry : record.certificate_expiry()};
  const bool is_heard = lease.heard_at && now - *lease.heard_at <= length_;
  const bool is_granted = now - std::max(StartOf(lease).real, granted_.real) <= length_;
  if (is_heard || (is_granted && !IsOverdue(record))) return verdict;
  const bool is_alive = lease.refusal && now - lease.refusal->last <= length_;
  verdict.is_silent = (record.silent() && !is_alive) || IsSilentFor(agent, length_, now);
  verdict.is_unheard = !verdict.is_silent;
  if (lease.refusal && now - lease.refusal->last <= 2 * length_) verdict.refusal = &*lease.refusal;
  return verdict;
}

bool FailureDetector::IsSilentFor(const Agent& agent, Duration time, Time now) const {
  const Lease* const lease = FindLease(agent);
  if (lease == nullptr || Holds(doubt_, now)) return false;
  const Time start = std::max(StartOf(*lease).listening, granted_.listening);
  return StartAt(now).listening - start > time;
}

absl::StatusOr<std::optional<FailureDetector::Time>> FailureDetector::FindLastHeartbeat(
    const Agent& agent, Time now) const {
  const Lease* const lease = FindLease(agent);
  const std::optional<Time> heard_at = lease != nullptr ? lease->heard_at : std::nullopt;
  if (heard_at && now - *heard_at < length_ / 4) return heard_at;
  if (MayUseLongerLease(agent, now))
    return absl::AbortedError("its agent may not have learned yet that the lease is shorter");
  if (lease != nullptr && Holds(lease->refusal, now))
    return absl::AbortedError("its agent is running, but " + lease->refusal->reason);
  if (Holds(anonymous_refusal_, now))
    return absl::AbortedError(anonymous_refusal_->reason + ", so heartbeats may not be arriving");
  return heard_at;
}

// An agent sends four heartbeats per lease.
bool FailureDetector::IsHeartbeatOverdue(const Agent& agent, Time now) const {
  constexpr Duration kMinPause = std::chrono::seconds(15);
  const Lease* const lease = FindLease(agent);
  const Duration pause = std::min(length_, std::max(kMinPause, length_ / 3));
  return lease != nullptr && now - std::max(StartOf(*lease).real, granted_.real) >= pause;
}

FailureDetector::Start FailureDetector::StartAt(Time now) const {
  return {.real = now, .listening = std::max(now, paused_until_) - paused_};
}

FailureDetector::Start FailureDetector::StartOf(const Lease& lease, Duration max_delay) const {
  if (lease.grant.length <= length_) return lease.start;
  const Duration delay = std::min(lease.grant.length / 2, max_delay);
  return {.real = std::max(lease.start.real, lease.grant.at.real + delay),
          .listening = std::max(lease.start.listening, lease.grant.at.listening + delay)};
}

FailureDetector::Lease& FailureDetector::LeaseOf(const Agent& agent, Time now) {
  Lease& lease = leases_[agent.node];
  if (lease.incarnation != agent.incarnation)
    lease = {.incarnation = agent.incarnation, .start = StartAt(now)};
  return lease;
}

const FailureDetector::Lease* FailureDetector::FindLease(const Agent& agent) const {
  const auto found = leases_.find(agent.node);
  return found != leases_.end() && found->second.incarnation == agent.incarnation ? &found->second
                                                                                  : nullptr;
}

// An agent that was refused needs a heartbeat interval and a reconnect to be heard.
bool FailureDetector::Holds(const std::optional<Doubt>& doubt, Time now) const {
  return doubt && now - doubt->last <= length_ / 2;
}

void FailureDetector::Renew(std::optional<Doubt>& doubt, absl::string_view reason, Time now) const {
  if (!Holds(doubt, now)) doubt = {.reason = std::string(reason), .since = now};
  doubt->last = now;
}

void FailureDetector::Pause(absl::string_view reason, Time now) {
  Renew(doubt_, reason, now);
  // Each change of the reason costs a log entry, so concurrent reasons must not alternate.
  if (now - reason_seen_at_ > length_ / 2) doubt_->reason = std::string(reason);
  if (doubt_->reason == reason) reason_seen_at_ = now;
  const Time until = std::max(paused_until_, now + kReportTimeout);
  paused_ += until - std::max(paused_until_, now);
  paused_until_ = until;
}

// A lease that had run out while its relay still reported says that the node itself has failed.
void FailureDetector::ExtendLeasesOfLostRelays(Time now) {
  std::erase_if(reports_, [&](const auto& entry) {
    const auto& [relay, reported_at] = entry;
    if (now - reported_at <= kReportTimeout) return false;
    for (auto& [node, lease] : leases_) {
      if (lease.relay != relay) continue;
      lease.relay = raft::kNoReplica;
      if (reported_at - StartOf(lease).real <= length_) lease.start = StartAt(now);
    }
    return true;
  });
}

}  // namespace blixard::scheduler
