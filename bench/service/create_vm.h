// Calls of CreateVm over one connection, and reads of the VMs that they created.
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
    auto* const call = new CreateCall{.ended = std::move(ended)};
    v1::RequestId& id = *call->request.mutable_request_id();
    id.set_client_id(client_id_);
    id.set_sequence(number);
    id.set_repeat_seconds(1);  // so that the cluster need not remember it for long
    call->request.set_name(absl::StrCat("vm-", number));
    call->request.mutable_resources()->set_vcpu_milli(1000);
    call->request.mutable_resources()->set_memory_mib(1024);
    stub_->async()->CreateVm(&call->context, &call->request, &call->response,
                             [call](const grpc::Status& status) { EndCall(call, status); });
  }

  // A linearizable GetVm of the VM that Start created for `number`.
  void StartRead(uint64_t number, UnaryLoad::Ended ended) {
    auto* const call = new GetCall{.ended = std::move(ended)};
    call->request.set_name(absl::StrCat("vm-", number));
    call->request.set_consistency(v1::CONSISTENCY_LINEARIZABLE);
    stub_->async()->GetVm(&call->context, &call->request, &call->response,
                          [call](const grpc::Status& status) { EndCall(call, status); });
  }

 private:
  using CreateCall = UnaryCall<v1::CreateVmRequest, v1::CreateVmResponse>;
  using GetCall = UnaryCall<v1::GetVmRequest, v1::GetVmResponse>;

  const std::unique_ptr<v1::Placement::Stub> stub_;
  const uint64_t client_id_ = std::random_device()() | 1u;
};

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SERVICE_CREATE_VM_H_
