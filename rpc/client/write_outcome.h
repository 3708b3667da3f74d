// Tracks whether a failed write may have been applied.
#ifndef BLIXARD_RPC_CLIENT_WRITE_OUTCOME_H_
#define BLIXARD_RPC_CLIENT_WRITE_OUTCOME_H_

#include <grpcpp/channel.h>
#include <grpcpp/support/status.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "rpc/client/last_answer.h"

namespace blixard::rpc {

// gRPC does not report whether a failed call was sent. So clients send a write only after this has
// succeeded, and from then on assume that it arrived.
//
// Calls `done` inline if the channel is connected. Otherwise a health check establishes the
// connection or obtains the reason why it fails, and `done` runs on a gRPC thread.
void EnsureConnected(const std::shared_ptr<grpc::Channel>& channel, absl::Duration timeout,
                     std::function<void(const grpc::Status&)> done);

// The error of a call that has no time left for another attempt.
absl::Status TimeoutError(absl::Duration limit, int attempts, absl::string_view outcome);

// Covers all attempts of one write. Not thread-safe.
class WriteOutcome {
 public:
  // Records a retriable error of an attempt that was handed to gRPC.
  void RecordAttempt(const grpc::Status& error);

  bool may_be_applied() const { return may_be_applied_; }

  // Whether to retry with `remaining` of `timeout` left. An attempt that the deadline cuts off
  // would turn a definite rejection into an unknown outcome.
  bool HasTimeToRetry(absl::Duration remaining, absl::Duration timeout) const;

  // "the outcome is unknown" or "nothing was done", followed by the last response.
  std::string Describe(const LastAnswer& last_answer) const;

  // Adds a caveat to a final error that says nothing about an earlier attempt.
  absl::Status Qualify(const absl::Status& error) const;

 private:
  bool was_sent_ = false;
  bool may_be_applied_ = false;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_WRITE_OUTCOME_H_
