// The metadata of a call: its caller, headers, deadline and cancellation.
#ifndef BLIXARD_RPC_SERVER_CALL_CONTEXT_H_
#define BLIXARD_RPC_SERVER_CALL_CONTEXT_H_

#include <grpcpp/support/status.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/net/certificates.h"
#include "rpc/server/client_limits.h"
#include "rpc/server/request_head.h"

namespace google::protobuf {
class Message;
}  // namespace google::protobuf

namespace blixard::rpc {

// Where a call comes from. For a forwarded call this describes the original client.
struct CallOrigin {
  std::string address = {};  // "ipv4:10.0.0.1:4242", as gRPC writes it
  std::string host = {};     // the same without the port: a client may have several connections
  bool is_secured = false;
  ShownCertificate certificate = {};  // of a secured connection
  std::string forwarded_by = {};      // address of the forwarding replica; empty for a direct call
  bool continues_stream = false;      // a forwarded message that is not the first of its stream
  bool is_local = false;              // it comes from this process
};

class CallContext {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr Clock::time_point kNoDeadline = Clock::time_point::max();

  // `origin` and `head` outlive the context.
  CallContext(const CallOrigin& origin, const RequestHead& head,
              Clock::time_point deadline = kNoDeadline)
      : origin_(origin), head_(head), deadline_(deadline) {}

  const CallOrigin& origin() const { return origin_; }
  const RequestHead& head() const { return head_; }
  Clock::time_point deadline() const { return deadline_; }

  // True once the client cannot receive a response: it cancelled or disconnected, the deadline
  // passed, or the server aborted the call. Thread-safe and cheap enough to poll in a loop.
  bool is_cancelled() const { return is_cancelled_.load(std::memory_order_relaxed); }
  void Cancel() { is_cancelled_.store(true, std::memory_order_relaxed); }

  // Set when the call is admitted.
  ClientLimits::Place place;  // counts toward the client's limit until the call ends
  absl::string_view tenant;   // the only tenant that the caller may access; empty: all
  absl::string_view node;     // the only node that the caller may act for; empty: all
  // Keeps both alive across a reload of the tokens. Null if they point into origin().
  std::shared_ptr<const void> tenant_owner;

  // The latest request was forwarded, and the leader has audited its outcome.
  std::atomic<bool> is_audited_by_leader{false};

  // For the audit log: the results that a failing stream does not send, in the order of their
  // requests. Set before Finish.
  struct UnsentResult {
    grpc::Status status;
    const google::protobuf::Message* response;  // owned by the stream's handler
  };
  std::vector<UnsentResult> unsent_results;

 private:
  const CallOrigin& origin_;
  const RequestHead& head_;
  const Clock::time_point deadline_;
  std::atomic<bool> is_cancelled_{false};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_CONTEXT_H_
