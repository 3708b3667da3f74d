// What in a cluster needs a person.
#ifndef BLIXARD_RPC_WORDING_CLUSTER_HEALTH_H_
#define BLIXARD_RPC_WORDING_CLUSTER_HEALTH_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/output.pb.h"
#include "rpc/wording/cluster_status.h"

namespace blixard::rpc {

inline double Mib(double bytes) { return bytes / (1 << 20); }

// Of the latest term; null when no leader answered.
const v1::ClusterMember* FindLeader(const v1::ClusterStatus& status);

// A sentence for each thing that the replicas say is wrong with them, or with each other's state.
std::vector<std::string> FindTroubles(const v1::ClusterStatus& status);

// These, who does not answer, and how many voters may still fail. `replicas` are the responses that
// `status` was built from. They add the replicas' own checks, failing snapshot transfers and, if
// the cluster is unhealthy, peer connection errors.
v1::ClusterHealth HealthOf(const v1::ClusterStatus& status,
                           const std::vector<v1::ReplicaStatus>& replicas = {});

struct ClusterSurvey {
  // Those of the endpoints, then those of the other members that responded. If the leader is only
  // reachable through a follower, its status is derived from its list of members.
  std::vector<ReplicaAnswer> answers;
  std::map<uint64_t, std::string> forwarding_errors;  // by the ID of the follower
  std::vector<std::string> notes;                     // worth knowing, but not problems
};

// The same for a survey, which adds broken forwarding and denied access.
v1::ClusterHealth HealthOf(const ClusterSurvey& survey);

// The replica responded, but rejected the caller's credentials or role.
bool IsDenied(const ReplicaAnswer& answer);

std::string Format(const v1::ClusterHealth& health);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_WORDING_CLUSTER_HEALTH_H_
