#include "rpc/service/lifecycle_status.h"

#include <algorithm>
#include <cstdint>

#include "rpc/status/valid_text.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/lifecycle/views.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc {
namespace {

// Keeps a page of nodes within the message size that clients accept.
constexpr int kMaxShownUnknownVms = 16;

}  // namespace

void AddStatus(const scheduler::ClusterState& state, v1::Vm& vm) {
  if (!scheduler::HasRecords(state.level())) return;
  const auto found = scheduler::lifecycle::FindVmStatus(state, {vm.tenant(), vm.name()});
  if (!found.has_value()) return;
  v1::VmStatus& status = *vm.mutable_status();
  status.set_desired(static_cast<v1::VmState>(found->desired));
  status.set_observed(static_cast<v1::VmState>(found->observed));
  status.set_generation(found->generation);
  status.set_failures(found->failures);
  status.set_operation(found->operation);
  if (found->options.ByteSizeLong() > 0) CopyVmOptions(found->options, *status.mutable_options());
  if (!found->message.empty()) status.set_message(ValidText(found->message));
  if (!found->target.empty()) status.set_target(found->target);
}

void AddStatus(const scheduler::ClusterState& state, v1::Node& node) {
  if (!scheduler::HasRecords(state.level())) return;
  const scheduler::NodeId id = state.ledger().fleet().Find(node.name());
  const scheduler::LifecycleTable& table = state.lifecycle();
  const scheduler::stored::NodeRecord& record = table.node(id);
  v1::NodeStatus& status = *node.mutable_status();
  status.set_state(static_cast<v1::NodeStatus::State>(scheduler::StateOf(record)));
  status.set_incarnation(record.incarnation());
  status.set_holds(table.CountBookedHolds(id));
  for (const uint64_t operation : scheduler::IdsOf(table.index().operations_by_node, id)) {
    status.add_operations(operation);
  }
  const auto& unknown = record.unknown_vms();
  status.mutable_unknown_vms()->Add(
      unknown.begin(), unknown.begin() + std::min(unknown.size(), kMaxShownUnknownVms));
}

}  // namespace blixard::rpc
