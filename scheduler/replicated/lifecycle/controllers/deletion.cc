#include "scheduler/replicated/lifecycle/controllers/deletion.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/replicated/format/feature_levels.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/lifecycle/editor/blocker.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/move_groups.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler::lifecycle {
namespace {

using stored::Operation;

constexpr uint32_t kFailedReleasesUntilBlocked = 3;

void StoreDeletion(Editor& editor, const VmKey& key, stored::Deletion deletion) {
  if (deletion.template_name().empty() || editor.state().level() < kAutomationLevel) return;
  deletion.mutable_config()->clear_user_data();
  Operation operation = NewOperation(editor, Operation::DELETE, key.name);
  operation.set_tenant(std::string(key.tenant));
  operation.set_total(1);
  *operation.mutable_deletion() = std::move(deletion);
  editor.Put(editor.NextId(), operation);
}

void WarnOfChangedDisks(Editor& editor, uint64_t vm, const stored::GuestStatus& status) {
  if (status.changed_disks().empty()) return;
  for (const uint64_t id : IdsOf(editor.index().deletions_by_vm, vm)) {
    Update(editor, id, [&](Operation& operation) {
      operation.set_warning(
          absl::StrCat("its template does not know the disk ", status.changed_disks()));
    });
  }
}

void ShowWait(Editor& editor, uint64_t id, std::string reason, bool is_blocked) {
  const Operation& operation = editor.table().operation(id);
  SetBlocker(editor, id,
             Blocker{.tenant = operation.tenant(),
                     .vm = operation.subject(),
                     .reason = std::move(reason),
                     .is_blocked = is_blocked});
}

void Succeed(Editor& editor, uint64_t id, std::string result) {
  Update(editor, id, [](Operation& operation) { operation.set_done(1); });
  Finish(editor, id, Operation::SUCCEEDED, std::move(result));
}

// Returns false once no node has an order for the VM that matters, and none reports a copy.
bool AwaitNodes(Editor& editor, uint64_t id, uint64_t vm) {
  const LifecycleTable& table = editor.table();
  for (const uint64_t each : IdsOf(editor.index().terminations_by_vm, vm)) {
    const stored::Hold& hold = table.hold(each);
    const NodeId node{hold.node()};
    const bool is_release = hold.removal() == stored::Hold::RELEASE;
    const bool responds = IsHealthy(table.node(node));
    editor.agenda().WaitFor(NodeTopic(node));
    if (!responds && !IsBooked(hold)) {
      // A release is idempotent, so another node may take over.
      if (is_release) editor.Erase(RecordKind::kHold, each);
      continue;
    }
    ShowWait(editor, id,
             absl::StrCat("waiting for ", editor.Describe(node),
                          is_release ? " to release its disks" : " to remove the guest",
                          responds ? "" : "; repair or fence the node"),
             !responds);
    return true;
  }
  const NodeId stray = FindStrayCopy(table, vm);
  if (stray == kNoNode) return false;
  editor.agenda().WaitFor(kUnknownGuestTopic);
  ShowWait(editor, id,
           editor.Describe(stray) + " runs a copy without an assignment; remove it there", true);
  return true;
}

// Prefers the VM's last node, and then those that have not failed. O(failed and unhealthy nodes).
NodeId ChooseReleaser(const Editor& editor, const stored::Deletion& deletion) {
  const IdIndex<std::string>& hosts = editor.index().releasing_hosts;
  const std::string& name = deletion.template_name();
  const auto is_healthy = [&](uint32_t node) {
    return hosts.contains({name, node}) && IsHealthy(editor.table().node(NodeId{node}));
  };
  const auto is_untried = [&](uint32_t node) {
    return is_healthy(node) && std::ranges::count(deletion.failed_nodes(), node) == 0;
  };
  if (is_untried(deletion.node())) return NodeId{deletion.node()};
  for (auto at = hosts.lower_bound({name, 0}); at != hosts.end() && at->first == name; ++at) {
    const auto node = static_cast<uint32_t>(at->second);
    if (is_untried(node)) return NodeId{node};
  }
  const auto oldest = std::ranges::find_if(deletion.failed_nodes(), is_healthy);
  return oldest == deletion.failed_nodes().end() ? kNoNode : NodeId{*oldest};
}

bool HasReleaseProgram(const Editor& editor, const std::string& template_name) {
  const IdIndex<std::string>& hosts = editor.index().releasing_hosts;
  const auto first = hosts.lower_bound({template_name, 0});
  return first != hosts.end() && first->first == template_name;
}

// A node that lacks the template, or cannot read it, says nothing about its programs.
bool MayHaveReleaseProgram(const Editor& editor, const stored::Deletion& deletion) {
  if (HasReleaseProgram(editor, deletion.template_name())) return true;
  return deletion.config().prepared() &&
         !editor.index().preparing_hosts.contains(deletion.template_name());
}

void OrderRelease(Editor& editor, uint64_t id, NodeId node) {
  Update(editor, id, [](Operation& operation) {
    operation.mutable_deletion()->set_generation(operation.deletion().generation() + 1);
  });
  const Operation& operation = editor.table().operation(id);
  stored::Hold hold;
  hold.set_kind(stored::Hold::TERMINATING);
  hold.set_removal(stored::Hold::RELEASE);
  hold.set_node(static_cast<uint32_t>(node));
  hold.set_operation(id);
  hold.set_vm(operation.deletion().vm());
  hold.set_tenant(operation.tenant());
  hold.set_name(operation.subject());
  hold.set_generation(operation.deletion().generation());
  editor.Put(editor.NextId(), hold);
}

void RecordFailedRelease(Editor& editor, const stored::Hold& hold, absl::string_view message) {
  Update(editor, hold.operation(), [&](Operation& operation) {
    stored::Deletion& deletion = *operation.mutable_deletion();
    deletion.set_retry_at(editor.now() + BackoffSeconds(editor.table(), operation.failed()));
    RememberFailure(NodeId{hold.node()}, *deletion.mutable_failed_nodes());
    operation.set_failed(operation.failed() + 1);
    operation.set_last_error(
        absl::StrCat(editor.Describe(NodeId{hold.node()}), ": ",
                     message.empty() ? "its agent released nothing" : message));
  });
}

}  // namespace

Result CheckDeletionLimit(const Editor& editor) {
  if (editor.index().deletions_by_vm.size() < kMaxDeletions) return {};
  return Refuse(OutcomeCode::kLimitReached, "the limit of ", kMaxDeletions,
                " unfinished deletions is reached");
}

void StartDeletion(Editor& editor, const PlacedVmRecord& guest) {
  if (!HasAgent(editor.table().node(guest.vm.node))) return;
  const stored::VmRecord& record = guest.record;
  stored::Deletion deletion;
  deletion.set_vm(guest.id());
  deletion.set_template_name(record.options().template_name());
  *deletion.mutable_config() = record.config();
  SetResources(guest.vm.resources, deletion);
  deletion.set_node(record.node());
  deletion.set_generation(GenerationOf(editor.table(), record) + 1);
  deletion.set_may_run_elsewhere(!record.status().departure().empty() && !record.unblocked());
  deletion.set_unblocked(record.unblocked());
  StoreDeletion(editor, guest.key(), std::move(deletion));
  WarnOfChangedDisks(editor, guest.id(), record.status());
}

void StartDeletion(Editor& editor, const stored::Submission& preempted) {
  const NewVm vm = ReadBatch(preempted.batch()).at(0);
  stored::Deletion deletion;
  deletion.set_vm(preempted.vm());
  deletion.set_template_name(preempted.options().template_name());
  *deletion.mutable_config() = preempted.config();
  SetResources(SizeOf(vm), deletion);
  deletion.set_generation(editor.table().cluster().generation_base() + preempted.generation() + 1);
  StoreDeletion(editor, {preempted.tenant(), vm.name}, std::move(deletion));
}

void AdvanceDeletion(Editor& editor, uint64_t id) {
  const Operation operation = editor.table().operation(id);
  const stored::Deletion& deletion = operation.deletion();
  editor.agenda().WaitFor(VmTopic(deletion.vm()));
  if (AwaitNodes(editor, id, deletion.vm())) return;
  if (deletion.config().keep_disks() || !MayHaveReleaseProgram(editor, deletion))
    return Succeed(editor, id, "its disks were kept");
  if (deletion.may_run_elsewhere()) {
    return Finish(editor, id, Operation::FAILED,
                  "its disks were kept, because the guest had left its node and may still run");
  }
  if (editor.table().is_restoring()) {
    editor.agenda().WaitFor(kUnknownGuestTopic);
    return ShowWait(editor, id, "not all nodes have reported or been fenced since the restore",
                    true);
  }
  if (deletion.retry_at() > editor.now()) {
    editor.agenda().WaitUntil(deletion.retry_at());
    return ShowWait(editor, id,
                    "waiting to retry the release of its disks: " + operation.last_error(),
                    operation.failed() >= kFailedReleasesUntilBlocked);
  }
  if (const NodeId node = ChooseReleaser(editor, deletion); node != kNoNode)
    return OrderRelease(editor, id, node);
  editor.agenda().WaitFor(kAnyNodeTopic);
  ShowWait(editor, id,
           absl::StrCat("no healthy node has a release program for template \"",
                        deletion.template_name(), "\"; cancel the operation to keep the disks"),
           true);
}

void ReportDeletion(Editor& editor, const stored::Hold& hold,
                    const stored::LifecycleRequest::Report::Guest& reported) {
  if (hold.removal() == stored::Hold::RELEASE) {
    return reported.released() ? Succeed(editor, hold.operation(), "its disks were released")
                               : RecordFailedRelease(editor, hold, reported.message());
  }
  WarnOfChangedDisks(editor, hold.vm(), reported.status());
  if (reported.status().departure().empty() || hold.removal() != stored::Hold::DELETED) return;
  for (const uint64_t id : IdsOf(editor.index().deletions_by_vm, hold.vm())) {
    Update(editor, id, [](Operation& operation) {
      operation.mutable_deletion()->set_may_run_elsewhere(!operation.deletion().unblocked());
    });
  }
}

}  // namespace blixard::scheduler::lifecycle
