// One attempt at a call, which ends in time whatever becomes of the wall clock.
#ifndef BLIXARD_RPC_CLIENT_LIMITED_CONTEXT_H_
#define BLIXARD_RPC_CLIENT_LIMITED_CONTEXT_H_

#include <grpcpp/client_context.h>

#include <memory>

#include "absl/time/time.h"
#include "rpc/client/steady_timer.h"

namespace blixard::rpc {

// Tells the limit to gRPC, which tells the server, and cancels the call itself when gRPC does not
// end it soon after.
class LimitedContext {
 public:
  explicit LimitedContext(absl::Duration limit);
  ~LimitedContext() { SteadyTimer::Shared().Forget(guard_); }

  LimitedContext(const LimitedContext&) = delete;
  LimitedContext& operator=(const LimitedContext&) = delete;

  grpc::ClientContext* get() const { return context_.get(); }
  std::shared_ptr<grpc::ClientContext> shared() const { return context_; }

  // `ended` as gRPC gave it: DEADLINE_EXCEEDED if the limit ended the call, whoever saw to it.
  grpc::Status Explain(const grpc::Status& ended) const;

 private:
  const std::shared_ptr<grpc::ClientContext> context_;  // also of a guard that is at work
  const SteadyTime end_;
  const SteadyTimer::Ticket guard_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_LIMITED_CONTEXT_H_
