#include "rpc/client/operations_client.h"

#include "rpc/client/untyped_call.h"

namespace blixard::rpc {

OperationsClient::OperationsClient(PlacementClient& client)
    : client_(client), canceller_(std::make_unique<internal::Canceller>()) {}

OperationsClient::~OperationsClient() = default;

void OperationsClient::Cancel() {
  canceller_->Cancel();
  client_.OnCancel();
}

absl::Status OperationsClient::Invoke(const char* path, const google::protobuf::Message& request,
                                      v1::RequestId* id, absl::Duration extra_time, uint32_t level,
                                      google::protobuf::Message& response) {
  const std::string method = path;  // gRPC may keep a pointer to it
  absl::Status status = client_.Invoke({.path = method,
                                        .request = &request,
                                        .id = id,
                                        .response = &response,
                                        .extra_time = extra_time,
                                        .canceller = canceller_.get(),
                                        .level = level});
  if (!absl::IsUnimplemented(status)) return status;
  return absl::UnimplementedError(
      "the replica does not support this method of cluster operations; upgrade every replica");
}

}  // namespace blixard::rpc
