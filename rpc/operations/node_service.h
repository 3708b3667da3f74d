// The Nodes service of one replica (rpc/proto/operations.proto has the contract).
#ifndef BLIXARD_RPC_OPERATIONS_NODE_SERVICE_H_
#define BLIXARD_RPC_OPERATIONS_NODE_SERVICE_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "rpc/operations/assignment_polls.h"
#include "rpc/operations/heartbeat_relay.h"
#include "rpc/operations/service_parts.h"
#include "rpc/proto/cluster.pb.h"
#include "rpc/proto/forwarding.pb.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/server/handler.h"
#include "rpc/server/service_methods.h"
#include "rpc/service/read_queue.h"
#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/leader/lifecycle_driver.h"

namespace blixard::rpc {

// Thread-safe. Outlives the server.
class NodeService {
 public:
  NodeService(const ServiceParts& parts, scheduler::LifecycleDriver& driver,
              scheduler::Balancer& balancer);

  ServiceMethods Methods();
  ServiceMethods RelayMethods();  // the leader's end of HeartbeatRelay
  void StopRelay() { relay_.Stop(); }
  void SetMembers(const v1::MemberIds& members);  // for the responses to heartbeats

  uint64_t heartbeats() const { return heartbeats_.load(); }  // that renewed a lease here
  size_t CountAgents() const { return polls_.size(); }        // each keeps one poll open
  absl::Time FindEarliestExpiry() const;                      // of their certificates

 private:
  void RegisterHost(ServerCall& call, const v1::RegisterHostRequest& request,
                    v1::RegisterHostResponse& response);
  void Heartbeat(ServerCall& call, const v1::HeartbeatRequest& request,
                 v1::HeartbeatResponse& response);
  void ReportGuestLoad(ServerCall& call, const v1::ReportGuestLoadRequest& request,
                       v1::ReportLoadResponse& response);
  void Relay(ServerCall& call, const v1::RelayRequest& request, v1::RelayResponse& response);
  void GetUserData(ServerCall& call, const v1::GetUserDataRequest& request,
                   v1::GetUserDataResponse& response);
  void ListAssignments(ServerCall& call, const v1::ListAssignmentsRequest& request,
                       v1::ListAssignmentsResponse& response);
  template <class Request, class Response>
  void Write(ServerCall& call, const Request& request, Response& response);

  // Returns false if it has finished `call`.
  bool Admit(ServerCall& call, absl::string_view node);
  void ProposeHardware(ServerCall& call, const v1::RegisterHostRequest& request);
  void ServeHeartbeat(ServerCall& call, const v1::HeartbeatRequest& request,
                      v1::HeartbeatResponse& response);
  template <class Response>
  void Acknowledge(ServerCall& call, Response& response);
  absl::Status RenewLease(const CallContext& call, const v1::HeartbeatRequest& request,
                          v1::HeartbeatResponse& response);

  const ServiceParts parts_;
  const RequestGate gate_;
  scheduler::LifecycleDriver& driver_;
  scheduler::Balancer& balancer_;
  std::atomic<uint64_t> heartbeats_{0};
  std::atomic<std::chrono::steady_clock::time_point> confirmed_at_{
      std::chrono::steady_clock::time_point::min()};  // its leadership
  std::mutex mutex_;
  google::protobuf::RepeatedPtrField<std::string> member_addresses_;  // guarded by mutex_
  AssignmentPolls polls_;
  ReadQueue reads_;
  HeartbeatRelay relay_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_NODE_SERVICE_H_
