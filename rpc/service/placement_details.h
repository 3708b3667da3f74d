// Adds the node name, NUMA cells and GPUs of each placed VM to the response of a write.
//
// They are read from the state right after the write's entry is applied, so that neither followers
// nor the deduplication table pay for them. A VM that is gone by then gets none.
#ifndef BLIXARD_RPC_SERVICE_PLACEMENT_DETAILS_H_
#define BLIXARD_RPC_SERVICE_PLACEMENT_DETAILS_H_

#include <concepts>

#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {

void AddPlacementDetails(const scheduler::PlacementStateMachine& state,
                         const scheduler::Request& request, v1::VmPlacement& placement);
void AddPlacementDetails(const scheduler::PlacementStateMachine& state,
                         const scheduler::Request& request, v1::PlaceVmsResponse& response);

template <class Response>
void AddPlacementDetails(const scheduler::PlacementStateMachine& state,
                         const scheduler::Request& request, Response& response) {
  if constexpr (requires {
                  { response.mutable_placement() } -> std::same_as<v1::VmPlacement*>;
                }) {
    if (response.has_placement())
      AddPlacementDetails(state, request, *response.mutable_placement());
  }
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_PLACEMENT_DETAILS_H_
