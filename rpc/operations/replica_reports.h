// What the leader's failure detector learns about the replicas, itself included.
#ifndef BLIXARD_RPC_OPERATIONS_REPLICA_REPORTS_H_
#define BLIXARD_RPC_OPERATIONS_REPLICA_REPORTS_H_

#include <cstdint>

#include "absl/types/span.h"
#include "rpc/operations/service_parts.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/forwarding.pb.h"
#include "rpc/server/call_context.h"
#include "scheduler/replicated/leader/lifecycle_driver.h"

namespace blixard::rpc {

// Whether this replica has to report to the leader even without heartbeats to relay.
bool MustReport(const ServiceParts& parts);

// Returns a report without heartbeats, with the refusals since the previous one.
v1::RelayRequest TakeReport(const ServiceParts& parts);
void RecordRefusals(const v1::RelayRequest& report, scheduler::LifecycleDriver& driver);

// `peers` are the statuses of the members that have just answered a poll.
void RecordStatuses(const ServiceParts& parts, const v1::ReplicaStatus& self,
                    absl::Span<const v1::ReplicaStatus> peers, scheduler::LifecycleDriver& driver);

// The Unix time at which the caller's certificate expires, or 0 unless that is soon.
int64_t FindNearExpiry(const CallContext& call);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_REPLICA_REPORTS_H_
