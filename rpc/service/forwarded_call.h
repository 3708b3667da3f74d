// The wire format of a forwarded call, for both ends (rpc/proto/forwarding.proto).
#ifndef BLIXARD_RPC_SERVICE_FORWARDED_CALL_H_
#define BLIXARD_RPC_SERVICE_FORWARDED_CALL_H_

#include <string>

#include "raft/core/types.h"
#include "rpc/server/call_context.h"
#include "rpc/server/service_methods.h"

namespace blixard::rpc {

inline constexpr char kForwardPath[] = "/blixard.v1.PeerForwarding/Forward";
inline constexpr char kForwardCallsPath[] = "/blixard.v1.PeerForwarding/ForwardCalls";
inline constexpr char kForwardedHeader[] = "blixard-forwarded";

enum class StreamPosition { kFirst, kContinuation };

// Replaces `bytes` with the ForwardedCall that carries `call` to `leader`. Reuses its capacity.
void SerializeForwardedCall(const CallContext& call, raft::ClusterId cluster,
                            raft::ReplicaId leader, StreamPosition position, std::string& bytes);

// The same as the value of kForwardedHeader.
std::string EncodeForwardedCall(const CallContext& call, raft::ClusterId cluster,
                                raft::ReplicaId leader, StreamPosition position);

// The service PeerForwarding of replica `self`. It accepts only the calls that need the leader.
ServiceMethods ForwardingMethods(raft::ClusterId cluster, raft::ReplicaId self);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_FORWARDED_CALL_H_
