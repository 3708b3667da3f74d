#include "rpc/monitoring/vm_problems.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "scheduler/replicated/lifecycle/editor/disks.h"
#include "scheduler/replicated/lifecycle/editor/views.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::rpc {
namespace {

using scheduler::ClusterState;
using scheduler::stored::VmRecord;
using v1::Problem;

constexpr size_t kVmsPerLock = 512;

// Text numbers are reused, so this is valid only while the state is locked.
using NeedsByText = absl::flat_hash_map<scheduler::TextNumber, scheduler::VmNeeds>;

std::string ReadText(const ClusterState& state, scheduler::TextNumber number) {
  std::string text;
  state.texts().Read(number, text);
  return text;
}

// Any other pause is the wish of the guest or of its host's administrator.
bool AwaitsStorage(const VmRecord& record) {
  return scheduler::IsPaused(record) && record.status().pause() == v1::GuestStatus::IO_ERROR;
}

// An agent answers the first order for a VM without a template only with a message, since an
// imported guest may well be running. A later order means that the guest has been down.
bool IsUnmanaged(const VmRecord& record) {
  return record.options().template_name().empty() && record.generation() <= 1 &&
         record.observed() == scheduler::stored::VM_STARTING &&
         record.message_node() == record.node();
}

bool IsKnownToRun(const scheduler::LifecycleTable& table, const scheduler::Vm& vm,
                  const VmRecord& record) {
  if (record.name().empty())
    return scheduler::ImplicitState(table, vm.placement.node) == scheduler::stored::VM_RUNNING;
  const bool is_between_nodes =
      record.migration().phase() > scheduler::stored::Migration::TRANSFER &&
      !record.migration().runs_at_source();
  return record.observed() == scheduler::stored::VM_RUNNING && !is_between_nodes &&
         !AwaitsStorage(record);
}

void AddReportedProblems(const VmRecord& vm, ProblemList& list) {
  const auto add = [&](Problem::Kind kind, const std::string& message) {
    list.Add(kind, vm.name(), message, vm.tenant());
  };
  if (!vm.warning().empty()) add(Problem::DUPLICATED_VM, vm.warning());
  if (vm.observed() == scheduler::stored::VM_FAILED) add(Problem::FAILED_VM, vm.message());
  if (scheduler::IsPaused(vm)) add(Problem::PAUSED_VM, vm.message());
  if (scheduler::IsBlocked(vm))
    add(Problem::BLOCKED_VM, vm.status().changed_disks().empty() ? vm.status().departure()
                                                                 : vm.status().changed_disks());
}

void AddIfMisplaced(const ClusterState& state, const scheduler::Vm& vm, NeedsByText& decoded,
                    ProblemList& list) {
  if (vm.texts.needs == 0) return;
  const auto [needs, is_new] = decoded.try_emplace(vm.texts.needs);
  if (is_new)
    needs->second = scheduler::StoredNeeds(vm.placement.resources, ReadText(state, vm.texts.needs));
  const scheduler::Fleet& fleet = state.ledger().fleet();
  const std::string unmet = FindUnmetConstraint(fleet, vm.placement.node, needs->second.vm);
  if (unmet.empty()) return;
  list.Add(Problem::MISPLACED_VM, vm.name.view(),
           absl::StrCat("node ", fleet.name(vm.placement.node), " ", unmet),
           ReadText(state, vm.texts.tenant));
}

// Shared storage can look like a local file system, and only an operator can tell them apart.
void AddIfUnrecoverable(const ClusterState& state, const scheduler::Vm& vm, ProblemList& list) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  const scheduler::stored::Disks& disks = table.disks(static_cast<uint64_t>(vm.placement.id));
  const bool has_other_host = table.index().agents + std::ssize(table.index().fenced) > 1;
  if (!has_other_host || disks.pinned() ||
      !scheduler::lifecycle::AreUndeclaredLocal(state.ledger().fleet(), disks))
    return;
  list.Add(Problem::UNRECOVERABLE_VM, disks.name(),
           absl::StrCat("if other hosts share the storage of node ", disks.node_name(),
                        ", declare that with pool set NAME --nodes SELECTOR --default-storage; "
                        "otherwise accept it with "
                        "vm set --local-disks"),
           disks.tenant());
}

std::string DescribeOutage(const ClusterState& state, const scheduler::VmKey& vm) {
  const std::string message = scheduler::lifecycle::FindVmStatus(state, vm).value().message;
  return absl::StrCat("it has not run for ", kMaxStepTime.count(), " minutes",
                      message.empty() ? "" : ": ", message);
}

}  // namespace

// Cordons, taints and a node's tenants only keep new VMs away. Groups and capacity have kinds of
// their own.
std::string FindUnmetConstraint(const scheduler::Fleet& fleet, scheduler::NodeId node,
                                const scheduler::VmSpec& vm) {
  const auto attributes = fleet.attributes(scheduler::Fleet::RowOf(node));
  for (const scheduler::LabelExpression& expression : vm.required) {
    if (!attributes.Matches(expression))
      return absl::StrCat("does not match its selector for the label ", expression.key);
  }
  if (!vm.alternatives.empty() && !attributes.MatchesAlternatives(vm))
    return "matches none of its alternative selectors";
  const auto reaches = [&](const std::string& name) {
    const scheduler::PoolId pool = fleet.pools().Find(name);
    return pool == scheduler::kNoPool ||
           attributes.MatchesAll(fleet.pools().at(pool).spec.selector);
  };
  for (const auto& pool : vm.pools) {
    if (!reaches(pool.name)) return "does not reach its pool " + pool.name;
  }
  return reaches(vm.storage_pool) ? "" : "does not reach its storage pool " + vm.storage_pool;
}

size_t VmProblems::Scan(Time now, ProblemList* list) {
  ++scans_;
  size_t examined = 0;
  uint32_t slot = 0;
  const auto scan_part = [&](const ClusterState& state, raft::LogIndex) {
    if (list == nullptr && state.lifecycle().records().empty()) return true;
    NeedsByText decoded;
    while ((slot = state.vms().NextTaken(slot)) != scheduler::VmTable::kNoSlot) {
      const scheduler::Vm& vm = state.vms().at(slot++);
      CheckRuns(state, vm, now, list);
      if (list != nullptr) AddIfMisplaced(state, vm, decoded, *list);
      if (list != nullptr) AddIfUnrecoverable(state, vm, *list);
      if (++examined % kVmsPerLock == 0) return false;
    }
    return true;
  };
  while (!machine_.Read(scan_part)) {
  }
  absl::erase_if(outages_, [&](const auto& each) { return each.second.scan != scans_; });
  return examined;
}

// Only the exceptions name causes, so a VM that is down for any other reason is listed.
void VmProblems::CheckRuns(const ClusterState& state, const scheduler::Vm& vm, Time now,
                           ProblemList* list) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  const scheduler::Fleet& fleet = state.ledger().fleet();
  const scheduler::NodeId node = vm.placement.node;
  const auto id = static_cast<uint64_t>(vm.placement.id);
  const VmRecord& record = table.vm(id);
  if (list != nullptr) AddReportedProblems(record, *list);
  if (record.stopped() || IsKnownToRun(table, vm, record)) return;
  if (IsUnmanaged(record) && !scheduler::IsUnavailable(table.node(node))) return;
  const bool awaits_uncordon =
      record.parked() && !record.has_migration() && fleet.is_cordoned(node);
  if (awaits_uncordon && ExplainFailedMaintenance(state, node).empty()) return;

  Outage& outage = outages_[id];
  if (outage.scan == 0 || outage.last_start != record.running_since())
    outage = {.since = now, .last_start = record.running_since()};
  outage.scan = scans_;
  if (list == nullptr) return;
  const std::string tenant = ReadText(state, vm.texts.tenant);
  const auto add = [&](const auto&... message) {
    list->Add(Problem::DOWN_VM, vm.name.view(), absl::StrCat(message...), tenant);
  };
  if (awaits_uncordon) {
    add("a rolling maintenance has left it stopped; uncordon node ", fleet.name(node));
  } else if (!scheduler::IsHealthy(table.node(node))) {
    add("its node is unavailable");
  } else if (AwaitsStorage(record)) {
    add("its guest has paused with an I/O error");
  } else if (now - outage.since >= kMaxStepTime) {
    add(DescribeOutage(state, {tenant, vm.name.view()}));
  }
}

std::string ExplainFailedMaintenance(const ClusterState& state, scheduler::NodeId node) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  const scheduler::stored::NodeRecord& record = table.node(node);
  if (record.cordoned_by() == 0 && !record.in_maintenance()) return "";
  const auto& in_progress = table.operation(table.FindMaintenance()).maintenance().nodes();
  if (std::ranges::contains(in_progress, static_cast<uint32_t>(node),
                            &scheduler::stored::Maintenance::Node::id))
    return "";
  return absl::StrCat(
      record.cordoned_by() == 0 ? "" : absl::StrCat("see operation ", record.cordoned_by(), "; "),
      "check its host, and then uncordon it");
}

}  // namespace blixard::rpc
