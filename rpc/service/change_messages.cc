#include "rpc/service/change_messages.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/service/lifecycle_status.h"
#include "rpc/service/specs.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/store/change_feed.h"

namespace blixard::rpc {

template <class Part>
Part* SpareChangeParts::Take() {
  List<Part>& list = std::get<List<Part>>(lists_);
  if (list.empty()) return new Part();
  Part* const part = list.back().release();
  list.pop_back();
  return part;
}

template <class Part>
void SpareChangeParts::Keep(Part* part) {
  if (part != nullptr) std::get<List<Part>>(lists_).emplace_back(part)->Clear();
}

void SpareChangeParts::ClearAndKeepParts(v1::WatchResponse& response) {
  for (v1::Change& change : *response.mutable_changes()) {
    Keep(change.release_resources());
    Keep(change.release_vm_status());
    Keep(change.release_node_status());
    Keep(change.release_operation_status());
  }
  response.Clear();
}

namespace {

using scheduler::StateChange;

// A response has more only where one entry has.
constexpr int kEnoughChanges = 1000;

v1::Change::Kind KindOf(const StateChange& change) {
  switch (change.kind) {
    case StateChange::Kind::kNode:
      return v1::Change::NODE;
    case StateChange::Kind::kNodeGone:
      return v1::Change::NODE_GONE;
    case StateChange::Kind::kVm:
      return v1::Change::VM;
    case StateChange::Kind::kVmGone:
    case StateChange::Kind::kVmLeft:
      return v1::Change::VM_GONE;
    case StateChange::Kind::kVmStatus:
      return v1::Change::VM_STATUS;
    case StateChange::Kind::kNodeStatus:
      return v1::Change::NODE_STATUS;
    case StateChange::Kind::kOperation:
      break;
  }
  return v1::Change::OPERATION;
}

// Reuses the field's capacity.
void AssignName(absl::string_view name, std::string* field) {
  field->assign(name.data(), name.size());
}

void AddEventStatus(const StateChange& change, v1::Change& message, SpareChangeParts& spares) {
  using scheduler::stored::Operation;
  const StateChange::Status& status = change.status;
  if (change.kind == StateChange::Kind::kVmStatus) {
    message.set_allocated_vm_status(spares.Take<v1::VmStatus>());
    message.mutable_vm_status()->set_observed(static_cast<v1::VmState>(status.state));
    message.mutable_vm_status()->set_desired(status.is_stopped ? v1::VM_STATE_STOPPED
                                                               : v1::VM_STATE_RUNNING);
    AddNodeState(static_cast<v1::NodeStatus::State>(status.node_state),
                 *message.mutable_vm_status());
  } else if (change.kind == StateChange::Kind::kNodeStatus && change.node != scheduler::kNoNode) {
    message.set_allocated_node_status(spares.Take<v1::NodeStatus>());
    message.mutable_node_status()->set_state(static_cast<v1::NodeStatus::State>(status.state));
  } else if (change.kind == StateChange::Kind::kOperation) {
    message.set_allocated_operation_status(spares.Take<v1::Change::OperationStatus>());
    v1::Change::OperationStatus& operation = *message.mutable_operation_status();
    operation.set_kind(Operation::Kind_Name(static_cast<Operation::Kind>(status.operation_kind)));
    operation.set_state(Operation::State_Name(static_cast<Operation::State>(status.state)));
    AssignName(change.name.view(), operation.mutable_subject());
    operation.set_total(status.total);
    operation.set_done(status.done);
    operation.set_blocked(status.is_blocked);
  }
}

void FillIn(const StateChange& change, v1::Change* message, SpareChangeParts& spares) {
  AddEventStatus(change, *message, spares);
  message->set_kind(KindOf(change));
  message->set_index(change.index.value);
  if (change.kind == StateChange::Kind::kOperation) {
    message->set_operation(static_cast<uint64_t>(change.vm));
    AssignName(change.tenant.view(), message->mutable_tenant());
    return;
  }
  message->set_node_id(static_cast<uint32_t>(change.node));
  AssignName(NodeNameOf(change), message->mutable_node_name());
  message->set_allocated_resources(spares.Take<v1::Resources>());
  ToMessage(change.resources, message->mutable_resources());
  for (int detail = 1; detail <= v1::Change::Detail_MAX; ++detail) {
    if ((change.details >> detail & 1) == 0) continue;
    message->add_details(static_cast<v1::Change::Detail>(detail));
  }
  if (!IsOfVm(change)) return;
  SetCellsAndGpus(change, *message);
  message->set_vm_id(static_cast<uint64_t>(change.vm));
  AssignName(change.name.view(), message->mutable_vm_name());
  AssignName(change.tenant.view(), message->mutable_tenant());
}

bool Concerns(const v1::WatchRequest& watch, const StateChange& change) {
  if (KindOf(change) > v1::Change::VM_GONE && !watch.include_status()) return false;
  // To other watchers a move is one update of the VM, which follows.
  if (change.kind == StateChange::Kind::kVmLeft && watch.node().empty()) return false;
  const bool has_tenant = IsOfVm(change) || (change.kind == StateChange::Kind::kOperation &&
                                             (change.details & StateChange::kNoTenant) == 0);
  if (watch.has_tenant() &&
      (!has_tenant || change.tenant.view() != absl::string_view(watch.tenant()))) {
    return false;
  }
  return watch.node().empty() || NodeNameOf(change) == absl::string_view(watch.node());
}

}  // namespace

std::optional<ChangesRead> ReadChanges(const scheduler::PlacementStateMachine& state,
                                       const v1::WatchRequest& watch, raft::LogIndex after,
                                       v1::WatchResponse& response, SpareChangeParts& spares) {
  raft::LogIndex last = after;
  bool is_full = false;
  const std::optional<raft::LogIndex> applied =
      state.ReadChanges(after, [&](const StateChange& change) {
        is_full = response.changes_size() >= kEnoughChanges && change.index != last;
        if (is_full) return false;
        last = change.index;
        if (Concerns(watch, change)) FillIn(change, response.add_changes(), spares);
        return true;
      });
  if (!applied) return std::nullopt;
  return ChangesRead{.through = is_full ? last : std::max(after, *applied), .applied = *applied};
}

}  // namespace blixard::rpc
