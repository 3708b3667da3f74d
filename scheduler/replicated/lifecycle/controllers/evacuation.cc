#include "scheduler/replicated/lifecycle/controllers/evacuation.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"

namespace blixard::scheduler::lifecycle {
namespace {

Task TaskOf(const Editor& editor, uint64_t operation, const PlacedVmRecord& guest) {
  const bool is_drain = editor.table().operation(operation).kind() == stored::Operation::DRAIN;
  return {.tier = TierOf(is_drain ? PlacementReason::kDrain : PlacementReason::kRecovery,
                         ShouldRun(guest.record)),
          .urgency = UrgencyOf(guest.record.options().priority(), ClaimOf(editor, guest).demand),
          .id = guest.id(),
          .operation = operation};
}

void WakeStatus(const Editor& editor, uint64_t operation) {
  editor.agenda().Wake({.tier = Tier::kStatus, .operation = operation});
}

struct OutdatedEvacuees {
  std::map<uint64_t, Evacuation::Vm> entries{};
  std::vector<PlacedVmRecord> guests{};  // to list in their place
};

// Takes only the VMs that have changed, since each departure causes another listing. A VM that has
// arrived can be found only among all of them.
OutdatedEvacuees TakeOutdated(const Editor& editor, NodeId node, Evacuation& evacuation) {
  const auto changed = std::exchange(evacuation.changed, std::set<uint64_t>());
  const auto is_listed = [&](uint64_t id) { return evacuation.vms.contains(id); };
  if (!changed || !std::ranges::all_of(*changed, is_listed))
    return {.entries = std::exchange(evacuation.vms, {}), .guests = editor.VmsOn(node)};
  OutdatedEvacuees outdated;
  for (const uint64_t id : *changed) {
    const Evacuation::Vm& vm = evacuation.vms.at(id);
    std::optional<PlacedVmRecord> guest = editor.FindPlacedVm({vm.tenant, vm.name});
    if (guest && guest->vm.node == node) outdated.guests.push_back(std::move(*guest));
    outdated.entries.insert(evacuation.vms.extract(id));
  }
  return outdated;
}

}  // namespace

void ListEvacuees(Editor& editor, uint64_t operation) {
  const NodeId node{editor.table().operation(operation).node()};
  Agenda& agenda = editor.agenda();
  agenda.WaitFor(NodeTopic(node));
  agenda.WaitFor(GuestsTopic(node));
  Evacuation& evacuation = editor.controller_state().evacuations[operation];
  auto& vms = evacuation.vms;
  auto [outdated, guests] = TakeOutdated(editor, node, evacuation);
  for (const PlacedVmRecord& guest : guests) {
    const Task task = TaskOf(editor, operation, guest);
    const auto known = outdated.find(guest.id());
    if (known != outdated.end() && known->second.task == task) {
      vms.insert(outdated.extract(known));
      continue;
    }
    vms[guest.id()] = {.task = task, .tenant = guest.record.tenant(), .name = guest.record.name()};
    agenda.Wake(task);
  }
  for (const auto& [id, vm] : outdated) agenda.Forget(vm.task);
  WakeStatus(editor, operation);
}

void EndEvacuation(Editor& editor, uint64_t operation) {
  const auto ended = editor.controller_state().evacuations.extract(operation);
  if (!ended) return;
  for (const auto& [id, vm] : ended.mapped().vms) editor.agenda().Forget(vm.task);
}

// The operation's own task has a lower tier, so the list is up to date, except that a task may have
// been forgotten while it ran.
void EvacuateVm(Editor& editor, const Task& task, MoveVmAway move) {
  auto& vms = editor.controller_state().evacuations[task.operation].vms;
  const auto listed = vms.find(task.id);
  if (listed == vms.end() || listed->second.task != task) return;
  Evacuation::Vm& vm = listed->second;
  const PlacedVmRecord guest = editor.FindPlacedVm({vm.tenant, vm.name}).value();
  editor.WaitFor(guest);
  std::optional<Blocker> blocker = move(editor, task.operation, guest);
  if (blocker != vm.blocker) WakeStatus(editor, task.operation);
  vm.blocker = std::move(blocker);
}

std::optional<Blocker> FindWorstOfVms(const Editor& editor, uint64_t operation) {
  const Evacuation::Vm* worst = nullptr;
  const auto rank = [](const Evacuation::Vm& vm) {
    return std::pair(!vm.blocker->is_blocked, vm.task);
  };
  for (const auto& [id, vm] : editor.controller_state().evacuations[operation].vms) {
    if (vm.blocker && (worst == nullptr || rank(vm) < rank(*worst))) worst = &vm;
  }
  return worst ? worst->blocker : std::nullopt;
}

}  // namespace blixard::scheduler::lifecycle
