#include "scheduler/replicated/lifecycle/editor/unconfirmed.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/editor/disks.h"
#include "scheduler/replicated/lifecycle/editor/restore.h"
#include "scheduler/replicated/lifecycle/editor/vm_states.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Leaves out the namesakes of other clusters.
std::vector<NodeId> ListOtherHosts(const LifecycleTable& table, const IdIndex<uint64_t>& guests,
                                   uint64_t id) {
  std::vector<NodeId> nodes;
  for (const uint64_t each : IdsOf(guests, id)) {
    const NodeId node{static_cast<uint32_t>(each)};
    if (DescribeForeignGuest(table, node, id).empty()) nodes.push_back(node);
  }
  return nodes;
}

std::string DescribeFinding(const Finding& found, const std::string& node) {
  switch (found.kind) {
    case Finding::kRunning:
      return "found running";
    case Finding::kStopped:
      return "found stopped";
    case Finding::kRunningElsewhere:
      return "found running on " + node;
    case Finding::kStoppedElsewhere:
      return "found stopped on " + node;
    case Finding::kSeveralCopies:
      return "found running on several nodes, including " + node;
    case Finding::kMissing:
      return "found on no host";
    case Finding::kFenced:
      return "which is fenced";
    default:
      return "not reported yet";
  }
}

std::string AdviseOnFinding(const LifecycleTable& table, const Fleet& fleet, uint64_t id,
                            const Finding& found, const std::string& node) {
  const stored::VmRecord& vm = table.vm(id);
  const std::string name = absl::StrCat(vm.tenant(), vm.tenant().empty() ? "" : "/", vm.name());
  if (found.kind == Finding::kSeveralCopies) return "shut down all copies but one on their hosts";
  if (found.kind == Finding::kStoppedElsewhere && vm.unconfirmed() == stored::VmRecord::PRESENT) {
    return absl::StrCat("both hosts have its domain; run blixardctl vm unblock ", name,
                        " if it last ran on its recorded node, else vm migrate --to ", node,
                        " --already-done");
  }
  if (found.node != NodeId{vm.node()}) {
    return absl::StrCat("run blixardctl vm migrate ", name, " --to ", node, " --already-done",
                        AreLocal(fleet, table.disks(id)) ? " --disks-moved" : "");
  }
  if (found.kind == Finding::kRunning) {
    return absl::StrCat("run blixardctl ",
                        vm.parked() ? "node uncordon " + node : "vm start " + name,
                        " to keep it running, or vm stop");
  }
  const bool is_blocked = IsBlocked(vm) && !IsFirstRunInDoubt(vm);
  std::string start = is_blocked ? "; it cannot start: " + ExplainBlock(vm) : ", or vm start";
  if (!IsBlocked(vm) && !vm.stopped()) start += "; cluster start-restored starts all such VMs";
  if (found.kind != Finding::kMissing)
    return absl::StrCat("run blixardctl vm stop ", name, " to keep it stopped", start);
  return absl::StrCat("run blixardctl vm delete ", name,
                      " --keep-disks if it was deleted since, else vm stop", start);
}

}  // namespace

Finding FindGuest(const LifecycleTable& table, uint64_t id) {
  const stored::VmRecord& vm = table.vm(id);
  const NodeId own{vm.node()};
  const std::vector<NodeId> stopped =
      ListOtherHosts(table, table.index().nodes_by_stopped_guest, id);
  std::vector<NodeId> running = ListOtherHosts(table, table.index().nodes_by_unknown_vm, id);
  // That index also has the stopped guests whose disks were changed.
  std::erase_if(running, [&](NodeId node) { return std::ranges::contains(stopped, node); });
  if (IsFoundRunning(table, vm)) running.push_back(own);
  if (running.size() > 1) return {Finding::kSeveralCopies, running[0]};
  if (!running.empty())
    return {running[0] == own ? Finding::kRunning : Finding::kRunningElsewhere, running[0]};
  if (!stopped.empty()) return {Finding::kStoppedElsewhere, stopped[0]};
  if (!HasAgent(table.node(own)) || vm.unconfirmed() == stored::VmRecord::UNMANAGED)
    return {Finding::kUnmanaged, own};
  if (table.node(own).fenced()) return {Finding::kFenced, own};
  if (vm.unconfirmed() == stored::VmRecord::UNREPORTED || !IsAtRest(vm))
    return {Finding::kUnreported, own};
  return {vm.unconfirmed() == stored::VmRecord::MISSING ? Finding::kMissing : Finding::kStopped,
          own};
}

void NoteFinding(const stored::LifecycleRequest::Report::Guest& reported, stored::VmRecord& vm) {
  using stored::VmRecord;
  if (reported.state() == stored::VM_RUNNING) {
    vm.set_unconfirmed(VmRecord::PRESENT);
  } else if (reported.state() == stored::VM_STOPPED) {
    vm.set_unconfirmed(reported.has_status() ? VmRecord::PRESENT : VmRecord::MISSING);
  } else {
    vm.set_unconfirmed(vm.options().template_name().empty() ? VmRecord::UNMANAGED
                                                            : VmRecord::UNREPORTED);
  }
}

bool IsFoundRunning(const LifecycleTable& table, const stored::VmRecord& vm) {
  return vm.unconfirmed() == stored::VmRecord::PRESENT && vm.observed() == stored::VM_RUNNING &&
         !vm.host_rebooted() && !table.node(NodeId{vm.node()}).fenced();
}

bool MatchesRecord(const Finding& found, const stored::VmRecord& vm) {
  return found.kind == Finding::kUnmanaged ||
         found.kind == (IsRecordedToRun(vm) ? Finding::kRunning : Finding::kStopped);
}

void ConfirmRecord(const LifecycleTable& table, stored::VmRecord& vm) {
  PowerState guest = IsAtRest(vm) ? PowerState::kDown : PowerState::kUnknown;
  if (vm.observed() == stored::VM_RUNNING && !vm.host_rebooted()) guest = PowerState::kRunning;
  // A stopped VM keeps its generation, so that it stays confirmed down. For an imported guest, a
  // new one would say that it has been down.
  const bool keeps_order = vm.unconfirmed() == stored::VmRecord::UNMANAGED
                               ? IsRecordedToRun(vm) && !IsAtRest(vm)
                               : !IsRecordedToRun(vm) && IsConfirmedDown(table, vm);
  vm.clear_unconfirmed();
  if (!keeps_order) Reassign(guest, vm);
}

bool IsNodeUnconfirmed(const LifecycleTable& table, NodeId node) {
  const auto may_run = [&](uint64_t id) { return !IsConfirmedDown(table, table.vm(id)); };
  const auto is_unconfirmed = [&](uint64_t id) { return IsUnconfirmed(table.vm(id)); };
  return table.node(node).unconfirmed() ||
         std::ranges::any_of(IdsOf(table.index().unconfirmed_by_node, node), may_run) ||
         std::ranges::any_of(table.node(node).unknown_vms(), is_unconfirmed);
}

bool IsRequestHeld(const LifecycleTable& table, uint64_t id) {
  return id <= table.cluster().held_through() && id > table.cluster().released_through();
}

std::string ExplainUnconfirmed(const LifecycleTable& table, const Fleet& fleet, uint64_t id) {
  const stored::VmRecord& vm = table.vm(id);
  const Finding found = FindGuest(table, id);
  // A snapshot may be corrupt.
  const auto name_of = [&](NodeId each) { return fleet.Contains(each) ? fleet.name(each) : ""; };
  const std::string node(name_of(found.node));
  const std::string difference =
      absl::StrCat("recorded as ", IsRecordedToRun(vm) ? "running" : "stopped", " on ",
                   name_of(NodeId{vm.node()}), ", ", DescribeFinding(found, node),
                   vm.message_node() == vm.node() ? " (" + vm.message() + "); " : "; ");
  if (!table.is_restoring() && found.kind != Finding::kUnreported)
    return difference + AdviseOnFinding(table, fleet, id, found, node);
  const NodeId late{table.is_restoring() ? static_cast<uint32_t>(*table.unreported_nodes().begin())
                                         : vm.node()};
  return absl::StrCat(difference, "waiting for node \"", name_of(late),
                      "\" to report or be fenced after the restore");
}

}  // namespace blixard::scheduler::lifecycle
