#include "rpc/client/operations_client.h"

#include "rpc/client/untyped_call.h"

namespace blixard::rpc {

OperationsClient::OperationsClient(PlacementClient& client)
    : client_(client), canceller_(std::make_unique<internal::Canceller>()) {}

OperationsClient::~OperationsClient() = default;

absl::Status OperationsClient::AwaitFeatureLevel() {
  v1::GetFeatureLevelRequest request;
  request.set_consistency(v1::CONSISTENCY_STALE);
  v1::GetFeatureLevelResponse response;
  return Invoke("/blixard.v1.Placement/GetFeatureLevel", request, nullptr, absl::ZeroDuration(),
                kOldestClusterLevel, response);
}

void OperationsClient::Cancel() {
  canceller_->Cancel();
  client_.OnCancel();
}

absl::Status OperationsClient::Invoke(const char* path, const google::protobuf::Message& request,
                                      v1::RequestId* id, absl::Duration extra_time, uint32_t level,
                                      google::protobuf::Message& response) {
  const std::string method = path;  // gRPC may keep a pointer to it
  return client_.Invoke({.path = method,
                         .request = &request,
                         .id = id,
                         .response = &response,
                         .extra_time = extra_time,
                         .canceller = canceller_.get(),
                         .level = level});
}

}  // namespace blixard::rpc
