// What is asked at the begin of each call: who it is from, and whether that client may ask more.
#ifndef BLIXARD_RPC_SERVICE_ADMISSION_H_
#define BLIXARD_RPC_SERVICE_ADMISSION_H_

#include <grpcpp/support/status.h>

#include <optional>

#include "absl/status/statusor.h"
#include "rpc/server/call_context.h"
#include "rpc/server/call_hooks.h"
#include "rpc/server/client_limits.h"
#include "rpc/server/load_meter.h"
#include "rpc/server/request_head.h"
#include "rpc/service/access.h"
#include "rpc/service/agent_table.h"

namespace blixard::rpc {

// Thread-safe.
class Admission {
 public:
  // `access` outlives it; null: there are no certificates, and callers are told apart by their
  // address.
  Admission(const Access* access, const ClientLimit& limit)
      : access_(access), limits_(limit), probe_limits_(limit) {}

  void Change(const ClientLimit& limit) {
    limits_.Change(limit);
    probe_limits_.Change(limit);
  }

  // Authorizes the caller and applies its limits. On OK, sets the tenant and the place of `call`.
  // Errors: UNAUTHENTICATED, PERMISSION_DENIED, or RESOURCE_EXHAUSTED with a RetryInfo.
  // The server calls it when the headers arrive. A handler calls it again when it gets the request,
  // which may be much later; that only authorizes.
  grpc::Status Admit(CallContext& call);

  // Checks that the credentials of an open stream still grant what it was admitted with. Returns
  // UNAVAILABLE if the certificate has only expired, so that the client connects again.
  grpc::Status Recheck(const CallContext& call) const;

  // For CallHooks::classify. Agents are clients even with an operator's credentials. Without TLS,
  // the method alone decides.
  ConnectionClass Classify(const CallOrigin& origin, const RequestHead& head) const;

  // What the replica's server has rejected before admission, and whether limits reject agents that
  // have not proved which node they are.
  LoadMeter& load() { return load_; }
  AgentTable& agents() { return agents_; }

  // Call it when Access::Check has failed. An agent whose certificate has only expired is alive.
  void RecordExpiredAgent(const CallOrigin& origin, const RequestHead& head);

 private:
  // For a rejected caller: who it is, if it would be admitted but for its certificate's dates.
  std::optional<CallerView> FindExpiredCaller(const CallOrigin& origin,
                                              const RequestHead& head) const;
  absl::StatusOr<CallerView> Authorize(const CallContext& call) const;

  const Access* const access_;
  ClientLimits limits_;
  ClientLimits
      probe_limits_;  // health and reflection, which must not lock out a host's other calls
  LoadMeter load_;
  AgentTable agents_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_ADMISSION_H_
