#include "rpc/operations/lifecycle_outcomes.h"

#include <glog/logging.h>

#include <cstdint>
#include <string>

#include "rpc/operations/operation_reads.h"
#include "rpc/service/change_outcomes.h"
#include "rpc/service/specs.h"
#include "rpc/status/error_status.h"
#include "rpc/status/valid_text.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc {
namespace {

using scheduler::OutcomeCode;

// The VMs have consecutive IDs from `first`, since their names may have been reused. Below level 8
// that ID is not recorded and is 0, so only the names identify them.
void AddPlacements(const scheduler::ClusterState& state, absl::string_view tenant,
                   absl::string_view batch, uint64_t first, v1::OperationResponse& response) {
  uint64_t next = first;
  for (const scheduler::NewVm& submitted : scheduler::ReadBatch(batch)) {
    const auto vm = scheduler::DescribeVm(state, {tenant, submitted.name});
    const uint64_t found = vm.has_value() ? static_cast<uint64_t>(vm->id) : 0;
    const uint64_t id = first != 0 ? next++ : found;
    if (id == 0) continue;
    v1::Step& step = *response.add_steps();
    step.set_kind(v1::Step::PLACE);
    step.set_tenant(std::string(tenant));
    step.set_vm(std::string(submitted.name));
    step.set_vm_id(id);
    if (!vm.has_value() || found != id) continue;
    step.set_target(std::string(vm->node_name.view()));
    SetCellsAndGpus(*vm, step);
  }
}

void AddSubmitted(const scheduler::ClusterState& state, absl::string_view tenant,
                  absl::string_view batch, const scheduler::Outcome& outcome,
                  v1::OperationResponse& response) {
  if (outcome.created_id() == 0)
    return AddPlacements(state, tenant, batch, static_cast<uint64_t>(outcome.first_vm()), response);
  const scheduler::stored::Operation& queued = state.lifecycle().operation(outcome.created_id());
  if (queued.state() == scheduler::stored::Operation::SUCCEEDED)
    AddPlacements(state, tenant, batch, queued.first_vm(), response);
}

}  // namespace

grpc::Status ReadLifecycleOutcome(absl::string_view bytes, const scheduler::Request& request,
                                  scheduler::Outcome& outcome) {
  grpc::Status status = internal::ReadOutcome(bytes, request, outcome);
  if (status.ok() || bytes.size() <= scheduler::kOutcomeBytes ||
      outcome.code == OutcomeCode::kIdReused)
    return status;
  // The leader's message is complete, so it needs no prefix.
  return WithReason({status.error_code(), ValidText(bytes.substr(scheduler::kOutcomeBytes))},
                    FindReason(status), FindRetryDelay(status));
}

grpc::Status AnswerOperation(absl::string_view bytes, const scheduler::Request& request,
                             const scheduler::PlacementStateMachine& machine,
                             google::protobuf::Message* message) {
  auto& response = static_cast<v1::OperationResponse&>(*message);
  scheduler::Outcome outcome;
  grpc::Status status = ReadLifecycleOutcome(bytes, request, outcome);
  if (!status.ok()) return status;
  if (outcome.code == OutcomeCode::kNoFit) {
    const absl::string_view reason = bytes.substr(scheduler::kOutcomeBytes);
    response.set_no_fit(reason.empty() ? "no node fits" : ValidText(reason));
    response.set_retry_seconds(outcome.retry_seconds());
    return status;
  }
  scheduler::stored::LifecycleRequest command;
  CHECK(command.ParseFromArray(request.body.data(), static_cast<int>(request.body.size())));
  const uint64_t id = command.has_cancel() ? command.cancel().operation() : outcome.created_id();
  machine.Read([&](const scheduler::ClusterState& state, raft::LogIndex /*applied*/) {
    if (command.has_submit())
      AddSubmitted(state, request.tenant, command.submit().batch(), outcome, response);
    if (const auto& adopted = command.adopt_guest(); command.has_adopt_guest())
      AddPlacements(state, request.tenant, adopted.batch(), adopted.vm(), response);
    if (id == 0) return;
    if (command.has_drain_nodes() || command.has_fence_nodes()) {
      const scheduler::LifecycleTable& table = state.lifecycle();
      for (const uint64_t each :
           scheduler::lifecycle::ListOperationsOf(command, id, table, state.ledger().fleet()))
        *response.add_operations() =
            DescribeOperation(each, table.operation(each), state.EstimateTime().value);
      return;
    }
    // By the time of a retry, the operation may have left the history.
    response.mutable_operation()->set_id(id);
    v1::GetOperationRequest get;
    get.set_id(id);
    if (command.has_submit() || command.cancel().as_tenant())
      get.set_tenant(std::string(request.tenant));
    v1::GetOperationResponse found;
    if (ReadState(state, get, found).ok()) *response.mutable_operation() = found.operation();
  });
  return status;
}

}  // namespace blixard::rpc
