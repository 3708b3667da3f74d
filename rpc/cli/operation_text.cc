#include "rpc/cli/operation_text.h"

#include <fmt/format.h>

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "rpc/cli/placement_words.h"
#include "rpc/cli/text_output.h"

namespace blixard::rpc {
namespace {

std::string EnumWords(const std::string& name) {
  if (name.empty()) return "unknown";
  return absl::AsciiStrToLower(absl::StrReplaceAll(name, {{"VM_STATE_", ""}, {"_", " "}}));
}

std::string DescribeOptions(const v1::VmOptions& options) {
  std::vector<std::string> parts;
  if (options.priority() != 0) parts.push_back(absl::StrCat("priority ", options.priority()));
  if (options.preemptible()) parts.emplace_back("preemptible");
  if (options.pinned()) parts.emplace_back("pinned");
  if (options.restart_without_fence()) parts.emplace_back("restarts without a fence");
  return absl::StrJoin(parts, ", ");
}

}  // namespace

std::string NameOperation(const v1::Operation& operation) {
  std::string what = absl::StrCat(EnumWords(v1::Operation::Kind_Name(operation.kind())), " ",
                                  VmName(operation.tenant(), operation.subject()));
  return operation.id() == 0 ? what : fmt::format("operation {} ({})", operation.id(), what);
}

std::string DescribeProgress(const v1::Operation& operation) {
  const bool is_blocked = operation.blocked() && operation.state() == v1::Operation::RUNNING;
  std::string text =
      fmt::format("{}, {} of {} {}",
                  is_blocked ? "blocked" : EnumWords(v1::Operation::State_Name(operation.state())),
                  operation.done(), operation.total(),
                  operation.kind() == v1::Operation::RESERVE ? "used" : "done");
  if (operation.failed() > 0) absl::StrAppend(&text, ", ", operation.failed(), " failed");
  if (!operation.blocked_vm().empty()) {
    absl::StrAppend(&text, ": VM ", VmName(operation.blocked_tenant(), operation.blocked_vm()));
  }
  if (!operation.reason().empty()) absl::StrAppend(&text, ": ", operation.reason());
  return text;
}

std::string DescribeStep(const v1::Step& step) {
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

std::string DescribeState(const v1::Vm& vm) {
  if (!vm.has_status()) return "";
  std::string text = EnumWords(v1::VmState_Name(vm.status().observed()));
  if (vm.status().target().empty()) return text;
  const bool has_begun = vm.status().observed() == v1::VM_STATE_MIGRATING;
  return absl::StrCat(text, has_begun ? " to " : ", will migrate to ", vm.status().target());
}

std::string DescribeState(const v1::Node& node) {
  return node.has_status() ? EnumWords(v1::NodeStatus::State_Name(node.status().state())) : "";
}

void PrintStatus(const v1::Vm& vm) {
  if (!vm.has_status()) return;
  const v1::VmStatus& status = vm.status();
  PrintField("state", DescribeState(vm));
  if (status.desired() != status.observed()) {
    PrintField("desired state", EnumWords(v1::VmState_Name(status.desired())));
  }
  PrintField("message", status.message());
  if (status.failures() > 0) PrintField("failures", absl::StrCat(status.failures()));
  if (status.operation() != 0) PrintField("operation", absl::StrCat(status.operation()));
  PrintField("options", DescribeOptions(status.options()));
  PrintField("template", status.options().template_name());
}

void PrintStatus(const v1::Node& node) {
  if (!node.has_status()) return;
  const v1::NodeStatus& status = node.status();
  PrintField("state", DescribeState(node));
  PrintField("agent", status.incarnation() == 0
                          ? "none"
                          : absl::StrCat("incarnation ", status.incarnation()));
  PrintField("operations", absl::StrJoin(status.operations(), ", "));
  if (status.holds() > 0) PrintField("holds", absl::StrCat(status.holds()));
  PrintField("unknown VMs", absl::StrJoin(status.unknown_vms(), ", "));
}

}  // namespace blixard::rpc
