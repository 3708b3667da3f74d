#include "rpc/wording/operation_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

std::string EnumWords(const std::string& name) {
  if (name.empty()) return "unknown";
  return absl::AsciiStrToLower(absl::StrReplaceAll(name, {{"VM_STATE_", ""}, {"_", " "}}));
}

std::string DescribeOptions(const v1::VmStatus& status) {
  const v1::VmOptions& options = status.options();
  std::vector<std::string> parts;
  if (options.priority() != 0) parts.push_back(absl::StrCat("priority ", options.priority()));
  if (options.preemptible()) parts.emplace_back("preemptible");
  if (options.protected_()) parts.emplace_back("protected");
  if (options.pinned()) parts.emplace_back("pinned");
  if (options.eviction() == v1::EVICTION_STRATEGY_RESTART)
    parts.emplace_back("a drain restarts it elsewhere");
  if (options.eviction() == v1::EVICTION_STRATEGY_STOP) parts.emplace_back("a drain stops it");
  if (options.restart_without_fence()) parts.emplace_back("restarts without a fence");
  if (status.guest_options().keep_disks()) parts.emplace_back("keeps its disks");
  if (status.has_user_data()) parts.emplace_back("has user data");
  if (status.unblocked()) parts.emplace_back("unblocked");
  return absl::StrJoin(parts, ", ");
}

std::string DescribeTemplate(const v1::HostStatus::Template& each) {
  std::vector<std::string> notes;
  if (each.prepares()) notes.emplace_back("prepare");
  if (each.releases()) notes.emplace_back("release");
  if (!each.problem().empty()) notes.push_back("unusable: " + each.problem());
  return absl::StrCat(each.name(), notes.empty() ? "" : " (" + absl::StrJoin(notes, ", ") + ")",
                      each.literal_macs().empty() ? "" : "; literal MAC address ",
                      absl::StrJoin(each.literal_macs(), ", "),
                      each.tenants().empty() ? "" : "; only for ",
                      absl::StrJoin(each.tenants(), ", "));
}

void AddCpuField(int features, Fields& fields) {
  if (features > 0)
    fields.Add("CPU features", fmt::format("{}; --output json lists them", features));
}

void AddHostFields(const v1::HostStatus& host, Fields& fields) {
  fields.Add("problem", host.problem());
  fields.Add("low space", host.low_space());
  std::vector<std::string> lines;
  for (const v1::HostStatus::Template& each : host.templates())
    lines.push_back(DescribeTemplate(each));
  if (host.more_templates()) lines.emplace_back(lines.empty() ? "any" : "and more");
  fields.Add("templates", lines.empty() ? std::vector<std::string>{"none"} : lines);
  lines.clear();
  for (const int each : host.capabilities())
    lines.push_back(
        EnumWords(v1::HostStatus::Capability_Name(static_cast<v1::HostStatus::Capability>(each))));
  fields.Add("capabilities", absl::StrJoin(lines, ", "));
}

// E.g. "7, 9 (blue/db, stopped)". An agent may report only the IDs of those that run.
std::string DescribeUnknownGuests(const v1::NodeStatus& status) {
  std::map<uint64_t, std::string> details;
  for (const uint64_t id : status.unknown_vms()) details[id] = "";
  for (const v1::UnknownGuest& guest : status.unknown_guests()) {
    details[guest.vm_id()] =
        absl::StrCat(" (", guest.name(), guest.name().empty() ? "" : ", ",
                     guest.stopped() ? "stopped" : "running",
                     guest.foreign() ? ", of owner ID " + guest.owner_id() : "", ")");
  }
  return absl::StrJoin(details, ", ", absl::PairFormatter(""));
}

}  // namespace

std::string NameOperation(const v1::Operation& operation) {
  const bool is_of_vm = operation.kind() == v1::Operation::MIGRATE ||
                        operation.kind() == v1::Operation::PLACE ||
                        operation.kind() == v1::Operation::DELETE;
  std::string what = absl::StrCat(EnumWords(v1::Operation::Kind_Name(operation.kind())), " ",
                                  is_of_vm || !operation.tenant().empty()
                                      ? VmName(operation.tenant(), operation.subject())
                                      : operation.subject());
  return operation.id() == 0 ? what : fmt::format("operation {} ({})", operation.id(), what);
}

std::string DescribeProgress(const v1::Operation& operation) {
  const bool is_blocked = operation.blocked() && operation.state() == v1::Operation::RUNNING;
  std::string text =
      fmt::format("{}, {} of {} {}",
                  is_blocked ? "blocked" : EnumWords(v1::Operation::State_Name(operation.state())),
                  operation.done(), operation.total(),
                  operation.kind() == v1::Operation::RESERVE ? "used" : "done");
  if (operation.stopped() > 0)
    absl::StrAppend(&text, " (", operation.stopped(), " stopped until the uncordon)");
  if (operation.failed() > 0) absl::StrAppend(&text, ", ", operation.failed(), " failed");
  if (!operation.blocked_vm().empty()) {
    absl::StrAppend(&text, ": VM ", VmName(operation.blocked_tenant(), operation.blocked_vm()));
  }
  if (!operation.reason().empty()) absl::StrAppend(&text, ": ", operation.reason());
  return text;
}

std::string DescribePhase(const v1::Maintenance::Node& node) {
  std::string text = absl::StrCat("node ", node.name(), ": ",
                                  EnumWords(v1::Maintenance::Node::Phase_Name(node.phase())));
  if (node.phase() == v1::Maintenance::Node::DRAINING && node.drain() != 0)
    absl::StrAppend(&text, " in operation ", node.drain());
  return node.message().empty() ? text : absl::StrCat(text, ": ", node.message());
}

std::string DescribeStep(const v1::Step& step) {
  if (step.kind() == v1::Step::MAINTAIN) return "maintain node " + step.source();
  const char* const unnamed = step.kind() == v1::Step::RESERVE ? "a slot" : "another tenant's VM";
  std::string text = absl::StrCat(EnumWords(v1::Step::Kind_Name(step.kind())), " ",
                                  step.vm().empty() ? unnamed : VmName(step.tenant(), step.vm()));
  const bool moves = !step.source().empty() && !step.target().empty();
  if (!step.source().empty()) absl::StrAppend(&text, moves ? " from " : " on ", step.source());
  if (!step.target().empty()) {
    v1::VmPlacement target;
    target.set_node_name(step.target());
    *target.mutable_cells() = step.cells();
    *target.mutable_gpus() = step.gpus();
    absl::StrAppend(&text, moves ? " to " : " on ", DescribeLocation(target));
  }
  if (step.with_previous()) text += " (with the previous VM)";
  if (step.queued()) text += " (queued)";
  if (step.awaits_owner())
    absl::StrAppend(&text, " (generation ", step.generation(), ", awaits confirmation)");
  return text;
}

bool HoldsUpRecovery(const v1::Operation& operation, const StepList& steps) {
  return operation.kind() == v1::Operation::RECOVER &&
         std::ranges::any_of(steps, [](const v1::Step& step) {
           return step.awaits_owner() && step.kind() == v1::Step::MIGRATE;
         });
}

const char* AdviseOwner(const v1::Operation& operation, const StepList& steps) {
  if (operation.state() == v1::Operation::CANCELLING || HoldsUpRecovery(operation, steps))
    return "Run blixardctl vm abort NAME for each VM that stayed, and vm confirm NAME if it moved.";
  return "Carry out each step that awaits confirmation, then run blixardctl vm confirm NAME.";
}

std::string DescribeState(const v1::Vm& vm) {
  if (!vm.has_status()) return "";
  std::string text = EnumWords(v1::VmState_Name(vm.status().observed()));
  const v1::GuestStatus& guest = vm.status().guest();
  if (guest.pause() != v1::GuestStatus::NOT_PAUSED &&
      vm.status().observed() == v1::VM_STATE_RUNNING)
    text = guest.pause() == v1::GuestStatus::SUSPENDED ? "suspended" : "paused";
  if (!guest.departure().empty() && vm.status().observed() == v1::VM_STATE_RUNNING)
    text = "missing";
  if (!vm.status().unblocked() && !(guest.changed_disks().empty() && guest.departure().empty()))
    text += ", blocked";
  if (vm.status().stopped_by_drain()) text += " for a drain";
  if (vm.status().has_node_state())
    text += ", node " + EnumWords(v1::NodeStatus::State_Name(vm.status().node_state()));
  if (vm.status().unconfirmed()) text += ", unconfirmed";
  if (vm.status().target().empty()) return text;
  const bool has_begun = vm.status().observed() == v1::VM_STATE_MIGRATING;
  return absl::StrCat(text, has_begun ? " to " : ", will migrate to ", vm.status().target(),
                      guest.has_migration_percent()
                          ? absl::StrCat(", ", guest.migration_percent(), " % copied")
                          : "");
}

std::string DescribeState(const v1::Node& node) {
  if (!node.has_status()) return "";
  const std::string state = EnumWords(v1::NodeStatus::State_Name(node.status().state()));
  return node.status().in_maintenance() ? state + ", in maintenance" : state;
}

void AddStatusFields(const v1::Vm& vm, Fields& fields) {
  if (!vm.has_status()) return;
  const v1::VmStatus& status = vm.status();
  fields.Add("state", DescribeState(vm));
  if (status.desired() != status.observed()) {
    fields.Add("desired state", EnumWords(v1::VmState_Name(status.desired())));
  }
  fields.Add("message", status.message());
  if (status.failures() > 0) fields.Add("failures", absl::StrCat(status.failures()));
  if (status.operation() != 0) fields.Add("operation", absl::StrCat(status.operation()));
  fields.Add("options", DescribeOptions(status));
  fields.Add("template", status.options().template_name());
  if (const auto policy = status.guest_options().restart_policy();
      policy != v1::GuestOptions::ALWAYS)
    fields.Add("restart", policy == v1::GuestOptions::NEVER ? "never" : "on-failure");
  fields.Add("MAC address", status.guest().mac_address());
  fields.Add("IP address", absl::StrJoin(status.guest().ip_addresses(), ", "));
  const auto on_node = [&](const std::string& text) {
    return text.empty() ? text : absl::StrCat("on ", vm.node_name(), ": ", text);
  };
  fields.Add("console", on_node(status.guest().console()));
  fields.Add("boot log", on_node(status.guest().boot_log()));
  fields.Add("on its host", status.guest().local_state());
  fields.Add("cannot migrate", status.guest().migration_blocker());
  AddCpuField(status.cpu_features_size(), fields);
}

void AddStatusFields(const v1::Node& node, Fields& fields) {
  if (!node.has_status()) return;
  const v1::NodeStatus& status = node.status();
  fields.Add("state", DescribeState(node));
  fields.Add("agent", status.incarnation() == 0
                          ? "none"
                          : absl::StrCat("incarnation ", status.incarnation()));
  fields.Add("host", status.host_id());
  fields.Add("refused host", status.refused_host_id());
  fields.Add("fence error", status.fence_error());
  if (status.fencing_paused()) fields.Add("fencing", "paused");
  fields.Add("operations", absl::StrJoin(status.operations(), ", "));
  if (status.holds() > 0) fields.Add("holds", absl::StrCat(status.holds()));
  fields.Add("unknown VMs", DescribeUnknownGuests(status));
  AddCpuField(status.cpu_features_size(), fields);
  if (status.has_host()) AddHostFields(status.host(), fields);
}

}  // namespace blixard::rpc
