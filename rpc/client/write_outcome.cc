#include "rpc/client/write_outcome.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "rpc/client/limited_context.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

constexpr absl::Duration kMinAttemptTime = absl::Milliseconds(500);

// Untyped, so that programs can link their own copy of the health proto.
struct HealthCheck {
  explicit HealthCheck(absl::Duration timeout) : context(timeout) {}

  LimitedContext context;
  grpc::Slice empty;
  grpc::ByteBuffer request{&empty, 1};
  grpc::ByteBuffer response;
};

// gRPC itself also reports RESOURCE_EXHAUSTED, e.g. for an oversized response. Only a replica
// attaches a reason.
bool IsRejection(const grpc::Status& error) {
  return FindNotLeader(error).has_value() || IsNotExecuted(error) ||
         (error.error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED && !FindReason(error).empty());
}

}  // namespace

void EnsureConnected(const std::shared_ptr<grpc::Channel>& channel, absl::Duration timeout,
                     std::function<void(const grpc::Status&)> done) {
  if (channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY)
    return done(grpc::Status::OK);
  auto* const check = new HealthCheck(timeout);
  grpc::GenericStub(channel).UnaryCall(
      check->context.get(), "/grpc.health.v1.Health/Check", {}, &check->request, &check->response,
      [check, done = std::move(done)](const grpc::Status& ended) {
        const grpc::Status status = check->context.Explain(ended);
        delete check;
        // Any response counts, including UNIMPLEMENTED.
        const bool failed = status.error_code() == grpc::StatusCode::UNAVAILABLE ||
                            status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
        done(failed ? status : grpc::Status::OK);
      });
}

absl::Status TimeoutError(absl::Duration limit, int attempts, absl::string_view outcome) {
  return absl::DeadlineExceededError(absl::StrCat("timed out after ", absl::FormatDuration(limit),
                                                  " and ", attempts, " attempts, so ", outcome));
}

void WriteOutcome::RecordAttempt(const grpc::Status& error) {
  was_sent_ = true;
  if (!IsRejection(error)) may_be_applied_ = true;
}

bool WriteOutcome::HasTimeToRetry(absl::Duration remaining, absl::Duration timeout) const {
  const bool was_rejected = was_sent_ && !may_be_applied_;
  return remaining > (was_rejected ? std::min(timeout / 4, kMinAttemptTime) : absl::ZeroDuration());
}

std::string WriteOutcome::Describe(const LastAnswer& last_answer) const {
  if (!may_be_applied_) return absl::StrCat("nothing was done; ", last_answer.ToString());
  // A replica's message describes one attempt only.
  constexpr char kRejected[] = "this attempt was rejected";
  return absl::StrCat(
      "the outcome is unknown; ",
      absl::StrReplaceAll(last_answer.ToString(), {{"nothing was done", kRejected},
                                                   {"the request was not executed", kRejected},
                                                   {"nothing was changed", kRejected}}));
}

absl::Status WriteOutcome::Qualify(const absl::Status& error) const {
  const bool precedes_deduplication = absl::IsUnauthenticated(error) ||
                                      absl::IsPermissionDenied(error) ||
                                      absl::IsUnimplemented(error) || absl::IsInternal(error);
  if (!may_be_applied_ || !precedes_deduplication) return error;
  return {error.code(),
          absl::StrCat(error.message(), "; the outcome of an earlier attempt is unknown")};
}

}  // namespace blixard::rpc
