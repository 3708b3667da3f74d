#include "rpc/client/limited_context.h"

#include "rpc/net/deadline.h"

namespace blixard::rpc {
namespace {

constexpr auto kForGrpc = std::chrono::milliseconds(100);

}  // namespace

LimitedContext::LimitedContext(absl::Duration limit)
    : context_(std::make_shared<grpc::ClientContext>()),
      end_(After(limit)),
      guard_(SteadyTimer::Shared().Set(end_ + kForGrpc,
                                       [context = context_] { context->TryCancel(); })) {
  context_->set_deadline(DeadlineIn(end_ - std::chrono::steady_clock::now()));
}

grpc::Status LimitedContext::Explain(const grpc::Status& ended) const {
  const bool is_over = std::chrono::steady_clock::now() >= end_;
  if (!is_over || ended.error_code() != grpc::StatusCode::CANCELLED) return ended;
  return {grpc::StatusCode::DEADLINE_EXCEEDED, "Deadline Exceeded"};
}

}  // namespace blixard::rpc
