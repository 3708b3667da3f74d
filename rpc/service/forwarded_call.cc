#include "rpc/service/forwarded_call.h"

#include <algorithm>
#include <array>
#include <functional>
#include <memory>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "rpc/client/operations_methods.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/forwarding.pb.h"
#include "rpc/service/access.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

bool NeedsLeader(absl::string_view path) {
#define BLIXARD_PATH(name, tenants) absl::string_view("/blixard.v1.Operations/" #name),
  // Leases and measured load are only in the leader's memory.
  constexpr std::array kReads = {BLIXARD_PATH(GetHeartbeat, false) BLIXARD_PATH(
      PlanRebalance, false) BLIXARD_LOAD_READS(BLIXARD_PATH)};
#undef BLIXARD_PATH
  return absl::StartsWith(path, "/blixard.v1.Membership/") || std::ranges::contains(kReads, path) ||
         (IsForOperators(path) && !absl::StartsWith(path, "/blixard.v1.Backup/"));
}

// Reuses the capacity of `client`. Its certificate has no chain, so it can never count as a
// replica.
void SetClientOrigin(const v1::ForwardedCall& call, const CallOrigin& follower,
                     CallOrigin& client) {
  client.address = call.address();
  client.host.assign(call.address(), 0, call.address().rfind(':'));
  client.is_secured = follower.is_secured;
  client.forwarded_by = follower.address;
  client.continues_stream = call.continues_stream();
  if (follower.is_secured) {
    client.certificate.name = call.certificate_name();
    client.certificate.uris.assign(call.certificate_uris().begin(), call.certificate_uris().end());
  } else {
    client.certificate.name.clear();
    client.certificate.uris.clear();
  }
}

grpc::Status NotForwardableStatus() {
  return {grpc::StatusCode::INVALID_ARGUMENT,
          "the request does not describe a call that can be forwarded"};
}

grpc::Status Unwrap(raft::ClusterId cluster, raft::ReplicaId self, absl::string_view caller,
                    const CallOrigin& follower, CallOrigin& client, RequestHead& head) {
  // Only small messages are reused, because each element of a repeated field keeps its capacity.
  constexpr size_t kMaxReusedBytes = 1024;
  thread_local v1::ForwardedCall reused;
  v1::ForwardedCall large;
  v1::ForwardedCall& call = caller.size() <= kMaxReusedBytes ? reused : large;
  if (!call.ParseFromArray(caller.data(), static_cast<int>(caller.size())) ||
      !NeedsLeader(call.method()) || absl::StrContains(call.authorization(), '\0')) {
    return NotForwardableStatus();
  }
  if (raft::ClusterId{call.cluster_id()} != cluster || raft::ReplicaId{call.leader_id()} != self) {
    return NotLeaderStatus(v1::NotLeader());
  }
  SetClientOrigin(call, follower, client);
  head.Add(":path", call.method());
  head.Add("authorization", call.authorization());
  return grpc::Status::OK;
}

}  // namespace

void SerializeForwardedCall(const CallContext& call, raft::ClusterId cluster,
                            raft::ReplicaId leader, StreamPosition position, std::string& bytes) {
  thread_local v1::ForwardedCall forwarded;
  forwarded.Clear();
  forwarded.set_cluster_id(static_cast<uint64_t>(cluster));
  forwarded.set_leader_id(static_cast<uint64_t>(leader));
  forwarded.set_method(call.head().path());
  forwarded.set_continues_stream(position == StreamPosition::kContinuation);
  forwarded.set_address(call.origin().address);
  const absl::string_view authorization = call.head().Find("authorization");
  forwarded.mutable_authorization()->assign(authorization.begin(), authorization.end());
  forwarded.set_certificate_name(call.origin().certificate.name);
  for (const std::string& uri : call.origin().certificate.uris) forwarded.add_certificate_uris(uri);
  forwarded.SerializeToString(&bytes);
}

std::string EncodeForwardedCall(const CallContext& call, raft::ClusterId cluster,
                                raft::ReplicaId leader, StreamPosition position) {
  std::string bytes;
  SerializeForwardedCall(call, cluster, leader, position, bytes);
  return absl::Base64Escape(bytes);
}

ServiceMethods ForwardingMethods(raft::ClusterId cluster, raft::ReplicaId self) {
  ServiceMethods methods("blixard.v1.PeerForwarding");
  methods.AddTunnel("Forward", [=](std::shared_ptr<const CallOrigin>& origin, RequestHead& head) {
    std::string caller;
    if (!absl::Base64Unescape(head.Find(kForwardedHeader), &caller)) return NotForwardableStatus();
    const auto client = std::make_shared<CallOrigin>();
    grpc::Status status = Unwrap(cluster, self, caller, *origin, *client, head);
    if (status.ok()) origin = client;
    return status;
  });
  methods.AddCarrier("ForwardCalls", {.cluster_id = static_cast<uint64_t>(cluster),
                                      .replica_id = static_cast<uint64_t>(self),
                                      .unwrap = std::bind_front(Unwrap, cluster, self)});
  return methods;
}

}  // namespace blixard::rpc
