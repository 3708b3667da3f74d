// Errors on the wire: absl::Status as gRPC status, and in its details what programs read: why, when
// to ask again, and who leads.
#ifndef BLIXARD_RPC_STATUS_ERROR_STATUS_H_
#define BLIXARD_RPC_STATUS_ERROR_STATUS_H_

#include <grpcpp/support/status.h>

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "rpc/proto/cluster.pb.h"

namespace blixard::rpc {

// Same code, same message; what is refused for its input has the reason INVALID, for want of room
// BUSY, and what names something that is not there NOT_FOUND.
grpc::Status ToGrpcStatus(const absl::Status& status);
absl::Status FromGrpcStatus(const grpc::Status& status);

// What programs go by (docs/calling.md has all of them) as google.rpc.ErrorInfo in the details of
// `status`; with a delay also google.rpc.RetryInfo: nothing was done, and later it may be.
grpc::Status WithReason(const grpc::Status& status, absl::string_view reason,
                        absl::Duration retry_delay = absl::ZeroDuration());

// RESOURCE_EXHAUSTED with the reason BUSY.
grpc::Status BusyStatus(absl::string_view message,
                        absl::Duration retry_delay = absl::Milliseconds(100));

// UNAVAILABLE with the reason NOT_EXECUTED: the call has changed nothing, and may be sent again.
grpc::Status NotExecutedStatus(absl::string_view message);
bool IsNotExecuted(const grpc::Status& status);

// Empty or 0 for a status without.
std::string FindReason(const grpc::Status& status);
absl::Duration FindRetryDelay(const grpc::Status& status);

// Request header. With any non-empty value, a follower responds NotLeader instead of forwarding the
// write. For clients that track the leader themselves.
inline constexpr char kNoForwardHeader[] = "blixard-no-forward";

// FAILED_PRECONDITION with `not_leader` in the error details.
grpc::Status NotLeaderStatus(const v1::NotLeader& not_leader);

// What NotLeaderStatus put into `status`; nothing for every other status.
std::optional<v1::NotLeader> FindNotLeader(const grpc::Status& status);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_STATUS_ERROR_STATUS_H_
