// The marks that a rolling maintenance leaves, and its conditions for taking a node down.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"
#include "scheduler/replicated/lifecycle/planning/spare.h"

namespace blixard::scheduler::lifecycle {

absl::Status CheckNotMaintained(const Editor& editor, NodeId node) {
  const uint64_t id = editor.table().FindMaintenance();
  const stored::Maintenance& state = editor.table().operation(id).maintenance();
  const auto own =
      std::ranges::find(state.nodes(), static_cast<uint32_t>(node), &stored::Maintenance::Node::id);
  if (own == state.nodes().end() || own->phase() < stored::Maintenance::Node::EMPTY ||
      own->phase() > stored::Maintenance::Node::OUTCOME_UNKNOWN ||
      !StillExists(editor.fleet(), state, node))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "operation ", id,
      " is maintaining it, so it must stay cordoned; confirm the node or cancel the operation"));
}

void ClearMaintenanceMarks(Editor& editor, NodeId node) {
  UpdateNodeRecord(editor, node, [](stored::NodeRecord& record) {
    record.clear_in_maintenance();
    record.clear_cordoned_by();
  });
}

void KeepCordoned(Editor& editor, NodeId node) {
  UpdateNodeRecord(editor, node, [](stored::NodeRecord& record) { record.clear_cordoned_by(); });
}

std::optional<Blocker> CheckRoomForStep(const Editor& editor, const stored::Operation& rollout,
                                        NodeId node) {
  const stored::NodeRecord& record = editor.table().node(node);
  const bool stays_cordoned =
      editor.fleet().is_cordoned(node) && (record.cordoned_by() == 0 || record.in_maintenance());
  return rollout.series() == 0 || stays_cordoned ? std::nullopt : CheckRoomToTakeDown(editor, node);
}

std::string CheckHostsForHandOver(const Fleet& fleet, const LifecycleTable& table,
                                  const stored::Operation& rollout, NodeId node) {
  if (rollout.series() != 0 && rollout.maintenance().runs_command() &&
      IsUnavailable(table.node(node)))
    return "its host may be off, so the command would fail; bring it back, or cancel, give the "
           "node the label skip=yes, and start again with --nodes '!skip' --skip-finished";
  return CheckOtherReplicaHosts(fleet, table, node);
}

void UpdateNodeRecord(Editor& editor, NodeId node,
                      absl::FunctionRef<void(stored::NodeRecord&)> change) {
  stored::NodeRecord record = editor.table().node(node);
  change(record);
  if (record.ByteSizeLong() > 0 ||
      editor.table().Has(RecordKind::kNode, static_cast<uint32_t>(node)))
    editor.Put(node, record);
}

void SetOpenSeries(Editor& editor, uint64_t series) {
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.set_open_series(series);
  editor.Put(cluster);
}

}  // namespace blixard::scheduler::lifecycle
