// Collects the replicas' statuses for blixardctl cluster status and cluster health.
#ifndef BLIXARD_RPC_CLI_CLUSTER_CLUSTER_SURVEY_H_
#define BLIXARD_RPC_CLI_CLUSTER_CLUSTER_SURVEY_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "rpc/cli/cluster_status.h"
#include "rpc/net/tls.h"

namespace blixard::rpc {

struct SurveyOptions {
  std::vector<std::string> endpoints;  // valid addresses
  absl::Duration timeout;              // of each call
  TlsFiles tls;
};

// Queries the endpoints in parallel, and returns one answer for each.
std::vector<ReplicaAnswer> AskEndpoints(const SurveyOptions& options);

struct ClusterSurvey {
  // Those of the endpoints, then those of the other members that responded. If the leader is only
  // reachable through a follower, its status is derived from its list of members.
  std::vector<ReplicaAnswer> answers;
  std::map<uint64_t, std::string> forwarding_errors;  // by the ID of the follower
  std::vector<std::string> notes;                     // worth knowing, but not problems
};

// Also finds and queries the members that are not among the endpoints, and has every follower
// forward one read. Members that this client cannot reach, e.g. behind a load balancer, are notes.
ClusterSurvey SurveyCluster(const SurveyOptions& options);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_CLUSTER_CLUSTER_SURVEY_H_
