#include "rpc/client/preconditions.h"

#include <cstdint>

namespace blixard::rpc {
namespace {

// Matches no object, since versions have 53 bits. 0 would make the write unconditional.
constexpr uint64_t kMissingVersion = uint64_t{1} << 63;

v1::Precondition WithVersionOf(const auto& object) {
  v1::Precondition precondition;
  precondition.set_version(object.version() != 0 ? object.version() : kMissingVersion);
  return precondition;
}

}  // namespace

v1::Precondition PreconditionOf(const v1::Vm& vm) {
  v1::Precondition precondition = WithVersionOf(vm);
  precondition.set_id(vm.vm_id());
  if (vm.vm_id() == 0) precondition.set_operation(vm.status().operation());
  *precondition.mutable_options() = vm.status().options();
  *precondition.mutable_guest_options() = vm.status().guest_options();
  return precondition;
}

v1::Precondition PreconditionOf(const v1::Node& node) {
  v1::Precondition precondition = WithVersionOf(node);
  precondition.set_id(node.node_id());
  return precondition;
}

v1::Precondition PreconditionOf(const v1::Group& group) { return WithVersionOf(group); }

v1::Precondition PreconditionOf(const v1::Tenant& tenant) { return WithVersionOf(tenant); }

v1::Precondition PreconditionOf(const v1::Pool& pool) { return WithVersionOf(pool); }

v1::Precondition PreconditionOf(const v1::DisruptionBudget& budget) {
  return WithVersionOf(budget);
}

v1::Precondition PreconditionOf(const v1::TenantLimits& limits) { return WithVersionOf(limits); }

v1::Precondition PreconditionOf(const v1::GetSettingsResponse& settings) {
  return WithVersionOf(settings);
}

}  // namespace blixard::rpc
