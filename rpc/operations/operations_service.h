// The Operations service of one replica (rpc/proto/operations.proto has the contract).
#ifndef BLIXARD_RPC_OPERATIONS_OPERATIONS_SERVICE_H_
#define BLIXARD_RPC_OPERATIONS_OPERATIONS_SERVICE_H_

#include <atomic>

#include "rpc/monitoring/problem_finder.h"
#include "rpc/operations/service_parts.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/server/handler.h"
#include "rpc/server/service_methods.h"
#include "rpc/service/read_queue.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/leader/balancer.h"
#include "scheduler/replicated/leader/lifecycle_driver.h"

namespace blixard::rpc {

// Thread-safe. Outlives the server.
class OperationsService {
 public:
  // `driver` and `balancer` must outlive the service.
  OperationsService(const ServiceParts& parts, scheduler::LifecycleDriver& driver,
                    scheduler::Balancer& balancer);

  ServiceMethods Methods();

  void set_has_maintenance_command(bool has) { has_maintenance_command_ = has; }

  ProblemFinder& problems() const { return problems_; }

 private:
  template <class Request>
  void Write(ServerCall& call, const Request& request, v1::OperationResponse& response);
  template <class Request, class Response>
  void Read(ServerCall& call, const Request& request, Response& response);
  template <class Request, class Response>
  void Query(ServerCall& call, const Request& request, Response& response);
  template <class Request, class Response>
  void QueryLoad(ServerCall& call, const Request& request, Response& response);
  template <class Request>
  void StartDryRun(ServerCall& call, const Request& request, v1::OperationResponse& response);

  const ServiceParts parts_;
  const RequestGate gate_;
  scheduler::LifecycleDriver& driver_;
  scheduler::Balancer& balancer_;
  mutable ProblemFinder problems_{parts_.planner};
  std::atomic<bool> has_maintenance_command_ = true;
  ReadQueue reads_;
  ReadQueue plans_;
  ReadQueue scans_;  // for the list of problems, which must not wait behind a long plan
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_OPERATIONS_SERVICE_H_
