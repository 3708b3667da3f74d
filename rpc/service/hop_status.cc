#include "rpc/service/hop_status.h"

#include <glog/logging.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "raft/core/node_status.h"
#include "rpc/client/handshake_probe.h"
#include "rpc/service/access.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

constexpr char kNoLeaderMessage[] =
    "there is no leader, or leadership is changing; the request was not executed, retry it";
constexpr char kNotExecutedPrefix[] = "the request was not executed, retry it; ";

// gRPC itself produces these codes when the transport fails (statuscodes.md).
bool IsOutcomeUnknown(const grpc::Status& status) {
  switch (status.error_code()) {
    case grpc::StatusCode::CANCELLED:
    case grpc::StatusCode::UNKNOWN:
    case grpc::StatusCode::INTERNAL:
    case grpc::StatusCode::UNAVAILABLE:
      return true;
    case grpc::StatusCode::RESOURCE_EXHAUSTED:
      return FindReason(status).empty();
    default:
      return false;
  }
}

}  // namespace

grpc::Status NoLeaderStatus() { return NotExecutedStatus(kNoLeaderMessage); }

grpc::Status WithAwaitedFounders(const grpc::Status& refusal,
                                 const std::vector<raft::ReplicaId>& awaited) {
  if (awaited.empty()) return refusal;
  return {refusal.error_code(),
          absl::StrCat(refusal.error_message(), ". This replica ",
                       raft::DescribeAwaitedFounders(awaited)),
          refusal.error_details()};
}

bool IsHopRejected(const grpc::Status& status) { return FindReason(status) == kNotAReplicaReason; }

grpc::Status ClientStatus(const grpc::Status& status, const v1::NotLeader& leader,
                          CallContext& call) {
  if (status.ok()) {
    call.is_audited_by_leader = true;
    return status;
  }
  if (IsHopRejected(status)) {
    const std::string reason =
        absl::StrCat("replica ", leader.leader_id(),
                     " rejected the forwarding replica's certificate: ", status.error_message());
    LOG_EVERY_T(WARNING, 10) << "cannot forward: " << reason;
    return NotExecutedStatus(absl::StrCat(kNotExecutedPrefix, reason));
  }
  // gRPC gives this error only to a call that it has not put on any connection.
  if (status.error_code() == grpc::StatusCode::UNAVAILABLE &&
      IsConnectError(status.error_message())) {
    return NotExecutedStatus(absl::StrCat(kNotExecutedPrefix, "cannot reach the leader, replica ",
                                          leader.leader_id(), ": ", status.error_message()));
  }
  if (IsNotExecuted(status)) return status;
  if (FindNotLeader(status).has_value()) return NoLeaderStatus();
  if (IsOutcomeUnknown(status)) {
    return {grpc::StatusCode::UNAVAILABLE,
            absl::StrCat("the outcome of the request forwarded to replica ", leader.leader_id(),
                         " is unknown; retry with the same request_id: ", status.error_message())};
  }
  call.is_audited_by_leader = status.error_code() != grpc::StatusCode::DEADLINE_EXCEEDED;
  return status;
}

}  // namespace blixard::rpc
