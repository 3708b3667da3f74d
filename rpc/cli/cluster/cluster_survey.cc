#include "rpc/cli/cluster/cluster_survey.h"

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/client/handshake_probe.h"
#include "rpc/client/replica_client.h"
#include "rpc/net/host_port.h"
#include "rpc/proto/membership.pb.h"

namespace blixard::rpc {
namespace {

// The endpoints, then a leader that they only name, then the members that it lists.
constexpr int kDiscoveryRounds = 2;
// Lets a follower learn of a new leader before its forwarding counts as broken.
constexpr absl::Duration kForwardingRetryPause = absl::Milliseconds(300);
// Lets a replica connect to a peer that has just started, before their link counts as broken.
constexpr absl::Duration kReconnectPause = absl::Milliseconds(300);

struct ReplicaQuery {
  ReplicaAnswer answer;
  uint64_t expected_id = 0;  // 0 for an endpoint
  absl::StatusOr<v1::ListMembersResponse> members = absl::FailedPreconditionError("not asked");
};

enum class QueryDepth { kStatus, kStatusAndMembers };

void RunQuery(const SurveyOptions& options, QueryDepth depth, ReplicaQuery& query) {
  const std::string& address = query.answer.address;
  ReplicaClient client(address, options.timeout, options.tls);
  absl::StatusOr<v1::ReplicaStatus>& status = query.answer.status;
  status = client.GetStatusNow();
  if (status.ok() && depth != QueryDepth::kStatus && !status->peer_errors().empty()) {
    absl::SleepFor(kReconnectPause);
    status = client.GetStatusNow();
  }
  if (!status.ok()) status = ExplainConnectError(status.status(), address, options.tls);
  if (!status.ok() || depth == QueryDepth::kStatus || status->leader_id() == 0) return;
  query.members = client.ListMembers();
  if (!absl::IsUnavailable(query.members.status())) return;
  absl::SleepFor(kForwardingRetryPause);
  query.members = client.ListMembers();
}

// In parallel, so that the timeouts overlap.
std::vector<ReplicaQuery> RunQueries(const SurveyOptions& options, QueryDepth depth,
                                     std::vector<ReplicaQuery> queries) {
  std::vector<std::thread> threads;
  threads.reserve(queries.size());
  for (ReplicaQuery& query : queries) {
    threads.emplace_back([&options, depth, &query] { RunQuery(options, depth, query); });
  }
  for (std::thread& thread : threads) thread.join();
  return queries;
}

std::vector<ReplicaQuery> QueryEndpoints(const SurveyOptions& options, QueryDepth depth) {
  std::vector<ReplicaQuery> queries(options.endpoints.size());
  for (size_t i = 0; i < queries.size(); ++i) queries[i].answer.address = options.endpoints[i];
  return RunQueries(options, depth, std::move(queries));
}

// The replicas that `done` mentions, but has not tried.
std::vector<ReplicaQuery> FindUnqueried(const std::vector<ReplicaQuery>& done) {
  std::set<uint64_t> ids;
  std::set<std::string> addresses;
  for (const ReplicaQuery& query : done) {
    ids.insert(query.answer.status.ok() ? query.answer.status->replica_id() : query.expected_id);
    addresses.insert(UsualForm(query.answer.address));
  }
  std::vector<ReplicaQuery> found;
  const auto add = [&](uint64_t id, const std::string& address) {
    if (!CheckHostPort("", address).ok() || addresses.contains(UsualForm(address))) return;
    if (ids.insert(id).second) found.push_back({.answer = {.address = address}, .expected_id = id});
  };
  for (const ReplicaQuery& query : done) {
    if (!query.answer.status.ok()) continue;
    add(query.answer.status->leader_id(), query.answer.status->leader_address());
    if (!query.members.ok()) continue;
    for (const v1::Member& member : query.members->members()) {
      add(member.replica_id(), member.address());
    }
  }
  return found;
}

// From this client, a private address of the cluster may lead to some other replica.
void RejectStranger(const v1::ReplicaStatus& known, ReplicaQuery& query) {
  if (!query.answer.status.ok()) return;
  const v1::ReplicaStatus& found = *query.answer.status;
  const bool is_other_group = found.group_identity() != 0 && known.group_identity() != 0 &&
                              found.group_identity() != known.group_identity();
  if (found.replica_id() == query.expected_id && found.cluster_id() == known.cluster_id() &&
      !is_other_group) {
    return;
  }
  query.members = absl::FailedPreconditionError("another replica responds at this address");
  query.answer.status = query.members.status();
}

ReplicaAnswer LeaderFromMembers(const v1::ListMembersResponse& members,
                                const v1::ReplicaStatus& follower) {
  v1::ReplicaStatus leader;
  leader.set_cluster_id(follower.cluster_id());
  leader.set_group_identity(follower.group_identity());
  leader.set_replica_id(members.leader_id());
  leader.set_role(v1::ROLE_LEADER);
  leader.set_term(members.term());
  leader.set_last_index(members.last_index());
  leader.set_level_holders(members.level_holders());
  leader.set_awaits_upgrade(follower.awaits_upgrade());
  v1::MemberIds& ids = *leader.mutable_members();
  for (const v1::Member& member : members.members()) {
    if (member.role() == v1::MEMBER_ROLE_VOTER) ids.add_voters(member.replica_id());
    if (member.role() == v1::MEMBER_ROLE_LEARNER) ids.add_learners(member.replica_id());
    if (member.role() == v1::MEMBER_ROLE_LEAVING) ids.add_outgoing_voters(member.replica_id());
    if (member.leads()) continue;
    v1::PeerProgress& peer = *leader.add_peers();
    peer.set_replica_id(member.replica_id());
    peer.set_active(member.active());
    peer.set_lagging(member.lagging());
    peer.set_lost_data(member.lost_data());
    peer.set_snapshot_error(member.snapshot_error());
  }
  return {.address = follower.leader_address(), .status = leader};
}

bool HasAnswered(const ClusterSurvey& survey, uint64_t id) {
  return std::ranges::any_of(survey.answers, [id](const ReplicaAnswer& answer) {
    return answer.status.ok() && answer.status->replica_id() == id;
  });
}

// The other errors mean that the follower has forwarding disabled, or that the caller is limited.
bool IsForwardingBroken(const ReplicaQuery& query) {
  return query.answer.status.ok() && query.answer.status->role() != v1::ROLE_LEADER &&
         !query.members.ok() && !absl::IsFailedPrecondition(query.members.status()) &&
         !absl::IsResourceExhausted(query.members.status());
}

ClusterSurvey SummarizeQueries(const std::vector<ReplicaQuery>& queries) {
  ClusterSurvey survey;
  for (const ReplicaQuery& query : queries) {
    const ReplicaAnswer& answer = query.answer;
    if (answer.status.ok() || query.expected_id == 0) {
      survey.answers.push_back(answer);
    } else {
      survey.notes.push_back(absl::StrCat("replica ", query.expected_id,
                                          " could not be queried at ", answer.address, ": ",
                                          answer.status.status().message()));
    }
    if (IsForwardingBroken(query)) {
      survey.forwarding_errors[answer.status->replica_id()] =
          std::string(query.members.status().message());
    }
  }
  for (const ReplicaQuery& query : queries) {
    if (!query.members.ok() || HasAnswered(survey, query.members->leader_id())) continue;
    survey.answers.push_back(LeaderFromMembers(*query.members, *query.answer.status));
  }
  for (const ReplicaAnswer& answer : survey.answers) {
    if (!answer.status.ok() || answer.status->level_holders().empty()) continue;
    if (answer.status->awaits_upgrade()) continue;  // HealthOf reports that
    survey.notes.push_back(answer.status->level_holders());
  }
  return survey;
}

}  // namespace

std::vector<ReplicaAnswer> AskEndpoints(const SurveyOptions& options) {
  std::vector<ReplicaAnswer> answers;
  for (ReplicaQuery& query : QueryEndpoints(options, QueryDepth::kStatus)) {
    answers.push_back(std::move(query.answer));
  }
  return answers;
}

ClusterSurvey SurveyCluster(const SurveyOptions& options) {
  constexpr QueryDepth kDepth = QueryDepth::kStatusAndMembers;
  std::vector<ReplicaQuery> queries = QueryEndpoints(options, kDepth);
  const auto informed = std::ranges::find_if(queries, [](const ReplicaQuery& query) {
    return query.answer.status.ok() && query.answer.status->leader_id() != 0;
  });
  if (informed == queries.end()) return SummarizeQueries(queries);
  const v1::ReplicaStatus known = *informed->answer.status;
  for (int round = 0; round < kDiscoveryRounds; ++round) {
    for (ReplicaQuery& query : RunQueries(options, kDepth, FindUnqueried(queries))) {
      RejectStranger(known, query);
      queries.push_back(std::move(query));
    }
  }
  return SummarizeQueries(queries);
}

}  // namespace blixard::rpc
