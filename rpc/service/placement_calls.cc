#include "rpc/service/placement_calls.h"

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "memory_optimization/object_pool.h"
#include "rpc/service/change_outcomes.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

grpc::Status OverloadedStatus(const char* what) {
  return BusyStatus(
      absl::StrCat("too many ", what, " are under way; nothing was done, retry later"));
}

ChangeRefusal RefusalOf(const absl::Status& refused) {
  switch (refused.code()) {
    case absl::StatusCode::kFailedPrecondition:
      return ChangeRefusal::kNotLeader;
    case absl::StatusCode::kResourceExhausted:
      return ChangeRefusal::kOverloaded;
    case absl::StatusCode::kUnavailable:
      return ChangeRefusal::kStopped;
    default:
      return ChangeRefusal::kBadInput;
  }
}

}  // namespace

// Waits for the proposal of one call. Pooled: gRPC's objects stay valid until Finish.
template <class Call, class Response>
class PlacementCalls::Pending : public raft::ProposalListener {
 public:
  static memory::ObjectPool<Pending>& Pool() {
    static auto& pool = *new memory::ObjectPool<Pending>(
        "pending_call", {.min_size = 64,
                         .max_size = raft::kMaxLiveProposals,
                         .on_exhausted = memory::OnExhausted::kHeap});
    return pool;
  }

  // Takes `body_bytes` of those that may be under way, until it ends.
  void Expect(PlacementCalls& calls, size_t body_bytes, Call* call, Response* response) {
    calls_ = &calls;
    body_bytes_ = body_bytes;
    call_ = call;
    response_ = response;
  }

  void OnProposalEnd(const raft::RaftProposal& proposal, raft::ProposalEnd end) override {
    const grpc::Status status = AnswerTo(proposal, end);
    Call* const call = call_;
    Pool().Attach(this).Reset();
    call->Finish(status);
  }

  void Reset() {
    if (body_bytes_ > 0) calls_->body_bytes_.fetch_sub(body_bytes_, std::memory_order_relaxed);
    calls_ = nullptr;
    body_bytes_ = 0;
    call_ = nullptr;
    response_ = nullptr;
  }

 private:
  grpc::Status AnswerTo(const raft::RaftProposal& proposal, raft::ProposalEnd end) const {
    switch (end) {
      case raft::ProposalEnd::kCommitted:
        break;
      case raft::ProposalEnd::kRefused:
        calls_->counts_.CountRefusal(ChangeRefusal::kNotLeader);
        return NotLeaderStatus(calls_->find_leader_());
      case raft::ProposalEnd::kUnknown:
        calls_->counts_.CountRefusal(ChangeRefusal::kUnknown);
        return {grpc::StatusCode::UNAVAILABLE,
                "leadership was lost before the outcome was known: retry with the same request_id"};
    }
    const absl::StatusOr<scheduler::Request> request = scheduler::DecodeRequest(proposal.request);
    if (!request.ok()) return ToGrpcStatus(absl::InternalError(request.status().message()));
    calls_->counts_.CountOutcome(*request, proposal.outcome);
    return Answer(proposal.outcome, *request, response_);
  }

  PlacementCalls* calls_ = nullptr;
  size_t body_bytes_ = 0;
  Call* call_ = nullptr;
  Response* response_ = nullptr;
};

template <class Call, class Response>
void PlacementCalls::Start(const scheduler::Request& request, Call* call, Response* response) {
  if (absl::Status valid = scheduler::ValidateRequest(request); !valid.ok()) {
    counts_.CountRefusal(ChangeRefusal::kBadInput);
    return call->Finish(ToGrpcStatus(valid));
  }
  memory::Pooled<raft::RaftProposal> proposal = raft::AcquireRaftProposal();
  if (!proposal) {
    counts_.CountRefusal(ChangeRefusal::kOverloaded);
    return call->Finish(OverloadedStatus("requests"));
  }
  scheduler::EncodeRequest(request, &proposal->request);
  using Waiter = Pending<Call, Response>;
  memory::Pooled<Waiter> pending = Waiter::Pool().Acquire();
  const size_t body = request.body.size();
  pending->Expect(*this, body, call, response);
  const bool has_room =
      body == 0 ||
      body_bytes_.fetch_add(body, std::memory_order_relaxed) + body <= kMaxBodyBytesUnderWay;
  proposal->listener = pending.get();
  Waiter* const waiting = pending.Detach();  // comes back in OnProposalEnd
  const absl::Status queued =
      has_room ? replica_.Propose(proposal) : absl::ResourceExhaustedError("");
  if (queued.ok()) return;
  Waiter::Pool().Attach(waiting).Reset();
  counts_.CountRefusal(RefusalOf(queued));
  call->Finish(has_room ? RefusedStatus(queued) : OverloadedStatus("large requests"));
}

grpc::Status PlacementCalls::RefusedStatus(const absl::Status& refused) const {
  if (absl::IsFailedPrecondition(refused)) return NotLeaderStatus(find_leader_());
  return ToGrpcStatus(refused);
}

template void PlacementCalls::Start(const scheduler::Request&, grpc::ServerUnaryReactor*,
                                    v1::RegisterNodeResponse*);
template void PlacementCalls::Start(const scheduler::Request&, grpc::ServerUnaryReactor*,
                                    v1::RemoveNodeResponse*);
template void PlacementCalls::Start(const scheduler::Request&, grpc::ServerUnaryReactor*,
                                    v1::UpdateNodeResponse*);
template void PlacementCalls::Start(const scheduler::Request&, grpc::ServerUnaryReactor*,
                                    v1::CreateVmResponse*);
template void PlacementCalls::Start(const scheduler::Request&, grpc::ServerUnaryReactor*,
                                    v1::DeleteVmResponse*);
template void PlacementCalls::Start(const scheduler::Request&, grpc::ServerUnaryReactor*,
                                    v1::UpdateVmResponse*);
template void PlacementCalls::Start(const scheduler::Request&, grpc::ServerUnaryReactor*,
                                    v1::SetGroupResponse*);
template void PlacementCalls::Start(const scheduler::Request&, grpc::ServerUnaryReactor*,
                                    v1::SetQuotaResponse*);
template void PlacementCalls::Start(const scheduler::Request&, BatchCall*, v1::PlaceVmsResponse*);

}  // namespace blixard::rpc
