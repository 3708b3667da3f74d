// What blixardctl cluster status prints.
#ifndef BLIXARD_RPC_WORDING_CLUSTER_STATUS_H_
#define BLIXARD_RPC_WORDING_CLUSTER_STATUS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/output.pb.h"

namespace blixard::rpc {

// What the replica at `address` said of itself, or why it did not.
v1::ClusterMember Describe(const std::string& address,
                           const absl::StatusOr<v1::ReplicaStatus>& status);

// What every replica that was asked said of itself, and where their states differ.
struct ReplicaAnswer {
  std::string address;
  absl::StatusOr<v1::ReplicaStatus> status{};  // unknown until it was asked
};
v1::ClusterStatus Describe(const std::vector<ReplicaAnswer>& answers);

// A line for each replica; what a person has to look after; what was refused, dropped and carried
// as snapshots; the leader's followers and latencies.
std::string Format(const v1::ClusterStatus& status);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_WORDING_CLUSTER_STATUS_H_
