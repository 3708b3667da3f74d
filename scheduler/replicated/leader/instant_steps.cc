#include "scheduler/replicated/leader/instant_steps.h"

#include <cstdint>
#include <set>
#include <utility>

#include "scheduler/replicated/lifecycle/controllers/migration.h"
#include "scheduler/replicated/lifecycle/controllers/nodes.h"
#include "scheduler/replicated/lifecycle/controllers/restarts.h"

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

}  // namespace blixard::scheduler::lifecycle
