// Carries calls from a client to a server in the same process. Not public API.
#ifndef BLIXARD_RPC_NET_LOCAL_CHANNEL_H_
#define BLIXARD_RPC_NET_LOCAL_CHANNEL_H_

#include <grpcpp/support/status.h>

#include <chrono>
#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// One attempt at a call that has one request. Its owner keeps it alive and unchanged until OnEnd.
// The channel calls its methods one at a time, on its own thread.
class LocalCall {
 public:
  using Clock = std::chrono::steady_clock;

  virtual ~LocalCall() = default;

  // After either has become true, call LocalChannel::Wake.
  virtual bool IsCancelled() const = 0;
  virtual bool IsReadyForResponse() const { return true; }

  virtual void OnResponse(absl::string_view message) = 0;
  // The last event. It may start the call again, or destroy it.
  virtual void OnEnd(const grpc::Status& status) = 0;

  absl::string_view path;  // "/blixard.v1.Placement/GetVm"
  std::string request;     // serialized
  Clock::time_point not_before;
  Clock::time_point deadline = Clock::time_point::max();
};

// Thread-safe, and never blocks.
class LocalChannel {
 public:
  virtual ~LocalChannel() = default;

  // False, without any event: the server has stopped.
  virtual bool Start(LocalCall& call) = 0;
  virtual void Wake() = 0;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_LOCAL_CHANNEL_H_
