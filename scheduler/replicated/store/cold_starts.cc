#include "scheduler/replicated/store/cold_starts.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/string_view.h"
#include "scheduler/replicated/store/rewinds.h"

namespace blixard::scheduler {
namespace {

// The IDs must skip past the evidence, or it would count again.
constexpr uint64_t kMaxLostId = kMaxSkippedId / 2;
// The default lease. Agents reconnect within seconds whatever the lease is, so with a longer one, a
// dead host would only keep new VMs down for longer.
constexpr uint32_t kMaxAgentWaitSeconds = 40;

bool IsOwnId(const LifecycleTable& table, absl::string_view owner_id) {
  return !owner_id.empty() && owner_id == table.cluster().owner().id();
}

uint64_t FirstUnsentVm(const LifecycleTable& table, VmId next_vm) {
  return AwaitsAgents(table.cluster()) ? table.cluster().cold_start().first_vm()
                                       : static_cast<uint64_t>(next_vm);
}

}  // namespace

stored::ColdStart MarkColdStart(const LifecycleTable& table, VmId next_vm,
                                const ColdStartTimes& times) {
  stored::ColdStart start;
  start.set_id(std::max(times.unix_ms, table.cluster().cold_start().id() + 1));
  start.set_previous_index(times.previous_index.value);
  start.set_last_id(table.cluster().last_id());
  start.set_first_vm(FirstUnsentVm(table, next_vm));
  start.set_until(times.now.value +
                  std::min(table.settings().lease_seconds(), kMaxAgentWaitSeconds));
  return start;
}

bool OwesColdStartReport(const LifecycleTable& table, const stored::NodeRecord& node) {
  return AwaitsAgents(table.cluster()) && HasAgent(node) && !IsOff(node) &&
         node.reported_cold_start() != table.cluster().cold_start().id();
}

void NoteColdStartReport(const LifecycleTable& table, const stored::LifecycleRequest& command,
                         stored::NodeRecord& node) {
  const stored::ColdStart& start = table.cluster().cold_start();
  // Otherwise the agent may still take the guests of a lost history for assigned ones.
  const bool knows_this_history = command.has_position() || node.incarnation() > start.last_id();
  if (OwesColdStartReport(table, node) && knows_this_history)
    node.set_reported_cold_start(start.id());
}

bool IsAgentWaitOver(const LifecycleTable& table, raft::LogTime now) {
  if (!AwaitsAgents(table.cluster())) return false;
  if (now.value >= table.cluster().cold_start().until()) return true;
  bool have_all_reported = true;
  table.records().Scan(RecordKind::kNode, 0, [&](const stored::Record& record) {
    have_all_reported = !OwesColdStartReport(table, record.node());
    return have_all_reported;
  });
  return have_all_reported;
}

stored::Position PositionOf(const LifecycleTable& table, raft::LogIndex last) {
  stored::Position position;
  position.set_owner_id(table.cluster().owner().id());
  position.set_generation_base(table.cluster().generation_base());
  position.set_cold_start(table.cluster().cold_start().id());
  position.set_applied_index(last.value);
  return position;
}

bool IsLostPosition(const LifecycleTable& table, raft::LogIndex last,
                    const stored::Position& position) {
  const stored::ClusterRecord& cluster = table.cluster();
  const bool has_missed_rewind = position.generation_base() < cluster.generation_base();
  if (!IsOwnId(table, position.owner_id()) || has_missed_rewind ||
      position.generation_base() > kMaxLostId)
    return false;
  // New writes take the log past the position, but every state since the cold start has its ID.
  const bool predates_start =
      cluster.has_cold_start() && position.cold_start() != cluster.cold_start().id();
  return position.applied_index() >
         (predates_start ? cluster.cold_start().previous_index() : last.value);
}

uint64_t FindLostGuest(const LifecycleTable& table, VmId next_vm, const stored::NodeRecord& node,
                       const stored::LifecycleRequest::Report& report) {
  // In a restored directory that is used again, every agent seems to have missed the restore. But
  // an ID beyond the restore's skip is from its first use.
  const bool has_missed_rewind = OwesReport(node) || node.unconfirmed();
  if (has_missed_rewind && !AwaitsAgents(table.cluster())) return 0;
  uint64_t highest = 0;
  for (const stored::UnknownGuest& guest : report.unknown_guests()) {
    if (IsOwnId(table, guest.owner_id()) && guest.vm() <= kMaxLostId)
      highest = std::max(highest, guest.vm());
  }
  return highest >= FirstUnsentVm(table, next_vm) ? highest : 0;
}

}  // namespace blixard::scheduler
