#include "scheduler/replicated/leader/instant_steps.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <set>
#include <utility>

#include "scheduler/replicated/lifecycle/controllers/migration.h"
#include "scheduler/replicated/lifecycle/controllers/nodes.h"
#include "scheduler/replicated/lifecycle/controllers/restarts.h"
#include "scheduler/search/load_penalty.h"

namespace blixard::scheduler::lifecycle {

void CompleteStep(Editor& editor, PlacedVmRecord guest) {
  const stored::Migration migration = guest.record.migration();
  const bool is_target_lost = guest.record.has_migration() &&
                              IsUnavailable(editor.table().node(NodeId{migration.target()}));
  if (migration.phase() == stored::Migration::PREPARE && !is_target_lost) {
    return ReportMigration(editor, std::move(guest), NodeId{migration.target()},
                           stored::VM_MIGRATING);
  }
  stored::LifecycleRequest::Confirm confirm;
  confirm.set_force(true);
  confirm.set_failed(is_target_lost);
  Confirm(editor, std::move(guest), confirm);
}

void LiftDelays(Editor& editor) {
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.mutable_settings()->set_recoveries_per_minute(UINT32_MAX);
  cluster.mutable_settings()->set_migrations_per_cluster(UINT32_MAX);
  cluster.mutable_settings()->set_guest_boot_seconds(0);
  editor.Put(cluster);
  for (const uint64_t vm : std::set(editor.index().booting_vms)) AwaitBoot(editor, vm);
}

void FollowLoad(const Editor& editor, const std::set<NodeId>& nodes) {
  std::shared_ptr<const LoadSummary>& current = editor.state().engine().policy_state.load;
  auto next = std::make_shared<LoadSummary>(*current);
  next->nodes.resize(std::max(next->nodes.size(), editor.fleet().rows()));
  for (const NodeId id : nodes) {
    LoadSummary::Node& node = next->nodes[Fleet::RowOf(id)];
    node = {.registration = editor.fleet().room(Fleet::RowOf(id)).registration};
    for (const PlacedVmRecord& guest : editor.VmsOn(id)) {
      const Claim vm = {.demand = {.resources = guest.vm.resources},
                        .load = next->FindLoad(guest.id())};
      const std::array<float, 2> load = ExpectedLoad(vm);
      for (size_t i = 0; i < load.size(); ++i) {
        node.booked[i] += static_cast<int32_t>(guest.vm.resources.*kDimensions[i].amount);
        if (!StaysStopped(guest.record)) node.busy[i] += load[i];
      }
      node.has_memory_samples |= next->expects_memory_samples && vm.load[1] != 0;
    }
  }
  current = std::move(next);
}

}  // namespace blixard::scheduler::lifecycle
