// Collects the replicas' statuses for blixardctl cluster status and cluster health.
#ifndef BLIXARD_RPC_CLI_CLUSTER_CLUSTER_SURVEY_H_
#define BLIXARD_RPC_CLI_CLUSTER_CLUSTER_SURVEY_H_

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "rpc/net/tls.h"
#include "rpc/wording/cluster_health.h"

namespace blixard::rpc {

struct SurveyOptions {
  std::vector<std::string> endpoints;  // valid addresses
  absl::Duration timeout;              // of each call
  TlsFiles tls;
};

// Queries the endpoints in parallel, and returns one answer for each.
std::vector<ReplicaAnswer> AskEndpoints(const SurveyOptions& options);

// Also finds and queries the members that are not among the endpoints, and has every follower
// forward one read. Members that this client cannot reach, e.g. behind a load balancer, are notes.
ClusterSurvey SurveyCluster(const SurveyOptions& options);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLI_CLUSTER_CLUSTER_SURVEY_H_
