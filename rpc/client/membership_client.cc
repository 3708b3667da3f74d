#include "rpc/client/membership_client.h"

#include <glog/logging.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <future>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "rpc/client/endpoints.h"
#include "rpc/client/last_answer.h"
#include "rpc/client/limited_context.h"
#include "rpc/client/replica_stubs.h"
#include "rpc/client/steady_timer.h"
#include "rpc/client/write_outcome.h"
#include "rpc/net/host_port.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

constexpr absl::Duration kAttemptTimeout = absl::Seconds(5);
constexpr absl::Duration kPause = absl::Milliseconds(100);
constexpr absl::Duration kTransferPatience = absl::Seconds(10);
constexpr absl::StatusCode kNothingMeansDone = absl::StatusCode::kOk;

using Stub = v1::Membership::Stub;
enum class CallKind { kRead, kWrite };

grpc::Status AwaitConnection(const ReplicaStubs::Stubs& stubs, absl::Duration timeout) {
  const auto result = std::make_shared<std::promise<grpc::Status>>();
  EnsureConnected(stubs.channel, timeout,
                  [result](const grpc::Status& status) { result->set_value(status); });
  return result->get_future().get();
}

// Asks the leader until its answer is final or `timeout` is over. An error of code `means_done` is
// a success when nobody knows what became of an attempt before it.
template <class Ask>
absl::Status AskLeader(Endpoints& endpoints, absl::Duration timeout, const Ask& ask,
                       absl::StatusCode means_done, CallKind kind = CallKind::kWrite) {
  const SteadyTime give_up_at = After(timeout);
  const auto attempt_timeout = [&] { return std::min(TimeUntil(give_up_at), kAttemptTimeout); };
  const bool is_write = kind == CallKind::kWrite;
  WriteOutcome outcome;
  LastAnswer last_answer;
  while (true) {
    const Endpoints::Endpoint* const endpoint = endpoints.Leader();
    const auto stubs = endpoint->stubs->Get(Endpoints::kLookupPatience);
    grpc::Status answer =
        stubs.ok() ? grpc::Status::OK : NotExecutedStatus(stubs.status().message());
    if (answer.ok() && is_write) answer = AwaitConnection(**stubs, attempt_timeout());
    const bool is_sent = answer.ok();
    if (is_sent) {
      const LimitedContext context(attempt_timeout());
      context.get()->AddMetadata(kNoForwardHeader, "1");
      answer = context.Explain(ask(*(*stubs)->membership, context.get()));
    }
    const absl::Status status = FromGrpcStatus(answer);
    if (status.ok()) return status;
    if (outcome.may_be_applied() && status.code() == means_done) return absl::OkStatus();
    const Endpoints::Meaning meaning = endpoints.Learn(endpoint, answer);
    if (meaning == Endpoints::Meaning::kFinal) return outcome.Qualify(status);
    if (is_write && is_sent) outcome.RecordAttempt(answer);
    last_answer.Note(endpoint->address, status);
    absl::Status tls = endpoints.CheckHandshakes(last_answer);
    if (!tls.ok() && !outcome.may_be_applied()) return tls;
    if (!outcome.HasTimeToRetry(TimeUntil(give_up_at) - kPause, timeout)) {
      const std::string limit = absl::FormatDuration(timeout);
      return absl::DeadlineExceededError(
          is_write ? absl::StrCat("timed out after ", limit, " and ", outcome.Describe(last_answer))
                   : absl::StrCat("timed out after ", limit, "; ", last_answer.ToString()));
    }
    // After a redirect, too: two replicas may take each other for the leader.
    absl::SleepFor(kPause);
  }
}

template <class Request, class Response>
auto BindWrite(grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Response*),
               const Request& request) {
  return [method, request](Stub& stub, grpc::ClientContext* context) {
    Response response;
    return (stub.*method)(context, request, &response);
  };
}

}  // namespace

MembershipClient::MembershipClient(std::vector<std::string> endpoints, absl::Duration timeout,
                                   const TlsFiles& tls)
    : timeout_(timeout) {
  for (const std::string& endpoint : endpoints) CHECK(CheckHostPort("endpoints", endpoint).ok());
  endpoints_ = std::make_shared<Endpoints>(endpoints, tls);
}

absl::StatusOr<v1::ListMembersResponse> MembershipClient::List() {
  v1::ListMembersResponse response;
  const absl::Status listed = AskLeader(
      *endpoints_, timeout_,
      [&response](Stub& stub, grpc::ClientContext* context) {
        response.Clear();
        return stub.ListMembers(context, v1::ListMembersRequest(), &response);
      },
      kNothingMeansDone, CallKind::kRead);
  if (!listed.ok()) return listed;
  return response;
}

absl::Status MembershipClient::Add(uint64_t id, const std::string& address) {
  if (absl::Status valid = CheckReachable("address", address); !valid.ok()) return valid;
  v1::AddMemberRequest request;
  request.set_replica_id(id);
  request.set_address(UsualForm(address));
  return AskLeader(*endpoints_, timeout_, BindWrite(&Stub::AddMember, request),
                   absl::StatusCode::kAlreadyExists);
}

absl::Status MembershipClient::Promote(uint64_t id) {
  v1::PromoteMemberRequest request;
  request.set_replica_id(id);
  return AskLeader(*endpoints_, timeout_, BindWrite(&Stub::PromoteMember, request),
                   absl::StatusCode::kAlreadyExists);
}

absl::Status MembershipClient::Remove(uint64_t id) {
  v1::RemoveMemberRequest request;
  request.set_replica_id(id);
  return AskLeader(*endpoints_, timeout_, BindWrite(&Stub::RemoveMember, request),
                   absl::StatusCode::kNotFound);
}

absl::StatusOr<uint64_t> MembershipClient::Transfer(uint64_t to) {
  const absl::StatusOr<v1::ListMembersResponse> before = List();
  if (!before.ok()) return before.status();
  if (to != 0 && before->leader_id() == to) return to;
  v1::TransferLeadershipRequest request;
  request.set_replica_id(to);
  const absl::Status asked = AskLeader(
      *endpoints_, timeout_, BindWrite(&Stub::TransferLeadership, request), kNothingMeansDone);
  if (!asked.ok()) return asked;
  const SteadyTime give_up_at = After(std::min(timeout_, kTransferPatience));
  while (TimeUntil(give_up_at) > absl::ZeroDuration()) {
    const absl::StatusOr<v1::ListMembersResponse> now = List();
    if (!now.ok()) {
      return absl::Status(
          now.status().code(),
          absl::StrCat("the transfer started and its outcome is unknown; listing members: ",
                       now.status().message()));
    }
    const bool moved = to != 0 ? now->leader_id() == to : now->leader_id() != before->leader_id();
    if (moved) return now->leader_id();
    absl::SleepFor(kPause);
  }
  return absl::UnavailableError(
      absl::StrCat("the leadership transfer from replica ", before->leader_id(),
                   " did not complete; check blixardctl cluster members and retry"));
}

}  // namespace blixard::rpc
