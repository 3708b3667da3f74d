#include "scheduler/replicated/commands/required_level.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"
#include "scheduler/archive/spec_archive.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/patches.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/format/updates.h"

namespace blixard::scheduler {
namespace {

// Before level 3, extended resources were named like nodes.
bool HasPlainNames(const auto& resources) {
  return std::ranges::all_of(resources, [](const auto& each) { return IsValidName(each.name); });
}

uint32_t LevelOfTraits(absl::string_view traits) {
  NodeSpec node;
  spec_archive::Reader reader(traits);
  reader(node);
  if (spec_archive::HasLevel5Traits(node)) return kAutomationLevel;
  const bool is_new = spec_archive::HasLevel3Traits(node) || node.labels.size() > kMaxLabels ||
                      !HasPlainNames(node.others);
  return is_new ? 3 : 1;
}

uint32_t LevelOfVm(const NewVm& vm, SpecCache& specs) {
  const SharedNeeds needs = specs.Find(vm.needs);
  if (needs != nullptr && spec_archive::HasLevel5Needs(needs->vm)) return kAutomationLevel;
  if (vm.cells != 0 || vm.devices != 0) return 3;
  if (needs == nullptr) return 1;
  const auto has_effect = [](const Toleration& each) { return each.effect.has_value(); };
  const bool is_new = std::ranges::any_of(needs->vm.tolerations, has_effect) ||
                      !needs->vm.alternatives.empty() || !HasPlainNames(needs->vm.others) ||
                      !std::ranges::all_of(needs->groups, IsValidName);
  return is_new ? 3 : 1;
}

uint32_t LevelOfBatch(absl::string_view body, SpecCache& specs, VmBatchReader& batch) {
  uint32_t level = 1;
  if (!batch.Open(body)) return level;
  for (size_t i = 0; i < batch.size(); ++i) {
    const std::optional<NewVm> vm = batch.Next();
    if (!vm) break;
    level = std::max(level, LevelOfVm(*vm, specs));
  }
  return level;
}

bool ChangesManifest(const Request& request) {
  if (request.op == RequestOp::kPatchVm)
    return DecodePatch<VmPatch>(request.body).value_or(VmPatch{}).manifest.has_value();
  return request.op == RequestOp::kPatchNode &&
         DecodePatch<NodePatch>(request.body).value_or(NodePatch{}).manifest.has_value();
}

bool HasLevel5Fields(const Request& request) {
  if (request.op == RequestOp::kPatchVm)
    return DecodePatch<VmPatch>(request.body).value_or(VmPatch{}).has_level5();
  if (request.op != RequestOp::kPatchNode) return false;
  const NodePatch patch = DecodePatch<NodePatch>(request.body).value_or(NodePatch{});
  return patch.has_level5() ||
         (patch.replace_traits && spec_archive::HasLevel5Traits(*patch.replace_traits));
}

bool HasLevel5Fields(const stored::Settings& settings) {
  return settings.has_mac_prefix() || settings.has_failover_reserve_percent() ||
         settings.has_balancer_mode() || settings.has_load_interval_seconds() ||
         settings.has_load_threshold_percent() || settings.has_balancer_min_gain() ||
         settings.has_balancer_rest_seconds() || settings.has_load_aware_placement();
}

bool HasLevel5Fields(const commands::Body& body, SpecCache& specs, VmBatchReader& batch) {
  return body.submit().has_config() || HasLevel5Fields(body.set_settings()) ||
         body.apply_plan().automatic() || body.submit().options().has_eviction() ||
         body.set_options().has_eviction() || body.drain_fallback() != stored::EVICTION_MIGRATE ||
         LevelOfBatch(body.has_submit() ? body.submit().batch() : body.reserve().batch(), specs,
                      batch) >= kAutomationLevel;
}

uint32_t LevelOfBody(const Request& request, SpecCache& specs, VmBatchReader& batch) {
  switch (request.op) {
    case RequestOp::kAddNode:
      return LevelOfTraits(request.body);
    case RequestOp::kUpdateNode:
      return LevelOfTraits(
          DecodeNodeUpdate(request.body).value_or(NodeUpdate{}).traits.value_or(""));
    case RequestOp::kPlaceVms:
      return LevelOfBatch(request.body, specs, batch);
    case RequestOp::kSetQuota:
      return HasPlainNames(DecodeQuota(request.body).value_or(TenantQuota{}).others) ? 1 : 3;
    default:
      break;
  }
  if (request.op < RequestOp::kSetQuota) return HasBody(request.op) ? 1 : 0;
  if (ChangesManifest(request)) return kSafetyLevel;
  commands::Body body;
  if (request.op == RequestOp::kLifecycle &&
      !body.ParseFromArray(request.body.data(), static_cast<int>(request.body.size())))
    body.Clear();
  if (body.set_settings().has_default_policy()) return kConfirmationLevel;
  if (body.submit().options().has_protected_() || body.set_options().has_protected_() ||
      body.adopt_guest().options().has_protected_())
    return kSafetyLevel;
  if (body.set_settings().has_recovery_hold_seconds() ||
      body.set_settings().has_host_settle_seconds() ||
      body.set_settings().has_guest_boot_seconds() || body.start_maintenance().skips_finished())
    return kSafetyLevel;
  if (HasLevel5Fields(request) || HasLevel5Fields(body, specs, batch)) return kAutomationLevel;
  const commands::Row* command = commands::Find(request.op, body.command_case());
  return command == nullptr ? kNewestLevel + 1 : command->level;
}

}  // namespace

uint32_t RequiredLevel(const Request& request, SpecCache& specs, VmBatchReader& batch) {
  return std::max(LevelOfBody(request, specs, batch),
                  request.preconditions.empty() ? 0 : kSafetyLevel);
}

uint32_t RequiredLevel(const Request& request) {
  SpecCache specs(0);
  VmBatchReader batch;
  return RequiredLevel(request, specs, batch);
}

}  // namespace blixard::scheduler
