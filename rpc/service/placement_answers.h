// What the placement service answers to reads, from the state of one replica as it is now.
#ifndef BLIXARD_RPC_SERVICE_PLACEMENT_ANSWERS_H_
#define BLIXARD_RPC_SERVICE_PLACEMENT_ANSWERS_H_

#include <grpcpp/support/status.h>

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "rpc/client/placement_methods.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

// CheckRead returns kInvalidArgument for an invalid field. AnswerRead answers a request that
// passed; its caller has ensured the requested consistency.
#define BLIXARD_DECLARE_READ(name)                                       \
  absl::Status CheckRead(const v1::name##Request& request);              \
  grpc::Status AnswerRead(const scheduler::PlacementStateMachine& state, \
                          const v1::name##Request& request, v1::name##Response* response);
BLIXARD_STATE_READS(BLIXARD_DECLARE_READ)
#undef BLIXARD_DECLARE_READ

absl::Status CheckConsistency(v1::Consistency consistency);
absl::Status CheckIfNamed(absl::string_view field, absl::string_view name);

template <class Request>
uint32_t ToPageSize(const Request& request) {
  constexpr uint32_t kDefaultPageSize = 1000;
  return request.page_size() == 0 ? kDefaultPageSize : request.page_size();
}

// Calls `read(const ClusterState&)`, sets the fields that all responses have, and returns OK.
grpc::Status ReadState(const scheduler::PlacementStateMachine& state, const auto& request,
                       auto& response, const auto& read) {
  state.Read([&](const auto& now, auto applied) {
    read(now);
    response.set_applied_index(applied.value);
  });
  response.set_consistency(request.consistency());
  return grpc::Status();
}

// `name` is from QualifyGroupName.
std::optional<v1::Group> FindGroup(const scheduler::ClusterState& state, const std::string& name);

// Into a message that is empty.
void FillIn(const scheduler::VmDetails& vm, v1::Vm* message);
void FillIn(const scheduler::NodeDetails& node, v1::Node* message);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_PLACEMENT_ANSWERS_H_
