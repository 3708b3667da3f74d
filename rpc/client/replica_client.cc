#include "rpc/client/replica_client.h"

#include <grpcpp/grpcpp.h>

#include "absl/strings/str_cat.h"
#include "rpc/client/limited_context.h"
#include "rpc/client/replica_stubs.h"
#include "rpc/client/steady_timer.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kPageSize = 5000;

}  // namespace

struct ReplicaClient::Stubs {
  Stubs(const std::string& address, const TlsFiles& tls) : replica(address, tls) {}

  enum class IfNobodyListens { kWait, kFail };

  template <class Response, class Call>
  absl::StatusOr<Response> Ask(absl::Duration timeout, Call call,
                               IfNobodyListens then = IfNobodyListens::kWait) {
    Response response;
    if (absl::Status status = AskInto(response, timeout, call, then); !status.ok()) return status;
    return response;
  }

  // Calls `call(stubs, context, &response)` with a deadline.
  absl::Status AskInto(auto& response, absl::Duration timeout, auto call, IfNobodyListens then) {
    const SteadyTime deadline = After(timeout);
    const auto stubs = replica.Get(timeout);
    if (!stubs.ok()) return stubs.status();
    const LimitedContext context(TimeUntil(deadline));
    context.get()->set_wait_for_ready(then == IfNobodyListens::kWait);
    const grpc::Status status = context.Explain(call(**stubs, context.get(), &response));
    if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
      // It may be far away, or busy: that is all there is to say of it.
      return absl::DeadlineExceededError(
          absl::StrCat("no response within ", absl::FormatDuration(timeout)));
    }
    return status.ok() ? absl::OkStatus() : FromGrpcStatus(status);
  }

  // Asks for page after page until one names no next.
  template <class Request, class Response, class Visit>
  absl::Status Walk(absl::Duration timeout,
                    grpc::Status (v1::Placement::Stub::*list)(grpc::ClientContext*, const Request&,
                                                              Response*),
                    Visit visit) {
    Request request;
    request.set_page_size(kPageSize);
    request.set_consistency(v1::CONSISTENCY_STALE);
    do {
      const absl::StatusOr<Response> page = Ask<Response>(
          timeout,
          [&](const ReplicaStubs::Stubs& stubs, grpc::ClientContext* context, Response* response) {
            return (*stubs.placement.*list)(context, request, response);
          });
      if (!page.ok()) return page.status();
      visit(*page);
      request.set_page_token(page->next_page_token());
    } while (request.page_token() != 0);
    return absl::OkStatus();
  }

  static grpc::Status CallGetStatus(const ReplicaStubs::Stubs& stubs, grpc::ClientContext* context,
                                    v1::ReplicaStatus* response) {
    return stubs.cluster->GetStatus(context, v1::GetStatusRequest(), response);
  }

  ReplicaStubs replica;
};

ReplicaClient::ReplicaClient(const std::string& address, absl::Duration timeout,
                             const TlsFiles& tls)
    : address_(address), timeout_(timeout), stubs_(std::make_unique<Stubs>(address, tls)) {}

ReplicaClient::~ReplicaClient() = default;

absl::StatusOr<v1::ReplicaStatus> ReplicaClient::GetStatus() {
  return stubs_->Ask<v1::ReplicaStatus>(timeout_, Stubs::CallGetStatus);
}

absl::StatusOr<v1::ReplicaStatus> ReplicaClient::GetStatusNow() {
  return stubs_->Ask<v1::ReplicaStatus>(timeout_, Stubs::CallGetStatus,
                                        Stubs::IfNobodyListens::kFail);
}

absl::Status ReplicaClient::GetStatusNow(v1::ReplicaStatus& status) {
  return stubs_->AskInto(status, timeout_, Stubs::CallGetStatus, Stubs::IfNobodyListens::kFail);
}

absl::StatusOr<v1::ListMembersResponse> ReplicaClient::ListMembers() {
  return stubs_->Ask<v1::ListMembersResponse>(
      timeout_,
      [&](const ReplicaStubs::Stubs& stubs, grpc::ClientContext* context,
          v1::ListMembersResponse* response) {
        return stubs.membership->ListMembers(context, v1::ListMembersRequest(), response);
      },
      Stubs::IfNobodyListens::kFail);
}

absl::Status ReplicaClient::ListVms(const std::function<void(const v1::Vm&)>& visit) {
  return stubs_->Walk(timeout_, &v1::Placement::Stub::ListVms,
                      [&](const v1::ListVmsResponse& page) {
                        for (const v1::Vm& vm : page.vms()) visit(vm);
                      });
}

absl::Status ReplicaClient::ListNodes(const std::function<void(const v1::Node&)>& visit) {
  return stubs_->Walk(timeout_, &v1::Placement::Stub::ListNodes,
                      [&](const v1::ListNodesResponse& page) {
                        for (const v1::Node& node : page.nodes()) visit(node);
                      });
}

}  // namespace blixard::rpc
