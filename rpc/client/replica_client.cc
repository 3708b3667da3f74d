#include "rpc/client/replica_client.h"

#include <grpcpp/grpcpp.h>

#include "absl/strings/str_cat.h"
#include "rpc/client/limited_context.h"
#include "rpc/net/channel.h"
#include "rpc/proto/cluster.grpc.pb.h"
#include "rpc/proto/membership.grpc.pb.h"
#include "rpc/proto/placement.grpc.pb.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kPageSize = 5000;

}  // namespace

struct ReplicaClient::Stubs {
  explicit Stubs(const std::shared_ptr<grpc::Channel>& channel)
      : placement(v1::Placement::NewStub(channel)),
        cluster(v1::Cluster::NewStub(channel)),
        membership(v1::Membership::NewStub(channel)) {}

  enum class IfNobodyListens { kWait, kFail };

  template <class Response, class Call>
  static absl::StatusOr<Response> Ask(absl::Duration timeout, Call call,
                                      IfNobodyListens then = IfNobodyListens::kWait) {
    Response response;
    if (absl::Status status = AskInto(response, timeout, call, then); !status.ok()) return status;
    return response;
  }

  // Calls `call(context, &response)` with a deadline.
  static absl::Status AskInto(auto& response, absl::Duration timeout, auto call,
                              IfNobodyListens then) {
    const LimitedContext context(timeout);
    context.get()->set_wait_for_ready(then == IfNobodyListens::kWait);
    const grpc::Status status = context.Explain(call(context.get(), &response));
    if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
      // It may be far away, or busy: that is all there is to say of it.
      return absl::DeadlineExceededError(
          absl::StrCat("no response within ", absl::FormatDuration(timeout)));
    }
    return status.ok() ? absl::OkStatus() : FromGrpcStatus(status);
  }

  // Asks for page after page until one names no next.
  template <class Request, class Response, class Call, class Visit>
  static absl::Status Walk(absl::Duration timeout, Call call, Visit visit) {
    Request request;
    request.set_page_size(kPageSize);
    request.set_consistency(v1::CONSISTENCY_STALE);
    do {
      const absl::StatusOr<Response> page =
          Ask<Response>(timeout, [&](grpc::ClientContext* context, Response* response) {
            return call(context, request, response);
          });
      if (!page.ok()) return page.status();
      visit(*page);
      request.set_page_token(page->next_page_token());
    } while (request.page_token() != 0);
    return absl::OkStatus();
  }

  auto StatusCall() const {
    return [this](grpc::ClientContext* context, v1::ReplicaStatus* response) {
      return cluster->GetStatus(context, v1::GetStatusRequest(), response);
    };
  }

  const std::unique_ptr<v1::Placement::Stub> placement;
  const std::unique_ptr<v1::Cluster::Stub> cluster;
  const std::unique_ptr<v1::Membership::Stub> membership;
};

ReplicaClient::ReplicaClient(const std::string& address, absl::Duration timeout,
                             const TlsFiles& tls)
    : address_(address),
      timeout_(timeout),
      stubs_(std::make_unique<Stubs>(MakeChannel(address, Proxy::kIfAskedByGrpc, tls))) {}

ReplicaClient::~ReplicaClient() = default;

absl::StatusOr<v1::ReplicaStatus> ReplicaClient::GetStatus() {
  return Stubs::Ask<v1::ReplicaStatus>(timeout_, stubs_->StatusCall());
}

absl::StatusOr<v1::ReplicaStatus> ReplicaClient::GetStatusNow() {
  return Stubs::Ask<v1::ReplicaStatus>(timeout_, stubs_->StatusCall(),
                                       Stubs::IfNobodyListens::kFail);
}

absl::Status ReplicaClient::GetStatusNow(v1::ReplicaStatus& status) {
  return Stubs::AskInto(status, timeout_, stubs_->StatusCall(), Stubs::IfNobodyListens::kFail);
}

absl::StatusOr<v1::ListMembersResponse> ReplicaClient::ListMembers() {
  return Stubs::Ask<v1::ListMembersResponse>(
      timeout_,
      [&](grpc::ClientContext* context, v1::ListMembersResponse* response) {
        return stubs_->membership->ListMembers(context, v1::ListMembersRequest(), response);
      },
      Stubs::IfNobodyListens::kFail);
}

absl::Status ReplicaClient::ListVms(const std::function<void(const v1::Vm&)>& visit) {
  return Stubs::Walk<v1::ListVmsRequest, v1::ListVmsResponse>(
      timeout_,
      [&](grpc::ClientContext* context, const v1::ListVmsRequest& request,
          v1::ListVmsResponse* response) {
        return stubs_->placement->ListVms(context, request, response);
      },
      [&](const v1::ListVmsResponse& page) {
        for (const v1::Vm& vm : page.vms()) visit(vm);
      });
}

absl::Status ReplicaClient::ListNodes(const std::function<void(const v1::Node&)>& visit) {
  return Stubs::Walk<v1::ListNodesRequest, v1::ListNodesResponse>(
      timeout_,
      [&](grpc::ClientContext* context, const v1::ListNodesRequest& request,
          v1::ListNodesResponse* response) {
        return stubs_->placement->ListNodes(context, request, response);
      },
      [&](const v1::ListNodesResponse& page) {
        for (const v1::Node& node : page.nodes()) visit(node);
      });
}

}  // namespace blixard::rpc
