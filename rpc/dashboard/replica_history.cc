#include "rpc/dashboard/replica_history.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "raft/runtime/stage_latencies.h"
#include "rpc/wording/cluster_health.h"

namespace blixard::dashboard {
namespace {

using Poll = ReplicaHistory::Poll;

double Seconds(ReplicaHistory::Clock::duration duration) {
  return std::chrono::duration<double>(duration).count();
}

// Returns null if the replica did not respond, or if another group responded at its address.
const v1::ReplicaStatus* FindReplica(const Poll& poll, uint64_t id) {
  if (id == poll.self.replica_id()) return &poll.self;
  const auto found = std::ranges::find(poll.peers, id, &v1::ReplicaStatus::replica_id);
  if (found == poll.peers.end() || found->cluster_id() != poll.self.cluster_id()) return nullptr;
  const bool has_identities = found->group_identity() != 0 && poll.self.group_identity() != 0;
  return has_identities && found->group_identity() != poll.self.group_identity() ? nullptr
                                                                                 : &*found;
}

const v1::ReplicaStatus* FindLeader(const Poll& poll) {
  const v1::ReplicaStatus* const leader = FindReplica(poll, poll.self.leader_id());
  return leader != nullptr && leader->role() == v1::ROLE_LEADER ? leader : nullptr;
}

const v1::PeerProgress* FindProgress(const v1::ReplicaStatus* leader, uint64_t id) {
  if (leader == nullptr) return nullptr;
  const auto found = std::ranges::find(leader->peers(), id, &v1::PeerProgress::replica_id);
  return found == leader->peers().end() ? nullptr : &*found;
}

const v1::StageLatency* FindWriteLatency(const v1::ReplicaStatus* leader) {
  if (leader == nullptr) return nullptr;
  for (const v1::StageLatency& latency : leader->latencies()) {
    if (latency.stage() == raft::StageName(raft::Stage::kAnswer)) return &latency;
  }
  return nullptr;
}

// Otherwise the replica may install a snapshot, which would look like a burst of placements.
bool FollowsTheLog(const Poll& poll) {
  const v1::ReplicaStatus* const leader = FindLeader(poll);
  const v1::PeerProgress* const progress = FindProgress(leader, poll.self.replica_id());
  return leader == &poll.self || (progress != nullptr && progress->state() == "replicate");
}

Overview::Sample Compare(const Poll& before, const Poll& after) {
  Overview::Sample sample;
  if (FollowsTheLog(before) && FollowsTheLog(after) && after.placements >= before.placements) {
    sample.set_placements_per_second(static_cast<double>(after.placements - before.placements) /
                                     Seconds(after.time - before.time));
  }
  // Within one term, both polls read the counters of the same process.
  const v1::StageLatency* const first = FindWriteLatency(FindLeader(before));
  const v1::StageLatency* const last = FindWriteLatency(FindLeader(after));
  if (first != nullptr && last != nullptr && before.self.term() == after.self.term() &&
      last->count() > first->count()) {
    sample.set_write_latency_us((last->total_us() - first->total_us()) /
                                static_cast<double>(last->count() - first->count()));
  }
  return sample;
}

const char* RoleOf(const Poll& poll, const v1::ReplicaStatus* replica) {
  if (replica == nullptr) return "unreachable";
  if (replica->role() == v1::ROLE_LEADER) return "leader";
  if (replica->role() != v1::ROLE_FOLLOWER) return "candidate";
  const bool learns = std::ranges::contains(poll.self.members().learners(), replica->replica_id());
  return learns ? "learner" : "follower";
}

// The findings of blixardctl cluster health.
void AddHealth(const Poll& poll, const std::set<uint64_t>& ids, Overview& overview) {
  rpc::ClusterSurvey survey;
  for (const uint64_t id : ids) {
    rpc::ReplicaAnswer& answer = survey.answers.emplace_back(absl::StrCat("replica ", id));
    answer.status =
        absl::UnavailableError(absl::StrCat("no response to replica ", poll.self.replica_id()));
    if (const v1::ReplicaStatus* const replica = FindReplica(poll, id)) answer.status = *replica;
  }
  const v1::ClusterHealth health = rpc::HealthOf(survey);
  for (const std::string& trouble : health.troubles())
    overview.add_problems()->set_summary(trouble);
  for (const std::string& warning : health.warnings()) overview.add_notices()->set_summary(warning);
}

void AddReplica(const Poll& poll, uint64_t id, Overview& overview) {
  const v1::ReplicaStatus* const replica = FindReplica(poll, id);
  const v1::ReplicaStatus* const leader = FindLeader(poll);
  Overview::Replica& shown = *overview.add_replicas();
  shown.set_id(id);
  shown.set_role(RoleOf(poll, replica));
  if (replica != nullptr) {
    shown.set_term(replica->term());
    shown.set_applied_index(replica->applied_index());
  }
  // A new leader knows nothing of a follower's log until that follower responds.
  if (const auto* const progress = FindProgress(leader, id);
      progress && progress->match_index() > 0) {
    shown.set_lag_entries(leader->last_index() -
                          std::min(leader->last_index(), progress->match_index()));
  }
}

}  // namespace

void ReplicaHistory::Add(Poll poll) {
  const std::lock_guard lock(mutex_);
  if (latest_.has_value() && poll.time > latest_->time) {
    if (samples_.size() == kMaxSamples) samples_.pop_front();
    samples_.push_back({.time = poll.time, .values = Compare(*latest_, poll)});
  }
  latest_ = std::move(poll);
}

void ReplicaHistory::Show(Clock::time_point now, Overview& overview) const {
  const std::lock_guard lock(mutex_);
  if (!latest_.has_value()) return;
  const v1::MemberIds& members = latest_->self.members();
  std::set<uint64_t> ids = {latest_->self.replica_id()};
  for (const auto* each : {&members.voters(), &members.outgoing_voters(), &members.learners()}) {
    ids.insert(each->begin(), each->end());
  }
  for (const uint64_t id : ids) AddReplica(*latest_, id, overview);
  AddHealth(*latest_, ids, overview);
  for (const Sample& sample : samples_) {
    Overview::Sample& shown = *overview.add_samples();
    shown = sample.values;
    shown.set_age_seconds(Seconds(now - sample.time));
  }
  const v1::StageLatency* const latency = FindWriteLatency(FindLeader(*latest_));
  if (latency != nullptr && latency->count() > 0) {
    overview.set_p50_us(latency->p50_us());
    overview.set_p99_us(latency->p99_us());
  }
}

}  // namespace blixard::dashboard
