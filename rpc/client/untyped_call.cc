#include "rpc/client/untyped_call.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <utility>

namespace blixard::rpc {

namespace internal {

void Canceller::Cancel() {
  std::unique_lock lock(mutex_);
  is_cancelled_.store(true);
  const auto contexts = std::exchange(contexts_, {});
  lock.unlock();  // TryCancel may run the callback of the attempt
  for (const auto& weak : contexts) {
    if (const auto context = weak.lock()) context->TryCancel();
  }
}

void Canceller::Add(const std::shared_ptr<grpc::ClientContext>& context) {
  const std::lock_guard lock(mutex_);
  if (is_cancelled()) return context->TryCancel();
  std::erase_if(contexts_, [](const auto& weak) { return weak.expired(); });
  contexts_.push_back(context);
}

void UntypedCall::Send(const std::shared_ptr<grpc::Channel>& channel,
                       const std::shared_ptr<grpc::ClientContext>& context,
                       std::function<void(grpc::Status)> ended) const {
  using google::protobuf::Message;
  canceller->Add(context);
  grpc::TemplatedGenericStub<Message, Message>(channel).UnaryCall(context.get(), path, {}, request,
                                                                  response, std::move(ended));
}

}  // namespace internal

}  // namespace blixard::rpc
