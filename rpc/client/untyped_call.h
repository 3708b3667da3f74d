// How OperationsClient passes a call to the retry loop of PlacementClient. Not public API.
#ifndef BLIXARD_RPC_CLIENT_UNTYPED_CALL_H_
#define BLIXARD_RPC_CLIENT_UNTYPED_CALL_H_

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "absl/time/time.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

namespace internal {

// Cancels a set of attempts. Thread-safe.
class Canceller {
 public:
  void Cancel();
  bool is_cancelled() const { return is_cancelled_.load(); }

  // Cancels `context` now or when Cancel is called, unless it has been destroyed by then.
  void Add(const std::shared_ptr<grpc::ClientContext>& context);

 private:
  std::atomic<bool> is_cancelled_{false};
  std::mutex mutex_;
  std::vector<std::weak_ptr<grpc::ClientContext>> contexts_;  // guarded by mutex_
};

// The caller blocks until the call ends, so nothing is owned.
struct UntypedCall {
  const std::string& path;
  const google::protobuf::Message* request;
  v1::RequestId* id;  // within `request`; null if retries need none
  google::protobuf::Message* response;
  absl::Duration extra_time;  // added to the attempt and call timeouts
  Canceller* canceller;
  uint32_t level = 0;  // see field_levels.h

  void Send(const std::shared_ptr<grpc::Channel>& channel,
            const std::shared_ptr<grpc::ClientContext>& context,
            std::function<void(grpc::Status)> ended) const;
};

}  // namespace internal

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_UNTYPED_CALL_H_
