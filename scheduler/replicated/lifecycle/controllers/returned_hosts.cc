#include "scheduler/replicated/lifecycle/controllers/returned_hosts.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "scheduler/model/cpu_features.h"
#include "scheduler/replicated/lifecycle/controllers/maintenance.h"
#include "scheduler/replicated/lifecycle/editor/host_fit.h"
#include "scheduler/replicated/lifecycle/editor/progress.h"

namespace blixard::scheduler::lifecycle {
namespace {

using Probation = stored::Maintenance::Probation;
using HostWorkload = stored::MaintenanceOrder::Workload;

// One failure can have any cause.
constexpr uint32_t kFailuresOnProbation = 2;
constexpr int kMaxProbations = 128;

void AddOnce(const std::string& name, google::protobuf::RepeatedPtrField<std::string>& names) {
  if (!name.empty() && names.size() < int{kMaxTemplates} &&
      std::count(names.begin(), names.end(), name) == 0)
    *names.Add() = name;
}

// The node's GPU models and extended resources of which VMs use at least that amount.
std::set<std::string> ListHardware(const Fleet& fleet, NodeId node, uint32_t min_used) {
  std::set<std::string> names;
  const NodeUsage usage = fleet.ComputeUsage(node);
  for (const NodeUsage::Device& gpu : usage.devices) {
    if (!gpu.failed && gpu.used >= min_used)
      names.insert(absl::StrCat("GPU model \"", gpu.model, "\""));
  }
  for (const NodeUsage::Other& other : usage.others) {
    if (other.allocatable > 0 && other.used >= min_used)
      names.insert(absl::StrCat("resource \"", other.name, "\""));
  }
  return names;
}

std::string KeepUsedFeatures(absl::string_view host, const std::set<std::string>& guests) {
  std::set<std::string> used;
  for (const std::string& guest : guests) {
    for (const std::string& feature : SplitCpuFeatures(guest)) used.insert(feature);
  }
  std::vector<std::string> features = SplitCpuFeatures(host);
  std::erase_if(features, [&](const std::string& each) { return !used.contains(each); });
  return absl::StrJoin(features, ",");
}

std::string FindProbationFault(const Editor& editor, const Probation& probation) {
  if (probation.failures() >= kFailuresOnProbation)
    return "has failed twice to start, receive or run a VM; see blixardctl events";
  const NodeId node{probation.node()};
  const stored::NodeRecord& record = editor.table().node(node);
  const NodeState state = StateOf(record);
  // An operator may have taken it down.
  if (editor.fleet().is_cordoned(node)) return "";
  if (state == NodeState::kUnhealthy) return absl::StrCat("is unhealthy: ", ProblemOf(record));
  if (state == NodeState::kFenced) return "has been fenced";
  return state == NodeState::kSilent ? "has gone silent" : "";
}

}  // namespace

void RecordWorkload(Editor& editor, stored::Maintenance::Node& node) {
  const LifecycleTable& table = editor.table();
  const NodeId id{node.id()};
  const stored::HostRecord& host = table.host(id);
  stored::MaintenanceOrder record = table.maintenance_order(node.workload());
  HostWorkload& workload = *record.mutable_workload();
  std::set<std::string> cpus = {workload.cpu_features()};
  std::vector<PlacedVmRecord> guests = editor.VmsOn(id);
  for (const uint64_t vm : IdsOf(editor.index().transfers_by_node, id))
    guests.push_back(editor.VmWithRecord(vm));
  for (const PlacedVmRecord& guest : guests) {
    const HostNeeds needs = NeedsOf(table, guest.ref());
    AddOnce(needs.template_name, *workload.mutable_templates());
    workload.set_capabilities(workload.capabilities() | (needs.capabilities & host.capabilities()));
    // A guest that has not been reported yet may use any feature.
    cpus.insert(guest.record.observed() == stored::VM_STARTING ? host.cpu_features()
                                                               : table.cpu_features(guest.record));
  }
  // A node that was drained earlier may have had any VM that it could run.
  if (editor.fleet().is_cordoned(id)) {
    cpus.insert(host.cpu_features());
    for (const stored::HostRecord::Template& each : host.templates()) {
      if (each.problem().empty()) AddOnce(each.name(), *workload.mutable_templates());
    }
  }
  workload.set_cpu_features(KeepUsedFeatures(host.cpu_features(), cpus));
  for (const std::string& name : ListHardware(editor.fleet(), id, /*min_used=*/1))
    AddOnce(name, *workload.mutable_hardware());
  if (node.workload() == 0) node.set_workload(editor.NextId());
  editor.Put(node.workload(), record);
}

std::string FindUnmetNeed(const Editor& editor, const stored::Maintenance::Node& node) {
  const LifecycleTable& table = editor.table();
  const NodeId id{node.id()};
  const HostWorkload& workload = table.maintenance_order(node.workload()).workload();
  for (const std::string& name : workload.templates()) {
    if (std::string lack = FindLack(table, id, {.template_name = name}); !lack.empty()) return lack;
  }
  const absl::string_view feature = FindMissingCpuFeature(
      {.guest = workload.cpu_features(), .host = table.host(id).cpu_features()});
  if (!feature.empty()) return absl::StrCat("lacks CPU feature \"", feature, "\"");
  const std::set<std::string> present = ListHardware(editor.fleet(), id, /*min_used=*/0);
  for (const std::string& name : workload.hardware()) {
    if (!present.contains(name)) return "lacks " + name;
  }
  return FindLack(table, id, {.capabilities = workload.capabilities()});
}

void BeginProbation(const Editor& editor, NodeId node, stored::Maintenance& rollout) {
  const stored::NodeRecord& record = editor.table().node(node);
  if (!HasAgent(record) || StateOf(record) != NodeState::kReady) return;
  auto& probations = *rollout.mutable_probations();
  if (probations.size() == kMaxProbations) probations.erase(probations.begin());
  probations.Add()->set_node(static_cast<uint32_t>(node));
}

void CountArrival(Editor& editor, NodeId node, Arrival arrival) {
  const uint64_t id = editor.table().FindMaintenance();
  const auto& all = editor.table().operation(id).maintenance().probations();
  const auto found = std::ranges::find(all, static_cast<uint32_t>(node), &Probation::node);
  if (found == all.end() || found->failures() >= kFailuresOnProbation) return;
  const bool is_start = arrival == Arrival::kStarted || arrival == Arrival::kStartFailed;
  // After one success, a failure is more likely the fault of the VM.
  if (arrival != Arrival::kCrashed && (is_start ? found->has_started() : found->has_received()))
    return;
  const auto position = static_cast<int>(found - all.begin());
  Update(editor, id, [&](stored::Operation& rollout) {
    Probation& own = *rollout.mutable_maintenance()->mutable_probations(position);
    if (arrival == Arrival::kStarted) return own.set_has_started(true);
    if (arrival == Arrival::kReceived) return own.set_has_received(true);
    own.set_failures(own.failures() + 1);
  });
  editor.controller_state().WakeOperation(id);
}

std::optional<BrokenHost> TakeFailedProbation(const Editor& editor, stored::Maintenance& rollout) {
  editor.agenda().WaitFor(kAnyNodeTopic);
  auto& probations = *rollout.mutable_probations();
  for (auto each = probations.begin(); each != probations.end(); ++each) {
    const NodeId node{each->node()};
    if (!StillExists(editor.fleet(), rollout, node)) continue;
    std::string fault = FindProbationFault(editor, *each);
    if (fault.empty()) continue;
    probations.erase(each);
    return BrokenHost{.node = node, .fault = std::move(fault)};
  }
  return std::nullopt;
}

}  // namespace blixard::scheduler::lifecycle
