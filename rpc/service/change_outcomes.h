// What became of a change, as its response or as an error that says what would have been right.
#ifndef BLIXARD_RPC_SERVICE_CHANGE_OUTCOMES_H_
#define BLIXARD_RPC_SERVICE_CHANGE_OUTCOMES_H_

#include <grpcpp/support/status.h>

#include "absl/strings/string_view.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/outcome.h"
#include "scheduler/replicated/placement_state_machine.h"
#include "scheduler/replicated/request.h"
#include "scheduler/replicated/vm_batch.h"

namespace blixard::rpc {

// `bytes` are what the state machine said of `request` (outcome.h, and batch_results.h behind it).
// OK: `response` is filled in.
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::RegisterNodeResponse* response);
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::RemoveNodeResponse* response);
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::UpdateNodeResponse* response);
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::CreateVmResponse* response);
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::DeleteVmResponse* response);
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::UpdateVmResponse* response);
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::SetGroupResponse* response);
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::SetQuotaResponse* response);
grpc::Status Answer(absl::string_view bytes, const scheduler::Request& request,
                    v1::PlaceVmsResponse* response);

// Adds numbers from `state` (rejection_details.h) to the message of `status`, which Answer returned
// for `bytes` and `request`. Code and reason stay. Does not allocate or lock if `status` is OK.
grpc::Status WithDetails(grpc::Status status, absl::string_view bytes,
                         const scheduler::Request& request,
                         const scheduler::PlacementStateMachine& state);

// With every reason.
void FillIn(const scheduler::NodeReasons& reasons, v1::NoFit* message);
v1::VmOutcome ToVmOutcome(scheduler::OutcomeCode code);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_CHANGE_OUTCOMES_H_
