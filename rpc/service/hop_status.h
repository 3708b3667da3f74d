// What the result of a hop to the leader means for the client, and when a hop is given up.
#ifndef BLIXARD_RPC_SERVICE_HOP_STATUS_H_
#define BLIXARD_RPC_SERVICE_HOP_STATUS_H_

#include <grpcpp/support/status.h>

#include <chrono>
#include <vector>

#include "raft/core/types.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/server/call_context.h"

namespace blixard::rpc {

// Hops are checked this often for cancelled clients and a new leader.
inline constexpr auto kHopSweepInterval = std::chrono::milliseconds(500);
// A deposed leader that is alive responds by itself within this many sweeps.
inline constexpr int kMaxSweepsAfterLeaderChange = 2;

grpc::Status NoLeaderStatus();

// Adds to the message which initial voters a new cluster waits for, if any.
grpc::Status WithAwaitedFounders(const grpc::Status& refusal,
                                 const std::vector<raft::ReplicaId>& awaited);

// The leader rejected this replica's certificate, and never looked at the client's credentials.
bool IsHopRejected(const grpc::Status& status);

// Translates the status of the hop into the status for the client, and notes in `call` whether the
// leader has audited it.
grpc::Status ClientStatus(const grpc::Status& status, const v1::NotLeader& leader,
                          CallContext& call);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_HOP_STATUS_H_
