// Calls of CreateVm over one connection.
#ifndef BLIXARD_BENCH_SERVICE_CREATE_VM_H_
#define BLIXARD_BENCH_SERVICE_CREATE_VM_H_

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "bench/service/unary_load.h"
#include "rpc/net/tls.h"
#include "rpc/proto/placement.grpc.pb.h"

namespace blixard::bench {

class CreateVmCalls {
 public:
  explicit CreateVmCalls(const std::string& address, const rpc::TlsFiles& tls = {})
      : stub_(v1::Placement::NewStub(grpc::CreateChannel(address, rpc::ChannelCredentials(tls)))) {}

  void Start(uint64_t number, UnaryLoad::Ended ended) {
    auto* const call = new Call{.ended = std::move(ended)};
    v1::RequestId& id = *call->request.mutable_request_id();
    id.set_client_id(client_id_);
    id.set_sequence(number);
    id.set_repeat_seconds(1);  // so that the cluster need not remember it for long
    call->request.set_name(absl::StrCat("vm-", number));
    call->request.mutable_resources()->set_vcpu_milli(1000);
    call->request.mutable_resources()->set_memory_mib(1024);
    stub_->async()->CreateVm(&call->context, &call->request, &call->response,
                             [call](const grpc::Status& status) {
                               const UnaryLoad::Ended ended = std::move(call->ended);
                               delete call;
                               ended(status);
                             });
  }

 private:
  struct Call {
    UnaryLoad::Ended ended;
    grpc::ClientContext context{};
    v1::CreateVmRequest request{};
    v1::CreateVmResponse response{};
  };

  const std::unique_ptr<v1::Placement::Stub> stub_;
  const uint64_t client_id_ = std::random_device()() | 1u;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SERVICE_CREATE_VM_H_
