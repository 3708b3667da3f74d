#include "rpc/operations/lifecycle_writes.h"

#include <glog/logging.h>

#include <array>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rpc/service/change_requests.h"
#include "rpc/service/lifecycle_status.h"
#include "scheduler/model/cpu_features.h"
#include "scheduler/model/group_name.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/short_text.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::rpc {
namespace {

namespace stored = scheduler::stored;

template <class Message>
stored::LifecycleRequest& CommandForVm(const Message& message, LifecycleWrite& write) {
  write.name = message.name();
  write.tenant = message.tenant();
  return write.command;
}

absl::Status EncodeBatch(const v1::PlaceVmsRequest& batch, std::string& bytes) {
  scheduler::Request unused;
  return Convert(batch, bytes, unused);
}

absl::Status CheckNodeCount(int nodes) {
  if (nodes > 0 && nodes <= int{scheduler::kMaxRequestedNodes}) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("nodes: want 1 to ", scheduler::kMaxRequestedNodes, ", got ", nodes));
}

std::string Truncated(const std::string& message) { return scheduler::ShortenText(message); }

absl::Status CheckEviction(absl::string_view field, v1::EvictionStrategy strategy) {
  if (v1::EvictionStrategy_IsValid(strategy)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(field, ": unknown value ", static_cast<int>(strategy)));
}

absl::Status TranslateOptions(const v1::VmOptions& options, stored::VmOptions& stored) {
  CopyVmOptions(options, stored);
  return CheckEviction("eviction", options.eviction());
}

template <class Message>
absl::Status TranslateSubmission(const Message& message, LifecycleWrite& write) {
  if (message.vms().empty() ||
      static_cast<size_t>(message.vms_size()) > scheduler::kMaxSubmittedVms) {
    return absl::InvalidArgumentError(
        absl::StrCat("vms: want 1 to ", scheduler::kMaxSubmittedVms, ", got ", message.vms_size()));
  }
  write.name = message.vms(0).name();
  write.tenant = message.tenant();
  stored::Submission& submit = *write.command.mutable_submit();
  if (absl::Status valid = TranslateOptions(message.options(), *submit.mutable_options());
      !valid.ok())
    return valid;
  submit.set_stopped(message.stopped());
  submit.set_wait(message.wait());
  submit.set_wait_seconds(message.wait_seconds());
  submit.set_preempt(message.preempt());
  v1::PlaceVmsRequest batch;
  *batch.mutable_vms() = message.vms();
  if (message.has_like()) *batch.mutable_like() = message.like();
  return EncodeBatch(batch, *submit.mutable_batch());
}

absl::Status TranslateGuestOptions(const v1::GuestOptions& options, stored::GuestConfig& config) {
  CopyGuestOptions(options, config);
  if (v1::GuestOptions::RestartPolicy_IsValid(options.restart_policy())) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("restart_policy: unknown value ", static_cast<int>(options.restart_policy())));
}

}  // namespace

absl::Status TranslateFallback(v1::EvictionStrategy fallback, LifecycleWrite& write) {
  write.command.set_drain_fallback(static_cast<stored::Eviction>(fallback));
  return CheckEviction("fallback", fallback);
}

absl::StatusOr<absl::string_view> NameOfGoal(v1::RebalanceGoal goal) {
  constexpr std::array<absl::string_view, v1::RebalanceGoal_ARRAYSIZE> kNames = {
      "consolidate", "defragment", "balance", "load"};
  if (v1::RebalanceGoal_IsValid(goal)) return kNames[goal];
  return absl::InvalidArgumentError(absl::StrCat("goal: unknown value ", static_cast<int>(goal)));
}

absl::Status Translate(const v1::SubmitVmsRequest& message, LifecycleWrite& write) {
  return TranslateSubmission(message, write);
}

absl::Status Translate(const v1::SubmitGuestsRequest& message, LifecycleWrite& write) {
  if (message.user_data().size() > scheduler::kMaxUserDataBytes) {
    return absl::InvalidArgumentError(absl::StrCat("user_data: want at most ",
                                                   scheduler::kMaxUserDataBytes, " bytes, got ",
                                                   message.user_data().size()));
  }
  write.command.set_user_data(message.user_data());
  const absl::Status valid = TranslateGuestOptions(
      message.guest_options(), *write.command.mutable_submit()->mutable_config());
  return valid.ok() ? TranslateSubmission(message, write) : valid;
}

absl::Status Translate(const v1::SetGuestOptionsRequest& message, LifecycleWrite& write) {
  return TranslateGuestOptions(message.guest_options(),
                               *CommandForVm(message, write).mutable_set_guest_options());
}

absl::Status Translate(const v1::RestartVmRequest& message, LifecycleWrite& write) {
  CommandForVm(message, write).set_restart(true);
  return absl::OkStatus();
}

absl::Status Translate(const v1::SetVmTemplateRequest& message, LifecycleWrite& write) {
  CommandForVm(message, write).set_set_template(message.template_name());
  return absl::OkStatus();
}

absl::Status Translate(const v1::UnblockVmRequest& message, LifecycleWrite& write) {
  CommandForVm(message, write).set_unblock(true);
  return absl::OkStatus();
}

absl::Status Translate(const v1::SetVmStateRequest& message, LifecycleWrite& write) {
  const bool stopped = message.desired() == v1::VM_STATE_STOPPED;
  CommandForVm(message, write).set_set_stopped(stopped);
  if (stopped || message.desired() == v1::VM_STATE_RUNNING) return absl::OkStatus();
  return absl::InvalidArgumentError("desired must be VM_STATE_RUNNING or VM_STATE_STOPPED");
}

absl::Status Translate(const v1::SetVmOptionsRequest& message, LifecycleWrite& write) {
  return TranslateOptions(message.options(), *CommandForVm(message, write).mutable_set_options());
}

absl::Status Translate(const v1::MigrateVmRequest& message, LifecycleWrite& write) {
  auto& migrate = *CommandForVm(message, write).mutable_migrate();
  migrate.set_target(message.target());
  migrate.set_already_done(message.already_done());
  migrate.set_disks_moved(message.disks_moved());
  return absl::OkStatus();
}

absl::Status Translate(const v1::ConfirmStepRequest& message, LifecycleWrite& write) {
  auto& confirm = *CommandForVm(message, write).mutable_confirm();
  confirm.set_failed(message.failed());
  confirm.set_generation(message.generation());
  confirm.set_message(Truncated(message.message()));
  confirm.set_force(message.force());
  return absl::OkStatus();
}

absl::Status Translate(const v1::DrainNodeRequest& message, LifecycleWrite& write) {
  write.name = message.name();
  write.command.set_drain(true);
  return TranslateFallback(message.fallback(), write);
}

absl::Status Translate(const v1::FenceNodeRequest& message, LifecycleWrite& write) {
  write.name = message.name();
  write.command.mutable_fence()->set_incarnation(message.incarnation());
  return absl::OkStatus();
}

absl::Status Translate(const v1::DrainNodesRequest& message, LifecycleWrite& write) {
  if (absl::Status valid = CheckNodeCount(message.names_size()); !valid.ok()) return valid;
  for (const std::string& name : message.names())
    write.command.mutable_drain_nodes()->add_nodes()->set_name(name);
  return TranslateFallback(message.fallback(), write);
}

absl::Status Translate(const v1::FenceNodesRequest& message, LifecycleWrite& write) {
  if (absl::Status valid = CheckNodeCount(message.nodes_size()); !valid.ok()) return valid;
  for (const v1::FenceNodesRequest::Node& named : message.nodes()) {
    auto& node = *write.command.mutable_fence_nodes()->add_nodes();
    node.set_name(named.name());
    node.set_incarnation(named.incarnation());
  }
  return absl::OkStatus();
}

absl::Status Translate(const v1::UnfenceNodeRequest& message, LifecycleWrite& write) {
  write.name = message.name();
  write.command.set_unfence(true);
  return absl::OkStatus();
}

absl::Status Translate(const v1::ReserveCapacityRequest& message, LifecycleWrite& write) {
  write.name = message.slot().name();
  write.tenant = message.tenant();
  auto& reserve = *write.command.mutable_reserve();
  reserve.set_count(message.count());
  reserve.set_seconds(message.seconds());
  v1::PlaceVmsRequest batch;
  *batch.add_vms() = message.slot();
  return EncodeBatch(batch, *reserve.mutable_batch());
}

absl::Status Translate(const v1::ApplyPlanRequest& message, LifecycleWrite& write) {
  const absl::StatusOr<absl::string_view> goal = NameOfGoal(message.goal());
  if (!goal.ok()) return goal.status();
  write.name = *goal;
  if (message.plan().size() > scheduler::kMaxBodyBytes ||
      !write.command.mutable_apply_plan()->ParseFromString(message.plan())) {
    return absl::InvalidArgumentError(
        "the plan is malformed or too large; plan again with fewer moves");
  }
  write.command.mutable_apply_plan()->clear_automatic();
  return absl::OkStatus();
}

absl::Status Translate(const v1::CancelOperationRequest& message, LifecycleWrite& write) {
  write.tenant = message.tenant();
  write.command.mutable_cancel()->set_operation(message.id());
  write.command.mutable_cancel()->set_as_tenant(message.has_tenant());
  return absl::OkStatus();
}

absl::Status Translate(const v1::UpdateSettingsRequest& message, LifecycleWrite& write) {
  // The two messages have the same fields, which a test checks.
  v1::ClusterSettings settings = message.settings();
  settings.DiscardUnknownFields();
  CHECK(write.command.mutable_set_settings()->ParseFromString(settings.SerializeAsString()));
  return absl::OkStatus();
}

absl::Status Translate(const v1::SetDisruptionBudgetRequest& message, LifecycleWrite& write) {
  const v1::DisruptionBudget& budget = message.budget();
  stored::Policy& policy = *write.command.mutable_set_policy();
  policy.set_kind(stored::Policy::GROUP);
  policy.set_name(scheduler::QualifyGroupName({.tenant = budget.tenant(), .name = budget.group()}));
  if (budget.has_max_unavailable()) policy.set_max_unavailable(budget.max_unavailable());
  return scheduler::ValidateGroupName(policy.name());
}

absl::Status Translate(const v1::SetTenantLimitsRequest& message, LifecycleWrite& write) {
  const v1::TenantLimits& limits = message.limits();
  write.tenant = limits.tenant();
  stored::Policy& policy = *write.command.mutable_set_policy();
  policy.set_kind(stored::Policy::TENANT);
  policy.set_name(std::string(scheduler::TenantKey(limits.tenant())));
  if (limits.has_max_priority()) policy.set_max_priority(limits.max_priority());
  if (limits.has_max_pending()) policy.set_max_pending(limits.max_pending());
  return absl::OkStatus();
}

absl::Status Translate(const v1::PauseFencingRequest& message, LifecycleWrite& write) {
  if (message.has_node()) {
    write.name = message.node();
    write.command.set_pause_node_fencing(!message.resume());
  } else {
    write.command.set_pause_fencing(!message.resume());
  }
  return absl::OkStatus();
}

absl::Status Translate(const v1::ReleaseRestoredRequestsRequest& /*message*/,
                       LifecycleWrite& write) {
  write.command.set_release_restored(true);
  return absl::OkStatus();
}

absl::Status Translate(const v1::RebindNodeRequest& message, LifecycleWrite& write) {
  if (message.host_id().empty()) return absl::InvalidArgumentError("host_id is required");
  write.name = message.name();
  write.command.set_rebind(message.host_id());
  return scheduler::ValidateHost({.id = message.host_id()});
}

absl::Status Translate(const v1::InheritOwnersRequest& message, LifecycleWrite& write) {
  if (message.owner_ids().empty()) return absl::InvalidArgumentError("owner_ids is required");
  *write.command.mutable_inherit_owners()->mutable_ids() = message.owner_ids();
  write.command.mutable_inherit_owners()->set_remove(message.remove());
  return absl::OkStatus();
}

absl::Status Translate(const v1::SetCpuFeaturesRequest& message, LifecycleWrite& write) {
  if (message.subject_case() == v1::SetCpuFeaturesRequest::SUBJECT_NOT_SET)
    return absl::InvalidArgumentError("node or vm: one is required");
  const absl::StatusOr<std::string> joined =
      scheduler::JoinCpuFeatures(std::vector(message.features().begin(), message.features().end()));
  if (!joined.ok()) return joined.status();
  write.name = message.has_node() ? message.node() : message.vm();
  write.tenant = message.tenant();
  *(message.has_node() ? write.command.mutable_set_node_cpu()
                       : write.command.mutable_set_vm_cpu()) = *joined;
  return absl::OkStatus();
}

absl::Status Translate(const v1::AdoptGuestRequest& message, LifecycleWrite& write) {
  write.name = message.vm().name();
  write.tenant = message.tenant();
  stored::Submission& adopt = *write.command.mutable_adopt_guest();
  adopt.set_vm(message.vm_id());
  if (absl::Status valid = TranslateOptions(message.options(), *adopt.mutable_options());
      !valid.ok())
    return valid;
  v1::PlaceVmsRequest batch;
  *batch.add_vms() = message.vm();
  batch.mutable_vms(0)->set_runs(true);
  return EncodeBatch(batch, *adopt.mutable_batch());
}

}  // namespace blixard::rpc
