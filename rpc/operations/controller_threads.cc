#include "rpc/operations/controller_threads.h"

#include <glog/logging.h>
#include <grpcpp/grpcpp.h>

#include <chrono>
#include <future>
#include <string>
#include <utility>

#include "rpc/operations/lifecycle_outcomes.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/server/call_context.h"
#include "rpc/server/handler.h"
#include "rpc/server/request_head.h"
#include "rpc/status/error_status.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/format/request.h"

namespace blixard::rpc {
namespace {

constexpr auto kPollInterval = std::chrono::milliseconds(100);
// One proposal does a bounded amount of work, so a backlog takes several.
constexpr int kMaxProposalsPerPoll = 16;

// A call without a client.
class InternalCall final : public ServerCall {
 public:
  CallContext& context() override { return context_; }
  // Moves the promise out first, because the waiter destroys this object as soon as it wakes.
  void Finish(grpc::Status status) override {
    std::exchange(result_, {}).set_value(std::move(status));
  }
  grpc::Status Wait() { return future_.get(); }

 private:
  const CallOrigin origin_{};
  const RequestHead head_{};
  CallContext context_{origin_, head_};
  std::promise<grpc::Status> result_;
  std::future<grpc::Status> future_ = result_.get_future();
};

}  // namespace

ControllerThreads::ControllerThreads(const ServiceParts& parts, scheduler::LifecycleDriver& driver,
                                     FenceCommand fence, const Auditor* auditor)
    : parts_(parts),
      driver_(driver),
      fence_(std::move(fence)),
      auditor_(auditor),
      reconciler_(kPollInterval, [this] { Reconcile(); }) {
  if (fence_.is_enabled()) fencer_.emplace(kPollInterval, [this] { FenceNext(); });
}

absl::Status ControllerThreads::Propose(absl::string_view name, absl::string_view body) {
  scheduler::Request request = {.op = scheduler::RequestOp::kLifecycle, .name = name, .body = body};
  InternalCall call;
  v1::OperationResponse response;
  parts_.calls.Propose(request, {.call = &call, .response = &response, .answer = AnswerOperation});
  return FromGrpcStatus(call.Wait());
}

// The server cannot tell which nodes it has turned away, so all of them get a full lease.
void ControllerThreads::ExtendLeasesIfOverloaded() {
  const auto now = std::chrono::steady_clock::now();
  if (parts_.admission.load().IsOverloaded(now)) driver_.ExtendLeases(now);
}

// After a failed proposal, the next poll finds the same work again.
void ControllerThreads::Reconcile() {
  for (int i = 0; i < kMaxProposalsPerPoll; ++i) {
    ExtendLeasesIfOverloaded();
    const std::optional<std::string> body = driver_.Poll(std::chrono::steady_clock::now());
    if (!body.has_value() || !Propose("cluster", *body).ok()) return;
    // Under load there are always new releases, and each round for them scans the pending queue.
    if (!parts_.planner.GetControllerStatus().has_backlog) return;
  }
}

void ControllerThreads::FenceNext() {
  const auto is_cancelled = [this] { return is_stopping_.load() || !parts_.forwarder.IsLeader(); };
  if (is_cancelled()) return;
  ExtendLeasesIfOverloaded();
  const auto target = driver_.NextToFence(std::chrono::steady_clock::now());
  if (!target.has_value()) return;
  LOG(WARNING) << "node " << target->node << " is silent; running "
               << (fence_.callback ? "the fence callback" : fence_.program);
  absl::Status fenced = fence_.Run(target->node, target->incarnation, is_cancelled);
  if (fenced.ok()) {
    scheduler::stored::LifecycleRequest command;
    command.mutable_fence()->set_incarnation(target->incarnation);
    command.mutable_fence()->set_automatic(true);
    fenced = Propose(target->node, command.SerializeAsString());
  }
  ++(fenced.ok() ? fences_succeeded_ : fences_failed_);
  LOG(WARNING) << "node " << target->node << (fenced.ok() ? " is fenced" : " was not fenced: ")
               << fenced.message();
  if (auditor_ == nullptr) return;
  v1::FenceNodeRequest request;
  request.set_name(target->node);
  request.set_incarnation(target->incarnation);
  auditor_->RecordInternal("FenceCommand", request, ToGrpcStatus(fenced));
}

}  // namespace blixard::rpc
