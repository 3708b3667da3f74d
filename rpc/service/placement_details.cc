#include "rpc/service/placement_details.h"

#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "rpc/service/specs.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/shown_node.h"

namespace blixard::rpc {
namespace {

// Keeps its memory between calls.
scheduler::VmBatchReader& OpenBatch(const scheduler::Request& request) {
  thread_local scheduler::VmBatchReader batch;
  batch.Open(request.body);
  return batch;
}

template <class Message>
void AddDetails(const scheduler::ClusterState& state, const scheduler::VmKey& key,
                Message& message) {
  const std::optional<scheduler::VmPlacement> vm = state.FindVm(key);
  if (!vm || vm->id != scheduler::VmId{message.vm_id()}) return;
  const absl::string_view node = state.ledger().fleet().name(vm->node);
  message.set_node_id(static_cast<uint32_t>(ShownNode(state, vm->node)));
  message.mutable_node_name()->assign(node.data(), node.size());
  SetCellsAndGpus(*vm, message);
}

}  // namespace

void AddPlacementDetails(const scheduler::PlacementStateMachine& state,
                         const scheduler::Request& request, v1::VmPlacement& placement) {
  const bool is_batch = request.op == scheduler::RequestOp::kPlaceVms;
  const absl::string_view name = is_batch ? OpenBatch(request).Next().value().name : request.name;
  state.Read([&](const scheduler::ClusterState& now, auto /*applied*/) {
    AddDetails(now, {request.tenant, name}, placement);
  });
}

void AddPlacementDetails(const scheduler::PlacementStateMachine& state,
                         const scheduler::Request& request, v1::PlaceVmsResponse& response) {
  scheduler::VmBatchReader& batch = OpenBatch(request);
  state.Read([&](const scheduler::ClusterState& now, auto /*applied*/) {
    for (v1::VmResult& result : *response.mutable_results()) {
      AddDetails(now, {request.tenant, batch.Next().value().name}, result);
    }
  });
}

}  // namespace blixard::rpc
