#include "scheduler/replicated/lifecycle/controllers/rewind_hold.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "glog/logging.h"
#include "scheduler/replicated/lifecycle/editor/restore.h"
#include "scheduler/replicated/machine/placement_state_machine.h"
#include "scheduler/replicated/store/cluster_state.h"
#include "scheduler/replicated/store/cold_starts.h"

namespace blixard::scheduler::lifecycle {
namespace {

// Returns nullopt until the skip is applied. Nothing but the hold changes the records after it.
std::optional<std::deque<AdaptedRecord>> ListUnheldRecords(const Editor& editor) {
  std::optional<std::deque<AdaptedRecord>> records;
  editor.state().applied().Read([&](const ClusterState& state, raft::LogIndex /*applied*/) {
    const stored::ClusterRecord& applied = state.lifecycle().cluster();
    if (applied.has_pending_hold() && !applied.pending_hold().awaits_skip())
      records = AdaptRecords(state, RestoreMode::kHold);
  });
  return records;
}

// Returns 0 if there is none.
uint64_t FindReusedId(const Editor& editor, RecordKind kind) {
  const stored::PendingHold& hold = editor.table().cluster().pending_hold();
  uint64_t found = 0;
  editor.table().records().Scan(kind, hold.first_reused_vm(), [&](const stored::Record& record) {
    if (record.id() >= hold.end_reused_vm()) return false;
    // Without an agent, its owner may have started the guest.
    if (!record.has_vm() || IsUnconfirmed(record.vm())) found = record.id();
    return found == 0;
  });
  return found;
}

void RenumberWithheldVm(Editor& editor, uint64_t id) {
  for (const uint64_t hold : IdsOf(editor.index().shrinks_by_vm, id))
    editor.Erase(RecordKind::kHold, hold);
  PlacedVmRecord guest = editor.VmWithRecord(id);
  guest.record.clear_unconfirmed();
  guest.record.clear_status();
  const VmDetails details =
      editor.state().applied().Read([&](const ClusterState& state, raft::LogIndex /*applied*/) {
        return DescribeVm(state, guest.key()).value();
      });
  editor.RenumberVm(guest, {.name = guest.record.name(),
                            .resources = guest.vm.resources,
                            .needs = details.needs,
                            .labels = details.labels});
}

// Returns false once there is nothing left to do.
bool HoldNext(Editor& editor, std::deque<AdaptedRecord>& records) {
  if (!records.empty()) {
    auto& [record, is_erased] = records.front();
    is_erased ? editor.Erase(record.value_case(), record.id()) : editor.Store(std::move(record));
    records.pop_front();
  } else if (const uint64_t disks = FindReusedId(editor, RecordKind::kDisks); disks != 0) {
    editor.Erase(RecordKind::kDisks, disks);  // any disks with that ID are another VM's
  } else if (const uint64_t vm = FindReusedId(editor, RecordKind::kVm); vm != 0) {
    RenumberWithheldVm(editor, vm);
  } else {
    return false;
  }
  return true;
}

}  // namespace

bool DetectRewind(Editor& editor) {
  const PlannedState& state = editor.state();
  const stored::LifecycleRequest& command = editor.command();
  const stored::NodeRecord& node = editor.table().node(editor.fleet().Find(editor.request().name));
  const uint64_t guest = FindLostGuest(editor.table(), state.next_vm_id(), node, command.report());
  const bool has_lost_position =
      IsLostPosition(editor.table(), state.previous_index(), command.position());
  if (guest == 0 && !has_lost_position) return false;

  stored::ClusterRecord cluster = editor.table().cluster();
  stored::PendingHold& hold = *cluster.mutable_pending_hold();
  hold.set_reason(absl::StrCat(
      "the cluster runs on an older copy of its data: node \"", editor.request().name, "\" has ",
      guest == 0 ? "seen a later state" : absl::StrCat("the later VM with ID ", guest)));
  hold.set_awaits_skip(true);
  hold.set_highest_id(
      std::max(guest, has_lost_position ? command.position().generation_base() : 0));
  if (AwaitsAgents(cluster)) {
    hold.set_first_reused_vm(cluster.cold_start().first_vm());
    hold.set_end_reused_vm(static_cast<uint64_t>(state.next_vm_id()));
  }
  LOG(WARNING) << hold.reason()
               << "; holding it as after a restore, see blixardctl cluster problems";
  editor.Put(cluster);
  return true;
}

void AdvanceHold(Editor& editor) {
  std::optional<std::deque<AdaptedRecord>>& records = editor.controller_state().unheld_records;
  if (!records) records = ListUnheldRecords(editor);
  if (!records) return;
  while (HoldNext(editor, *records)) {
    if (editor.IsFull()) return;
  }
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.clear_pending_hold();
  HoldRequests(cluster);
  editor.Put(cluster);
  editor.controller_state().is_outdated = true;
}

void EndAgentWait(Editor& editor) {
  if (!IsAgentWaitOver(editor.table(), editor.state().time())) return;
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.mutable_cold_start()->clear_first_vm();
  cluster.mutable_cold_start()->clear_until();
  editor.Put(cluster);
}

}  // namespace blixard::scheduler::lifecycle
