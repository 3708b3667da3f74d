// blixardctl watch: changes of nodes and VMs as they happen.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/json.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/placement_client.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/operation_text.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

struct WatchFlags {
  std::optional<uint64_t> after;
  std::optional<std::string> tenant;
  std::string node;
  uint64_t count = 0;
  bool status = false;
};

const char* DescribeDetail(int detail) {
  switch (detail) {
    case v1::Change::ADDED:
      return "added";
    case v1::Change::CORDONED:
      return "cordoned";
    case v1::Change::UNCORDONED:
      return "uncordoned";
    case v1::Change::LABELS:
      return "labels changed";
    case v1::Change::TAINTS:
      return "taints changed";
    case v1::Change::RESOURCES:
      return "resources changed";
    case v1::Change::TENANTS:
      return "tenant reservation changed";
    case v1::Change::GROUPS:
      return "groups changed";
    case v1::Change::NEEDS:
      return "constraints changed";
    default:
      return "changed";
  }
}

std::string DescribeDetails(const v1::Change& change) {
  if (change.details().empty()) return "";
  const auto append = [](std::string* text, int detail) { *text += DescribeDetail(detail); };
  return fmt::format(" ({})", absl::StrJoin(change.details(), ", ", append));
}

std::string DescribeChange(const v1::Change& change) {
  switch (change.kind()) {
    case v1::Change::NODE:
      return fmt::format("node {}: {}{}", change.node_name(), rpc::Describe(change.resources()),
                         DescribeDetails(change));
    case v1::Change::NODE_GONE:
      return fmt::format("node {} removed", change.node_name());
    case v1::Change::VM:
      return fmt::format("VM {} on node {}: {}{}", VmName(change.tenant(), change.vm_name()),
                         DescribeLocation(change), rpc::Describe(change.resources()),
                         DescribeDetails(change));
    case v1::Change::VM_GONE:
      return fmt::format(
          "VM {} {} from node {}", VmName(change.tenant(), change.vm_name()),
          std::ranges::count(change.details(), v1::Change::PREEMPTED) > 0 ? "preempted" : "deleted",
          DescribeLocation(change));
    default:
      return "unknown event type; upgrade blixardctl";
  }
}

std::string DescribeOperationEvent(const v1::Change& change) {
  const v1::Change::OperationStatus& status = change.operation_status();
  v1::Operation::Kind kind{};
  v1::Operation::State state{};
  if (!v1::Operation::Kind_Parse(status.kind(), &kind) ||
      !v1::Operation::State_Parse(status.state(), &state))
    return fmt::format("operation {} changed", change.operation());
  v1::Operation operation;
  operation.set_id(change.operation());
  operation.set_kind(kind);
  operation.set_state(state);
  operation.set_tenant(change.tenant());
  operation.set_subject(status.subject());
  operation.set_total(status.total());
  operation.set_done(status.done());
  operation.set_blocked(status.blocked());
  return NameOperation(operation) + " changed; now " + DescribeProgress(operation);
}

std::string DescribeEvent(const v1::Change& change) {
  if (change.kind() == v1::Change::OPERATION) return DescribeOperationEvent(change);
  if (change.kind() == v1::Change::NODE_STATUS) {
    if (change.node_name().empty()) return "cluster status changed";
    v1::Node node;
    *node.mutable_status() = change.node_status();
    return fmt::format("node {} changed status; now {}", change.node_name(), DescribeState(node));
  }
  if (change.kind() != v1::Change::VM_STATUS) return DescribeChange(change);
  v1::Vm vm;
  *vm.mutable_status() = change.vm_status();
  return fmt::format("VM {} changed status; now {}", VmName(change.tenant(), change.vm_name()),
                     DescribeState(vm));
}

// Reads the current position from a VM listing, which a tenant may also request.
absl::StatusOr<uint64_t> FindStart(const WatchFlags& flags, const CommandContext& context) {
  if (flags.after) return *flags.after;
  v1::ListVmsRequest request;
  request.set_page_size(1);
  if (flags.tenant) request.set_tenant(*flags.tenant);
  const auto now = context.Ask(request);
  if (!now.ok()) return now.status();
  return now->applied_index();
}

absl::Status Watch(const WatchFlags& flags, const CommandContext& context) {
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  v1::WatchRequest request;
  if (flags.tenant) request.set_tenant(ValidText(*flags.tenant));
  request.set_include_status(flags.status);
  request.set_node(ValidText(flags.node));
  const absl::StatusOr<uint64_t> start = FindStart(flags, context);
  if (!start.ok()) return start.status();
  request.set_after_index(*start);
  uint64_t shown = 0;
  absl::Status status = (*client)->Watch(request, [&](const v1::WatchResponse& response) {
    for (const v1::Change& change : response.changes()) {
      PrintLine(context.json() ? ToJson(change)
                               : fmt::format("{:>8}  {}", change.index(), DescribeEvent(change)));
      if (!std::cout.flush() || ++shown == flags.count) return false;
    }
    return true;
  });
  if (!absl::IsOutOfRange(status)) return status;
  return absl::OutOfRangeError(
      absl::StrCat("cannot continue the watch: ", status.message(),
                   " (pass the applied_index of blixardctl vm list --output json to --after)"));
}

}  // namespace

void AddWatchCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<WatchFlags>();
  CLI::App* const watch =
      app.add_subcommand("watch", "Stream changes to nodes and VMs, one per line");
  watch->add_option("--after", flags->after,
                    "Start after this log index, taken from the first output column or from "
                    "applied_index of a listing. Default: new changes only");
  watch->add_option("--tenant", flags->tenant, "Watch only the VMs of this tenant");
  watch->add_option(
      "--node", flags->node,
      "Watch only this node and its VMs; a VM that moves away is reported as deleted from it");
  watch->add_flag("--status", flags->status,
                  "Also report changes of VM states, node states and operations");
  watch->add_option("--count", flags->count, "Exit after this many changes; 0 means no limit")
      ->capture_default_str();
  watch->footer(
      "If a replica stops, the watch fails over to another replica without gaps or duplicates. "
      "Exits with code 1 if the position is too old or from another history, e.g. from before a "
      "restore.\n\n"
      "Examples:\n"
      "  blixardctl watch --tenant blue\n"
      "  blixardctl watch --after 0 --output json");
  RunStep(*watch, flags, context, Watch);
}

}  // namespace blixard::rpc
