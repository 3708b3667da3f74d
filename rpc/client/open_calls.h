// A client's calls in progress, and the request IDs of its writes. Not public API.
#ifndef BLIXARD_RPC_CLIENT_OPEN_CALLS_H_
#define BLIXARD_RPC_CLIENT_OPEN_CALLS_H_

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>

#include "absl/time/time.h"
#include "rpc/client/open_numbers.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::internal {

// Thread-safe.
class OpenCalls {
 public:
  // A `client_id` of 0 is replaced by a random one.
  OpenCalls(uint64_t client_id, absl::Duration call_timeout);

  // Over all attempts. The cluster remembers a write for an hour at most.
  absl::Duration read_timeout() const { return read_timeout_; }
  absl::Duration write_timeout() const { return std::min(read_timeout_, absl::Seconds(3600 - 1)); }

  void BeginCall();
  void EndCall();
  void AwaitIdle();

  void BeginWrite(v1::RequestId& id);
  void EndWrite(uint64_t sequence);

 private:
  const absl::Duration read_timeout_;
  uint64_t client_id_;

  std::mutex mutex_;
  std::condition_variable idle_;
  size_t calls_ = 0;
  OpenNumbers writes_;
};

}  // namespace blixard::rpc::internal

#endif  // BLIXARD_RPC_CLIENT_OPEN_CALLS_H_
