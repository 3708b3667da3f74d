// Turns writes, backups and their rejections into audit records (AuditRecord in output.proto).
#ifndef BLIXARD_RPC_SERVICE_AUDITOR_H_
#define BLIXARD_RPC_SERVICE_AUDITOR_H_

#include <grpcpp/support/status.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "rpc/server/call_context.h"
#include "rpc/server/call_hooks.h"
#include "rpc/server/request_head.h"
#include "rpc/service/access.h"
#include "rpc/service/audit_log.h"
#include "rpc/service/denial_sampler.h"

namespace blixard::rpc {

// Writes one line of JSON per request, on the replica that decided its outcome. Rejections are
// sampled. Thread-safe.
class Auditor {
 public:
  // `log` and `access` outlive the auditor. Without `access`, callers have no names.
  Auditor(AuditLog& log, uint64_t replica, std::function<uint64_t()> applied_index,
          const Access* access)
      : log_(log), replica_(replica), applied_index_(std::move(applied_index)), access_(access) {}

  // Returns null for a method that is not audited.
  std::unique_ptr<CallObserver> Observe(CallContext& call) const;

  // Records a call that was rejected for its credentials or limits before its request was read.
  void RecordDenied(const CallOrigin& origin, const RequestHead& head,
                    const grpc::Status& status) const;

  // Records an action that this replica took on its own.
  void RecordInternal(absl::string_view method, const google::protobuf::Message& request,
                      const grpc::Status& status) const;

 private:
  class Observer;

  AuditLog& log_;
  const uint64_t replica_;
  const std::function<uint64_t()> applied_index_;
  const Access* const access_;
  // Separate, so that invalid requests cannot hide denied access.
  mutable DenialSampler denials_;     // by host
  mutable DenialSampler rejections_;  // by host, caller, method and code
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_AUDITOR_H_
