// Replaces or patches the size, labels and needs of a VM, which stays on its node.

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/planners/place.h"
#include "scheduler/replicated/commands/apply_patch.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/commands/group_binding.h"
#include "scheduler/replicated/format/object_version.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"
#include "scheduler/replicated/store/spec_cache.h"

namespace blixard::scheduler {
namespace {

// Books `after` in place of the VM's current needs, and updates `vm`.
OutcomeCode Rebook(const CommandContext& context, const DecodedVm& after, KnownVm& vm) {
  Ledger& ledger = context.state.ledger();
  const absl::string_view tenant = context.request.tenant;
  const DecodedVm before(vm.resources, vm.needs);
  const Claim from = ledger.Resolve(before.For(tenant, vm.until)).value();
  const absl::StatusOr<Claim> to = ledger.Resolve(after.For(tenant, vm.until));
  if (!to.ok()) {
    return context.Fail(
        absl::IsNotFound(to.status()) ? OutcomeCode::kNoGroup : OutcomeCode::kBadArgument,
        to.status().message());
  }
  const Decision decision =
      PlanResize(context.state.engine(), from, vm.holding(), *to, NewConstraints::kIgnore);
  if (decision.is_placed()) {
    vm.resources = after.config().resources;
    vm.needs = after.needs();
    vm.devices = decision.holding.devices;
    vm.cells = decision.holding.cells;
    context.state.SetVm({tenant, context.request.name}, vm);
    return OutcomeCode::kOk;
  }
  ledger.Drop(*to);
  if (decision.verdict == Decision::Verdict::kNoFit) {
    Refusal refusal = {.nodes = 1};
    refusal.reasons[static_cast<size_t>(decision.misfit)] = 1;
    context.LogReasons(refusal);
  }
  return CodeOf(decision.verdict);
}

stored::Vm& LogChange(const CommandContext& context, const KnownVm& vm) {
  stored::Vm& record = *context.decision.add_changed_vms();
  context.Log(context.request.name, vm, record);
  record.set_tenant(context.AddText(context.request.tenant));
  return record;
}

struct EncodedVm {
  Resources resources{};
  std::string needs{};
  std::string labels{};
};

absl::StatusOr<EncodedVm> Patched(const EncodedVm& vm, const VmPatch& patch) {
  VmNeeds needs = StoredNeeds(vm.resources, vm.needs);
  absl::StatusOr<std::vector<Label>> labels = DecodeLabels(vm.labels);
  if (!labels.ok()) return labels.status();
  ApplyPatch(patch, needs, *labels);

  EncodedVm patched = {.resources = needs.vm.resources};
  EncodeNeeds(needs, patched.needs);
  EncodeLabels(*labels, patched.labels);
  absl::Status status = ValidateNeeds(needs);
  status.Update(ValidateLabels("labels", *labels));
  status.Update(CheckSpecSize("needs", patched.needs.size()));
  status.Update(CheckSpecSize("labels", patched.labels.size()));
  if (!status.ok()) return status;
  return patched;
}

}  // namespace

OutcomeCode commands::UpdateVm(const CommandContext& context) {
  const std::optional<VmUpdate> update = DecodeVmUpdate(context.request.body);
  if (!update || !DecodeLabels(update->labels.value_or("")).ok()) return OutcomeCode::kInvalid;
  std::optional<KnownVm> vm = context.state.FindVm({context.request.tenant, context.request.name});
  if (!vm) return OutcomeCode::kNotFound;
  if (update->resources) {
    const OutcomeCode resized = Rebook(context, DecodedVm(*update->resources, vm->needs), *vm);
    if (resized != OutcomeCode::kOk) return resized;
  }

  stored::Vm& record = LogChange(context, *vm);
  if (update->labels) record.set_labels(context.AddText(*update->labels));
  return OutcomeCode::kOk;
}

OutcomeCode commands::PatchVm(const CommandContext& context) {
  PlannedState& state = context.state;
  auto patch = DecodePatch<VmPatch>(context.request.body);
  if (!patch) return OutcomeCode::kInvalid;
  const VmKey key(context.request.tenant, context.request.name);
  std::optional<KnownVm> vm = state.FindVm(key);
  if (!vm) return OutcomeCode::kNotFound;
  EncodedVm before = {.resources = vm->resources, .labels = state.LabelsOf(key, vm->id)};
  EncodeNeedsOf(DecodedVm(vm->resources, vm->needs, vm->lifetime_s).config(), before.needs);
  if (IsStale(patch->if_version, VmVersion(vm->id, vm->resources, before.needs, before.labels))) {
    return OutcomeCode::kStaleVersion;
  }

  BindGroups(state, key.tenant, patch->groups.set);
  const absl::StatusOr<EncodedVm> after = Patched(before, *patch);
  if (!after.ok()) return context.Fail(OutcomeCode::kBadArgument, after.status().message());
  if (patch->lifetime_s) {
    vm->lifetime_s = *patch->lifetime_s;
    vm->until = ExpectedEnd(state.time(), vm->lifetime_s);
  }
  const OutcomeCode code =
      Rebook(context, state.specs().Decode(after->resources, after->needs).value(), *vm);
  if (code != OutcomeCode::kOk) return code;

  stored::Vm& record = LogChange(context, *vm);
  record.set_replaces_needs(true);
  record.set_needs(context.AddText(after->needs));
  if (after->labels != before.labels) record.set_labels(context.AddText(after->labels));
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
