#include "scheduler/replicated/store/change_details.h"

#include <tuple>

namespace blixard::scheduler {

StateChange::Details DiffNodes(const NodeSpec& before, const NodeSpec& after) {
  const auto resources = [](const NodeSpec& node) {
    return std::tie(node.capacity, node.overcommit, node.others, node.cells, node.devices,
                    node.reserved, node.failed_devices, node.disk_unknown, node.cell_resources,
                    node.device_cells);
  };
  StateChange::Details details = 0;
  if (before.cordoned != after.cordoned) {
    details |= after.cordoned ? StateChange::kCordoned : StateChange::kUncordoned;
  }
  if (before.labels != after.labels) details |= StateChange::kLabels;
  if (before.taints != after.taints) details |= StateChange::kTaints;
  if (before.tenants != after.tenants) details |= StateChange::kTenants;
  if (resources(before) != resources(after)) details |= StateChange::kResources;
  return details;
}

StateChange::Details DiffNeeds(const VmNeeds& before, const VmNeeds& after) {
  const auto resources = [](const VmSpec& vm) {
    return std::tie(vm.resources, vm.others, vm.cells, vm.devices, vm.pools, vm.storage_pool,
                    vm.huge_page_mib);
  };
  const auto constraints = [](const VmSpec& vm) {
    return std::tie(vm.required, vm.alternatives, vm.preferred, vm.tolerations, vm.policy,
                    vm.local_disks, vm.device_locality);
  };
  StateChange::Details details = 0;
  if (resources(before.vm) != resources(after.vm)) details |= StateChange::kResources;
  if (before.groups != after.groups) details |= StateChange::kGroups;
  if (constraints(before.vm) != constraints(after.vm) || before.lifetime_s != after.lifetime_s) {
    details |= StateChange::kNeeds;
  }
  return details;
}

}  // namespace blixard::scheduler
