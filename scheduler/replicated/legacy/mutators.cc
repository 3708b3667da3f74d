#include "scheduler/replicated/legacy/mutators.h"

#include <glog/logging.h>

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace blixard::scheduler {

NodeId LegacyMutators::AddNode(absl::string_view name, const Resources& capacity) const {
  const absl::StatusOr<NodeId> node =
      state_.AddNode({.name = std::string(name), .capacity = capacity});
  CHECK(node.ok()) << node.status();
  return *node;
}

void LegacyMutators::PutVm(const VmKey& key, const Claim& claim, const NewVm& vm,
                           VmPlacement placement) const {
  CHECK_EQ(placement.id, state_.next_vm_id());
  Ledger& ledger = state_.ledger_;
  const Holding holding = state_.ChangeOn(placement.node, [&] {
    return vm.runs ? ledger.Adopt(claim, placement.node) : ledger.Enter(claim, placement.node);
  });
  placement.devices = holding.devices;
  placement.cells = holding.cells;
  state_.InsertVm(key, vm, placement);
}

void LegacyMutators::CreateVm(const VmKey& key, const VmPlacement& placement) const {
  const VmSpec vm = {.resources = placement.resources};
  PutVm(key, Resolve({.vm = vm, .tenant = key.tenant}).value(), {}, placement);
}

Ledger::Changed LegacyMutators::ResizeVm(const VmKey& key, const Claim& from,
                                         const Claim& to) const {
  VmPlacement placement = state_.FindVm(key).value();
  const Ledger::Changed changed = state_.ChangeOn(
      placement.node, [&] { return state_.ledger_.Change(from, placement.holding(), to); });
  if (!changed.ok()) return changed;
  placement.resources = to.demand.resources;
  placement.devices = changed.holding.devices;
  placement.cells = changed.holding.cells;
  state_.SetPlacement(key, placement);
  return changed;
}

}  // namespace blixard::scheduler
