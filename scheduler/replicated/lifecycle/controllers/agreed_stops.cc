#include "scheduler/replicated/lifecycle/controllers/agreed_stops.h"

#include <algorithm>

#include "scheduler/replicated/lifecycle/editor/progress.h"

namespace blixard::scheduler::lifecycle {
namespace {

constexpr size_t kStopsPerRecord = 3000;

bool IsAgreed(const LifecycleTable& table, uint64_t rollout, const PlacedVmRecord& guest) {
  const stored::Maintenance& state = table.operation(rollout).maintenance();
  if (!state.limits_stops() || guest.record.stop_accepted_by() == rollout) return true;
  return std::ranges::any_of(state.stop_lists(), [&](uint64_t list) {
    return std::ranges::binary_search(table.maintenance_order(list).stops(), guest.id());
  });
}

}  // namespace

void AgreeToStops(Editor& editor, absl::Span<const uint64_t> vms, stored::Maintenance& rollout) {
  rollout.set_limits_stops(true);
  for (size_t first = 0; first < vms.size(); first += kStopsPerRecord) {
    stored::MaintenanceOrder list;
    for (const uint64_t vm : vms.subspan(first, kStopsPerRecord)) list.add_stops(vm);
    const uint64_t id = editor.NextId();
    editor.Put(id, list);
    rollout.add_stop_lists(id);
  }
}

std::optional<Blocker> RequireAgreement(Editor& editor, uint64_t drain, const PlacedVmRecord& guest,
                                        const Blocker& obstacle) {
  const uint64_t id = editor.table().operation(drain).rollout();
  if (guest.record.stopped() || IsAgreed(editor.table(), id, guest)) return std::nullopt;
  editor.agenda().WaitFor(OperationTopic(id));
  Blocker blocker = BlockedBy(guest.record, "the first check did not list its stop on ",
                              editor.Describe(guest.vm.node), " (", obstacle.reason, ")");
  // An operator who ends an earlier pause has not seen this stop.
  if (editor.table().operation(id).maintenance().is_paused()) return blocker;
  Update(editor, id, [&](stored::Operation& rollout) {
    rollout.mutable_maintenance()->set_is_paused(true);
    stored::Maintenance::Pause& pause = *rollout.mutable_maintenance()->mutable_pause();
    pause.set_reason(blocker.reason);
    pause.set_vm(guest.id());
    pause.set_tenant(blocker.tenant);
    pause.set_name(blocker.vm);
  });
  editor.controller_state().WakeOperation(id);
  return blocker;
}

void AcceptStop(Editor& editor, uint64_t rollout) {
  const stored::Maintenance::Pause& pause = editor.table().operation(rollout).maintenance().pause();
  std::optional<PlacedVmRecord> guest = editor.FindPlacedVm({pause.tenant(), pause.name()});
  if (!guest || guest->id() != pause.vm()) return;
  guest->record.set_stop_accepted_by(rollout);
  editor.Put(*guest);
}

}  // namespace blixard::scheduler::lifecycle
