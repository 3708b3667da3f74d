#include "rpc/service/legacy_rejections.h"

#include <algorithm>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/commands/rejections.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::rpc {
namespace {

using scheduler::ClusterState;
using scheduler::NodeSpec;
using scheduler::OutcomeCode;
using scheduler::Request;

std::string DescribeResize(const Request& request, const ClusterState& state) {
  const scheduler::VmKey key(request.tenant, request.name);
  const auto vm = scheduler::DescribeVm(state, key);
  const auto update = scheduler::DecodeVmUpdate(request.body);
  if (!vm || !update) return "";
  const scheduler::VmSpec before = scheduler::StoredNeeds(vm->resources, vm->needs).vm;
  scheduler::VmSpec after = before;
  after.resources = update->resources.value_or(before.resources);
  return scheduler::commands::ExplainGrowth(state.ledger(), key, before, after);
}

std::string NodeUpdateCause(const scheduler::NodeUpdate& update, const NodeSpec& before) {
  NodeSpec after = update.traits ? NodeSpec{.name = before.name} : before;
  after.capacity = update.capacity.value_or(before.capacity);
  absl::Status valid;
  if (update.traits) valid = scheduler::DecodeTraits(*update.traits, after);
  valid.Update(scheduler::ValidateNode(after));
  if (!valid.ok()) return std::string(valid.message());

  constexpr absl::string_view kAdvice =
      " while it hosts VMs; an update replaces all attributes, so repeat the current value";
  if (after.cells.size() != before.cells.size()) {
    return absl::StrCat("its NUMA cell count cannot change from ", before.cells.size(), " to ",
                        after.cells.size(), kAdvice);
  }
  for (const scheduler::NamedAmount& resource : before.others) {
    if (std::ranges::count(after.others, resource.name, &scheduler::NamedAmount::name) == 0)
      return absl::StrCat("its resource \"", resource.name, "\" cannot be removed", kAdvice);
  }
  return after.devices == before.devices ? "" : absl::StrCat("its GPUs cannot change", kAdvice);
}

std::string DescribeNodeUpdate(const Request& request, const ClusterState& state) {
  const auto update = scheduler::DecodeNodeUpdate(request.body);
  const scheduler::NodeId node = state.ledger().fleet().Find(request.name);
  if (!update || node == scheduler::kNoNode) return "";
  const std::string cause = NodeUpdateCause(*update, state.ledger().fleet().spec(node));
  return cause.empty() ? "" : absl::StrCat("cannot update node \"", request.name, "\": ", cause);
}

std::string DescribeBatchOfOne(OutcomeCode code, const Request& request,
                               const ClusterState& state) {
  scheduler::VmBatchReader batch;
  if (!batch.Open(request.body)) return "";
  const scheduler::NewVm vm = batch.Next().value_or(scheduler::NewVm());
  const absl::StatusOr<scheduler::VmNeeds> needs =
      vm.needs.empty() ? scheduler::VmNeeds{.vm = {.resources = vm.resources}}
                       : scheduler::DecodeNeeds(vm.needs);
  if (!needs.ok()) return "";
  return code == OutcomeCode::kQuota
             ? scheduler::commands::ExplainQuota(state.ledger(), {request.tenant, vm.name},
                                                 needs->vm)
             : scheduler::commands::ExplainAdoption(state.ledger(), vm, needs->vm);
}

}  // namespace

std::string DescribeLegacyRejection(OutcomeCode code, const Request& request,
                                    const ClusterState& state) {
  if (code != OutcomeCode::kQuota && code != OutcomeCode::kUnsuitable) return "";
  switch (request.op) {
    case scheduler::RequestOp::kCreateVm:
      return scheduler::commands::ExplainQuota(state.ledger(), {request.tenant, request.name},
                                               {.resources = request.resources});
    case scheduler::RequestOp::kPlaceVms:
      return DescribeBatchOfOne(code, request, state);
    case scheduler::RequestOp::kChangeVm:
      return DescribeResize(request, state);
    case scheduler::RequestOp::kUpdateNode:
      return DescribeNodeUpdate(request, state);
    default:
      return "";
  }
}

}  // namespace blixard::rpc
