#include "rpc/status/error_status.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

constexpr char kNotLeaderUrl[] = "type.googleapis.com/blixard.v1.NotLeader";
constexpr char kErrorInfoUrl[] = "type.googleapis.com/google.rpc.ErrorInfo";
constexpr char kRetryInfoUrl[] = "type.googleapis.com/google.rpc.RetryInfo";
constexpr char kNotExecutedReason[] = "NOT_EXECUTED";

// `status` with one detail more.
template <class Message>
grpc::Status WithDetail(const grpc::Status& status, const char* url, const Message& message) {
  v1::ErrorStatus details;
  details.ParseFromString(status.error_details());  // ours, or none
  details.set_code(status.error_code());
  details.set_message(TruncateMessage(status.error_message()));
  v1::ErrorDetail& detail = *details.add_details();
  detail.set_type_url(url);
  detail.set_value(message.SerializeAsString());
  return {status.error_code(), details.message(), details.SerializeAsString()};
}

template <class Message>
std::optional<Message> FindDetail(const grpc::Status& status, const char* url) {
  v1::ErrorStatus details;
  if (status.error_details().empty() || !details.ParseFromString(status.error_details())) {
    return std::nullopt;
  }
  for (const v1::ErrorDetail& detail : details.details()) {
    Message message;
    if (detail.type_url() == url && message.ParseFromString(detail.value())) return message;
  }
  return std::nullopt;
}

}  // namespace

grpc::Status ToGrpcStatus(const absl::Status& status) {
  if (status.ok()) return grpc::Status::OK;
  if (absl::IsResourceExhausted(status)) return BusyStatus(status.message());
  grpc::Status plain(static_cast<grpc::StatusCode>(status.raw_code()),
                     std::string(status.message()));
  if (absl::IsInvalidArgument(status)) return WithReason(plain, "INVALID");
  return absl::IsNotFound(status) ? WithReason(plain, "NOT_FOUND") : plain;
}

absl::Status FromGrpcStatus(const grpc::Status& status) {
  return absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
}

grpc::Status NotLeaderStatus(const v1::NotLeader& not_leader) {
  const std::string message =
      not_leader.leader_id() == 0
          ? "this replica is not the leader and no leader is known; an election may be in progress"
          : absl::StrCat("this replica is not the leader; the leader is replica ",
                         not_leader.leader_id(), " at ", not_leader.leader_address());
  // The only detail, as clients expect it.
  return WithDetail({grpc::StatusCode::FAILED_PRECONDITION, message}, kNotLeaderUrl, not_leader);
}

std::optional<v1::NotLeader> FindNotLeader(const grpc::Status& status) {
  if (status.error_code() != grpc::StatusCode::FAILED_PRECONDITION) return std::nullopt;
  return FindDetail<v1::NotLeader>(status, kNotLeaderUrl);
}

grpc::Status WithReason(const grpc::Status& status, absl::string_view reason,
                        absl::Duration retry_delay) {
  v1::ErrorInfo info;
  info.set_reason(std::string(reason));
  info.set_domain("blixard.v1");
  grpc::Status reasoned = WithDetail(status, kErrorInfoUrl, info);
  if (retry_delay <= absl::ZeroDuration()) return reasoned;
  v1::RetryInfo retry;
  retry.mutable_retry_delay()->set_seconds(
      absl::IDivDuration(retry_delay, absl::Seconds(1), &retry_delay));
  retry.mutable_retry_delay()->set_nanos(
      static_cast<int32_t>(absl::ToInt64Nanoseconds(retry_delay)));
  return WithDetail(reasoned, kRetryInfoUrl, retry);
}

grpc::Status BusyStatus(absl::string_view message, absl::Duration retry_delay) {
  return WithReason({grpc::StatusCode::RESOURCE_EXHAUSTED, std::string(message)}, "BUSY",
                    retry_delay);
}

grpc::Status NotExecutedStatus(absl::string_view message) {
  return WithReason({grpc::StatusCode::UNAVAILABLE, std::string(message)}, kNotExecutedReason);
}

bool IsNotExecuted(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAVAILABLE &&
         FindReason(status) == kNotExecutedReason;
}

std::string FindReason(const grpc::Status& status) {
  return FindDetail<v1::ErrorInfo>(status, kErrorInfoUrl).value_or(v1::ErrorInfo()).reason();
}

absl::Duration FindRetryDelay(const grpc::Status& status) {
  const auto retry = FindDetail<v1::RetryInfo>(status, kRetryInfoUrl).value_or(v1::RetryInfo());
  return absl::Seconds(retry.retry_delay().seconds()) +
         absl::Nanoseconds(retry.retry_delay().nanos());
}

}  // namespace blixard::rpc
