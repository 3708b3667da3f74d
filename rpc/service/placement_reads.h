// The reads and what-if queries of the Placement service.
#ifndef BLIXARD_RPC_SERVICE_PLACEMENT_READS_H_
#define BLIXARD_RPC_SERVICE_PLACEMENT_READS_H_

#include <cstddef>
#include <string>
#include <type_traits>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/server/handler.h"
#include "rpc/service/placement_answers.h"
#include "rpc/service/placement_questions.h"
#include "rpc/service/read_queue.h"
#include "rpc/status/error_status.h"
#include "scheduler/replicated/leader/placement_planner.h"

namespace blixard::rpc {

inline constexpr size_t kMaxWaitingReads = 16'384;
inline constexpr size_t kMaxWaitingQueries = 192;

// Thread-safe. `planner` outlives it, and it outlives every call.
class PlacementReads {
 public:
  PlacementReads(const ReadSource& source, const scheduler::PlacementPlanner& planner)
      : planner_(planner), reads_(source, kMaxWaitingReads), queries_(source, kMaxWaitingQueries) {}

  // Validates `request`, fills in `response` and finishes `call` exactly once. What-if queries have
  // their own queue, so that they delay no other read.
  template <class Request, class Response>
  void Start(const Request& request, ServerCall* call, Response* response) {
    if (const absl::Status valid = CheckRead(request); !valid.ok())
      return call->Finish(ToGrpcStatus(valid));
    if constexpr (std::is_same_v<Request, v1::GetFeatureLevelRequest>) {
      const absl::string_view tenant = call->context().tenant;
      if (!tenant.empty()) response->set_caller_tenant(std::string(tenant));
    }
    if constexpr (requires { AnswerRead(planner_.applied(), request, response); }) {
      constexpr bool kIsLookup = std::is_same_v<Request, v1::GetVmRequest>;
      reads_.Start(
          *call, request.consistency(),
          [this, call, &request, response] {
            call->Finish(AnswerRead(planner_.applied(), request, response));
          },
          kIsLookup ? ReadQueue::Cost::kLookup : ReadQueue::Cost::kScan);
    } else {
      queries_.Start(*call, request.consistency(), [this, call, &request, response] {
        call->Finish(AnswerRead(planner_, call->context(), request, response));
      });
    }
  }

 private:
  const scheduler::PlacementPlanner& planner_;
  ReadQueue reads_;
  ReadQueue queries_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_PLACEMENT_READS_H_
