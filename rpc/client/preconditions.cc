#include "rpc/client/preconditions.h"

#include <cstdint>
#include <functional>
#include <string>

#include "rpc/client/recheck.h"

namespace blixard::rpc {
namespace {

// The text format sorts maps, unlike the wire format.
uint64_t HashSpec(const auto&... parts) {
  return std::hash<std::string>()(((parts.ShortDebugString() + "\n") + ...)) |
         internal::kClientVersionBit;
}

v1::Precondition WithVersionOf(const auto& object, const auto&... spec) {
  v1::Precondition precondition;
  precondition.set_version(object.version() != 0 ? object.version() : HashSpec(spec...));
  return precondition;
}

}  // namespace

v1::Precondition PreconditionOf(const v1::Vm& vm) {
  v1::Precondition precondition;
  precondition.set_id(vm.vm_id());
  if (vm.vm_id() == 0) precondition.set_operation(vm.status().operation());
  *precondition.mutable_options() = vm.status().options();
  *precondition.mutable_guest_options() = vm.status().guest_options();
  precondition.set_version(vm.version());
  // A listing of pending VMs omits their needs and labels.
  const bool may_be_partial = vm.status().observed() == v1::VM_STATE_PENDING &&
                              vm.needs().ByteSizeLong() == 0 && vm.labels().empty();
  if (vm.version() != 0 || may_be_partial) return precondition;
  v1::Labels labels;
  *labels.mutable_labels() = vm.labels();
  precondition.set_version(HashSpec(vm.resources(), vm.needs(), labels));
  return precondition;
}

v1::Precondition PreconditionOf(const v1::Node& node) {
  v1::Precondition precondition = WithVersionOf(node, node.capacity(), node.traits());
  precondition.set_id(node.node_id());
  return precondition;
}

v1::Precondition PreconditionOf(const v1::Group& group) {
  v1::Group spec;
  *spec.mutable_rules() = group.rules();
  return WithVersionOf(group, spec);
}

v1::Precondition PreconditionOf(const v1::Tenant& tenant) {
  return WithVersionOf(tenant, tenant.quota());
}

v1::Precondition PreconditionOf(const v1::Pool& pool) {
  v1::Pool spec = pool;
  spec.clear_used();
  spec.clear_claims();
  spec.clear_nodes();
  return WithVersionOf(pool, spec);
}

v1::Precondition PreconditionOf(const v1::DisruptionBudget& budget) {
  v1::DisruptionBudget spec = budget;
  spec.clear_set_by();
  return WithVersionOf(budget, spec);
}

v1::Precondition PreconditionOf(const v1::TenantLimits& limits) {
  return WithVersionOf(limits, limits);
}

v1::Precondition PreconditionOf(const v1::GetSettingsResponse& settings) {
  return WithVersionOf(settings, settings.settings());
}

}  // namespace blixard::rpc
