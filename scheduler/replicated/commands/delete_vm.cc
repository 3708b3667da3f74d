// Deletes a VM and frees its resources.

#include <optional>

#include "scheduler/replicated/commands/commands.h"

namespace blixard::scheduler {

OutcomeCode commands::DeleteVm(const CommandContext& context) {
  const VmKey key(context.request.tenant, context.request.name);
  const std::optional<KnownVm> vm = context.state.FindVm(key);
  if (!vm) return OutcomeCode::kNotFound;

  context.state.RemoveVm(key, *vm);
  stored::Vm& record = *context.decision.add_removed_vms();
  context.Log(key.name, *vm, record);
  record.set_tenant(context.AddText(key.tenant));
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
