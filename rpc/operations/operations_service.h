// The Operations service of one replica (rpc/proto/operations.proto has the contract).
#ifndef BLIXARD_RPC_OPERATIONS_OPERATIONS_SERVICE_H_
#define BLIXARD_RPC_OPERATIONS_OPERATIONS_SERVICE_H_

#include "rpc/operations/read_queue.h"
#include "rpc/operations/service_parts.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/server/handler.h"
#include "rpc/server/service_methods.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/leader/lifecycle_driver.h"

namespace blixard::rpc {

// Thread-safe. Outlives the server.
class OperationsService {
 public:
  // `driver` must outlive the service.
  OperationsService(const ServiceParts& parts, scheduler::LifecycleDriver& driver);

  ServiceMethods Methods();

 private:
  template <class Request>
  void Write(ServerCall& call, const Request& request, v1::OperationResponse& response);
  template <class Request, class Response>
  void Read(ServerCall& call, const Request& request, Response& response);
  template <class Request, class Response>
  void Query(ServerCall& call, const Request& request, Response& response);
  void StartDryRun(ServerCall& call, const scheduler::Request& request, bool runs_on_copy,
                   v1::OperationResponse& response);

  // Finishes `call` and returns false if the caller may not make this request now.
  template <class Request>
  bool Admit(ServerCall& call, const Request& request);

  const ServiceParts parts_;
  scheduler::LifecycleDriver& driver_;
  ReadQueue reads_;
  ReadQueue plans_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_OPERATIONS_SERVICE_H_
