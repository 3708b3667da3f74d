// A client's calls, callbacks and watches in progress, and the request IDs of its writes. Not
// public API.
#ifndef BLIXARD_RPC_CLIENT_OPEN_CALLS_H_
#define BLIXARD_RPC_CLIENT_OPEN_CALLS_H_

#include <algorithm>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <stop_token>
#include <thread>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "rpc/client/callback_queue.h"
#include "rpc/client/open_numbers.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc::internal {

inline absl::Status WatchCancelledError() {
  return absl::CancelledError("the watch was cancelled");
}

// Thread-safe.
class OpenCalls {
 public:
  explicit OpenCalls(absl::Duration call_timeout);

  // Over all attempts. The cluster remembers a write for an hour at most.
  absl::Duration read_timeout() const { return read_timeout_; }
  absl::Duration write_timeout() const { return std::min(read_timeout_, absl::Seconds(3600 - 1)); }

  void BeginCall();
  void EndCall();
  CallbackQueue& callbacks() { return callbacks_; }

  // Calls `watch` with a token that `stop` and Close both trigger.
  absl::Status RunWatch(const std::stop_token& stop,
                        absl::FunctionRef<absl::Status(const std::stop_token&)> watch);

  // Stops the watches, and waits for them, the callbacks and the calls, except for those that need
  // the calling thread.
  void Close();

  void BeginWrite(v1::RequestId& id);
  void EndWrite(uint64_t sequence);

 private:
  const absl::Duration read_timeout_;
  const uint64_t client_id_;
  std::stop_source closing_;
  CallbackQueue callbacks_;

  std::mutex mutex_;
  std::condition_variable idle_;
  size_t calls_ = 0;
  std::vector<std::thread::id> watchers_;
  OpenNumbers writes_;
};

}  // namespace blixard::rpc::internal

#endif  // BLIXARD_RPC_CLIENT_OPEN_CALLS_H_
