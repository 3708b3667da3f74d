#include "scheduler/replicated/lifecycle/controllers/evacuation.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "scheduler/replicated/lifecycle/editor/vm_states.h"
#include "scheduler/replicated/lifecycle/planning/disruption.h"

namespace blixard::scheduler::lifecycle {
namespace {

Task TaskOf(const Editor& editor, uint64_t operation, const PlacedVmRecord& guest) {
  Tier tier = ShouldRun(guest.record) ? Tier::kRecovery : Tier::kStoppedRecovery;
  if (editor.table().operation(operation).kind() == stored::Operation::DRAIN) tier = Tier::kDrain;
  return {.tier = tier,
          .urgency = UrgencyOf(guest.record.options().priority(), ClaimOf(editor, guest).demand),
          .id = guest.id(),
          .operation = operation};
}

void WakeStatus(const Editor& editor, uint64_t operation) {
  editor.agenda().Wake({.tier = Tier::kStatus, .operation = operation});
}

}  // namespace

void ListEvacuees(Editor& editor, uint64_t operation) {
  const NodeId node{editor.table().operation(operation).node()};
  Agenda& agenda = editor.agenda();
  agenda.WaitFor(NodeTopic(node));
  agenda.WaitFor(GuestsTopic(node));
  auto& vms = editor.controller_state().evacuations[operation].vms;
  auto outdated = std::exchange(vms, {});
  for (const PlacedVmRecord& guest : editor.VmsOn(node)) {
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
