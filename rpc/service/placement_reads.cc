#include "rpc/service/placement_reads.h"

#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "memory_optimization/object_pool.h"
#include "rpc/client/placement_methods.h"
#include "rpc/service/placement_answers.h"
#include "rpc/service/placement_questions.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc {
namespace {

grpc::Status RefusedStatus(const absl::Status& refused) {
  if (!absl::IsUnavailable(refused)) return ToGrpcStatus(refused);
  return {grpc::StatusCode::UNAVAILABLE, absl::StrCat(refused.message(), "; try another replica")};
}

// The others take long enough to need a thread of their own: whoever reads the requests has more
// clients.
template <class Request>
constexpr bool kIsShort = std::is_same_v<Request, v1::GetVmRequest>;

template <class Request>
constexpr bool kIsQuestion =
    std::is_same_v<Request, v1::ExplainVmRequest> || std::is_same_v<Request, v1::TryVmsRequest> ||
    std::is_same_v<Request, v1::CountVmsRequest>;

}  // namespace

grpc::Status UnconfirmedReadStatus() {
  return {grpc::StatusCode::UNAVAILABLE,
          "no leader confirmed the read in time; an election may be in progress. Retry here or on "
          "another replica, or allow a stale read (--stale, CONSISTENCY_STALE)"};
}

// Pooled: gRPC's objects, the request among them, stay valid until Finish.
template <class Request, class Response>
class PlacementReads::Call final : public PlacementReads::Waiting {
 public:
  static memory::ObjectPool<Call>& Pool() {
    static auto& pool = *new memory::ObjectPool<Call>(
        "waiting_read", {.min_size = 16,
                         .max_size = kIsQuestion<Request> ? kMaxWaitingQuestions : kMaxWaitingReads,
                         .on_exhausted = memory::OnExhausted::kFail});
    return pool;
  }

  void Expect(PlacementReads& reads, const Request& request, ServerCall* call, Response* response) {
    reads_ = &reads;
    request_ = &request;
    call_ = call;
    response_ = response;
  }

  void OnReadEnd(uint64_t, raft::ReadEnd end, raft::LogIndex) override {
    end_ = end;
    reads_->OnEnd(this, kIsShort<Request>);
  }

  void Finish() override {
    grpc::Status status = Respond();
    ServerCall* const call = call_;
    Pool().Attach(this).Reset();
    call->Finish(std::move(status));
  }

  void Reset() {
    reads_ = nullptr;
    request_ = nullptr;
    call_ = nullptr;
    response_ = nullptr;
  }

 private:
  grpc::Status Respond() {
    if (call_->context().is_cancelled()) return grpc::Status::CANCELLED;
    if (end_ != raft::ReadEnd::kReady) return UnconfirmedReadStatus();
    if constexpr (kIsQuestion<Request>) {
      return AnswerRead(reads_->planner_, call_->context(), *request_, response_);
    } else {
      return AnswerRead(reads_->state_, *request_, response_);
    }
  }

  PlacementReads* reads_ = nullptr;
  const Request* request_ = nullptr;
  ServerCall* call_ = nullptr;
  Response* response_ = nullptr;
  raft::ReadEnd end_ = raft::ReadEnd::kRefused;
};

PlacementReads::PlacementReads(std::function<absl::Status(const raft::ReadRequest&)> ask,
                               const scheduler::PlacementPlanner& planner)
    : ask_(std::move(ask)),
      planner_(planner),
      state_(planner.applied()),
      lane_(
          [](std::vector<Waiting*>& calls) {
            for (Waiting* call : calls) call->Finish();
          },
          [](std::vector<Waiting*>& calls) { calls.clear(); }) {}

template <class Request, class Response>
void PlacementReads::Start(const Request& request, ServerCall* call, Response* response) {
  if (absl::Status valid = CheckRead(request); !valid.ok()) {
    return call->Finish(ToGrpcStatus(valid));
  }
  const bool is_stale = request.consistency() == v1::CONSISTENCY_STALE;
  if constexpr (kIsShort<Request>) {
    if (is_stale) return call->Finish(AnswerRead(state_, request, response));
  }
  using Waiter = Call<Request, Response>;
  memory::Pooled<Waiter> waiter = Waiter::Pool().Acquire();
  if (!waiter) {
    return call->Finish(BusyStatus("too many reads are pending; nothing was done, retry later"));
  }
  waiter->Expect(*this, request, call, response);
  Waiter* const waiting = waiter.Detach();  // comes back in Finish
  waiting_.fetch_add(1, std::memory_order_relaxed);
  if (is_stale) return waiting->OnReadEnd(0, raft::ReadEnd::kReady, {});
  if (absl::Status asked = ask_({.listener = waiting}); !asked.ok()) {
    waiting_.fetch_sub(1, std::memory_order_relaxed);
    Waiter::Pool().Attach(waiting).Reset();
    call->Finish(RefusedStatus(asked));
  }
}

// A lone short read is answered where it is told of: waking a thread would cost it more.
void PlacementReads::OnEnd(Waiting* call, bool is_short) {
  const bool is_alone = waiting_.fetch_sub(1, std::memory_order_relaxed) == 1;
  if (is_alone && is_short) return call->Finish();
  std::lock_guard lock(mutex_);
  ended_.push_back(call);
  lane_.Submit(ended_);
}

#define BLIXARD_INSTANTIATE(name) \
  template void PlacementReads::Start(const v1::name##Request&, ServerCall*, v1::name##Response*);
BLIXARD_STATE_READS(BLIXARD_INSTANTIATE)
BLIXARD_WHAT_IF_QUERIES(BLIXARD_INSTANTIATE)
#undef BLIXARD_INSTANTIATE

}  // namespace blixard::rpc
