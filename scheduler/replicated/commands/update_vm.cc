// Resizes a VM on its node, replaces its labels, or both.

#include <cstddef>
#include <optional>

#include "scheduler/planners/place.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/store/spec_cache.h"

namespace blixard::scheduler {
namespace {

OutcomeCode Resize(const CommandContext& context, const Resources& resources, KnownVm& vm) {
  Ledger& ledger = context.state.ledger();
  const DecodedVm before(vm.resources, vm.needs);
  const DecodedVm after(resources, vm.needs);
  const Claim from = ledger.Resolve(before.For(context.request.tenant, vm.until)).value();
  const Claim to = ledger.Resolve(after.For(context.request.tenant, vm.until)).value();
  const Decision decision = PlanResize(context.state.engine(), from, vm.holding(), to);
  if (decision.is_placed()) {
    vm.resources = resources;
    vm.devices = decision.holding.devices;
    vm.cells = decision.holding.cells;
  } else if (decision.verdict == Decision::Verdict::kNoFit) {
    Refusal refusal = {.nodes = 1};
    refusal.reasons[static_cast<size_t>(decision.misfit)] = 1;
    context.LogReasons(refusal);
  }
  return CodeOf(decision.verdict);
}

}  // namespace

OutcomeCode commands::UpdateVm(const CommandContext& context) {
  const std::optional<VmUpdate> update = DecodeVmUpdate(context.request.body);
  if (!update || !DecodeLabels(update->labels.value_or("")).ok()) return OutcomeCode::kInvalid;
  const VmKey key(context.request.tenant, context.request.name);
  std::optional<KnownVm> vm = context.state.FindVm(key);
  if (!vm) return OutcomeCode::kNotFound;
  if (update->resources) {
    const OutcomeCode resized = Resize(context, *update->resources, *vm);
    if (resized != OutcomeCode::kOk) return resized;
    context.state.SetVm(key, vm);
  }

  stored::Vm& record = *context.decision.add_changed_vms();
  context.Log(key.name, *vm, record);
  record.set_tenant(context.AddText(key.tenant));
  if (update->labels) record.set_labels(context.AddText(*update->labels));
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
