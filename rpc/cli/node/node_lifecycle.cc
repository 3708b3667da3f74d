#include "rpc/cli/node/node_lifecycle.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/choice_flag.h"
#include "rpc/cli/confirmation.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/targets.h"
#include "rpc/cli/text_output.h"
#include "rpc/client/membership_client.h"
#include "rpc/client/preconditions.h"
#include "rpc/client/vm_name.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/wording/operation_text.h"

namespace blixard::rpc {
namespace {

struct MaintenanceFlags {
  std::string name;
  std::vector<std::string> names;               // of a drain or fence
  std::vector<v1::Precondition> preconditions;  // of each name
  std::optional<uint64_t> incarnation;
  bool force = false;
  v1::EvictionStrategy fallback = v1::EVICTION_STRATEGY_MIGRATE;
  Confirmation confirmation;
  RunFlags run;
};

// "node a" or "3 nodes".
std::string NameNodes(const std::vector<std::string>& names) {
  return names.size() == 1 ? "node " + names[0] : fmt::format("{} nodes", names.size());
}

// A drained host is about to be powered off, and a cordoned one may be. A caller who may not list
// the replicas or nodes gets no warning.
void WarnIfQuorumIsAtStake(const std::vector<std::string>& drained, const CommandContext& context) {
  const auto hosts = ListReplicaHosts(context);
  if (!hosts.ok()) return;
  std::set<std::string> drained_replicas;
  std::set<std::string> cordoned_replicas;
  for (const v1::Node& host : hosts->nodes()) {
    const std::string& replica = host.traits().labels().at(kReplicaLabel);
    if (std::ranges::contains(drained, host.name())) drained_replicas.insert(replica);
    if (host.traits().cordoned()) cordoned_replicas.insert(replica);
  }
  if (drained_replicas.empty()) return;
  const auto all =
      MembershipClient(context.endpoints, absl::Seconds(context.timeout_s), context.tls).List();
  if (!all.ok()) return;
  int voters = 0;
  int remaining = 0;
  bool drains_voter = false;
  for (const v1::Member& member : all->members()) {
    if (member.role() != v1::MEMBER_ROLE_VOTER) continue;
    const std::string id = std::to_string(member.replica_id());
    ++voters;
    drains_voter |= drained_replicas.contains(id);
    remaining += (member.leads() || member.active()) && !member.lost_data() &&
                 !drained_replicas.contains(id) && !cordoned_replicas.contains(id);
  }
  if (!drains_voter || 2 * remaining > voters) return;
  PrintWarning(
      fmt::format("powering off {} would cost the quorum: only {} of {} voters are healthy and not "
                  "on a drained or cordoned host; see blixardctl cluster health",
                  NameNodes(drained), remaining, voters));
}

// The response for a single node has `operation` instead of a list, which scripts read.
absl::Status Drain(const MaintenanceFlags& flags, const CommandContext& context) {
  const auto run = [&](const auto& request) {
    return RunWrite(context, flags.run, request, NameNodes(flags.names) + " cordoned",
                    RunFlags::Until::kStalled);
  };
  v1::DrainNodeRequest one;
  one.set_name(flags.names[0]);
  one.set_fallback(flags.fallback);
  *one.mutable_precondition() = flags.preconditions[0];
  v1::DrainNodesRequest several;
  several.set_fallback(flags.fallback);
  several.mutable_preconditions()->Assign(flags.preconditions.begin(), flags.preconditions.end());
  several.mutable_names()->Assign(flags.names.begin(), flags.names.end());
  absl::Status status = flags.names.size() == 1 ? run(one) : run(several);
  if (status.ok() || absl::IsFailedPrecondition(status))
    WarnIfQuorumIsAtStake(flags.names, context);
  return status;
}

constexpr auto kListenTime = std::chrono::seconds(15);
constexpr auto kListenInterval = std::chrono::milliseconds(200);
constexpr char kNotSilent[] = "not silent yet";

// An agent sends four heartbeats per lease. With a long lease, a pause of kListenTime proves
// nothing.
std::chrono::seconds OverdueAfter(std::chrono::seconds lease) {
  return std::max(kListenTime, lease / 3);
}

// Says what the fence of the node still waits for; empty if nothing. Fails if a heartbeat has
// arrived since `start`, or after two leases.
absl::StatusOr<std::string> FindFenceWait(const std::string& name,
                                          std::chrono::steady_clock::time_point start,
                                          std::chrono::seconds lease,
                                          const CommandContext& context) {
  const auto node = FindNode(context, name, v1::CONSISTENCY_LINEARIZABLE);
  if (!node.ok()) return node.status();
  const v1::NodeStatus& status = node->node().status();
  if (status.incarnation() == 0 || status.state() == v1::NodeStatus::FENCED) return "";
  const bool is_silent = status.state() == v1::NodeStatus::SILENT;
  const auto listened = std::chrono::steady_clock::now() - start;
  v1::GetHeartbeatRequest request;
  request.set_node(name);
  const auto heartbeat = OperationCalls{context}.Ask(request);
  if (absl::IsAborted(heartbeat.status())) {
    if (is_silent) return "";
    // A host that is off becomes silent meanwhile.
    if (listened < 2 * lease) return std::string(kNotSilent);
    return absl::FailedPreconditionError(
        fmt::format("cannot fence node \"{}\" yet: it is not silent after two leases, and {}; try "
                    "again later, or add --force",
                    name, std::string(heartbeat.status().message())));
  }
  if (!heartbeat.ok()) return heartbeat.status();
  // The age is rounded down.
  const auto pause =
      heartbeat->has_age_ms() ? std::chrono::milliseconds(heartbeat->age_ms() + 1) : listened;
  if (pause < listened) {
    return absl::FailedPreconditionError(fmt::format(
        "cannot fence node \"{}\": its agent still sends heartbeats, so its VMs would run twice; "
        "power the node off first, or add --force",
        name));
  }
  if (!is_silent && (listened < kListenTime || pause < OverdueAfter(lease)))
    return std::string(kNotSilent);
  const std::string& sign = heartbeat->sign_of_life();
  if (sign.empty() || listened < 2 * lease) return sign;
  return absl::FailedPreconditionError(
      fmt::format("cannot fence node \"{}\": {}, so its VMs would run twice; power the node off "
                  "first, or add --force",
                  name, sign));
}

// Listens to all nodes at the same time.
absl::Status AwaitSilence(std::vector<std::string> names, const CommandContext& context) {
  const auto settings = OperationCalls{context}.Ask(v1::GetSettingsRequest());
  if (!settings.ok()) return settings.status();
  const std::chrono::seconds lease(settings->settings().lease_seconds());
  const auto start = std::chrono::steady_clock::now();
  for (bool is_first = true;; is_first = false) {
    std::vector<std::string> not_silent;
    for (const std::string& name : std::exchange(names, {})) {
      const absl::StatusOr<std::string> wait = FindFenceWait(name, start, lease, context);
      if (!wait.ok()) return wait.status();
      if (wait->empty()) continue;
      names.push_back(name);
      if (*wait == kNotSilent) {
        not_silent.push_back(name);
      } else if (is_first) {
        PrintWarning(
            fmt::format("node {}: {}; waiting for up to {} s", name, *wait, 2 * lease.count()));
      }
    }
    if (names.empty()) return absl::OkStatus();
    if (is_first && !not_silent.empty()) {
      PrintWarning(fmt::format("{} {} {}; listening for heartbeats for about {} s",
                               NameNodes(not_silent), not_silent.size() == 1 ? "is" : "are",
                               kNotSilent, OverdueAfter(lease).count()));
    }
    std::this_thread::sleep_for(kListenInterval);
  }
}

absl::Status ConfirmFence(const MaintenanceFlags& flags, const std::vector<v1::Node>& nodes,
                          const CommandContext& context) {
  uint64_t vms = 0;
  std::vector<std::string> described;
  for (const v1::Node& node : nodes) {
    vms += node.vms();
    described.push_back(fmt::format("node {} ({})", node.name(), DescribeState(node)));
  }
  return flags.confirmation.Ask(
      fmt::format("The {} VMs of {} of cluster {} will restart elsewhere. Unless {} powered off, "
                  "they will run twice and may corrupt their disks.",
                  vms, absl::StrJoin(described, ", "), context.cluster(),
                  nodes.size() == 1 ? "the node is" : "the nodes are"));
}

absl::Status Fence(const MaintenanceFlags& flags, const CommandContext& context) {
  if (flags.incarnation && flags.names.size() > 1)
    return absl::InvalidArgumentError("--incarnation applies to a single node");
  std::vector<v1::Node> nodes;
  v1::FenceNodesRequest several;
  bool has_owner = false;
  for (const std::string& name : flags.names) {
    const auto found = FindNode(context, name, v1::CONSISTENCY_LINEARIZABLE);
    if (!found.ok()) return found.status();
    v1::FenceNodesRequest::Node& named = *several.add_nodes();
    named.set_name(name);
    named.set_incarnation(flags.incarnation.value_or(found->node().status().incarnation()));
    has_owner |= named.incarnation() == 0;
    v1::Precondition& expected = *several.add_preconditions() = PreconditionOf(found->node());
    expected.MergeFrom(flags.preconditions[nodes.size()]);
    nodes.push_back(found->node());
  }
  if (!flags.run.dry_run && flags.confirmation.IsWanted()) {
    if (absl::Status wanted = ConfirmFence(flags, nodes, context); !wanted.ok()) return wanted;
  } else {
    PrintWarning("node fence cuts no power; the VMs of a host that is still on will run twice");
  }
  if (!flags.run.dry_run && !flags.force) {
    if (absl::Status silent = AwaitSilence(flags.names, context); !silent.ok()) return silent;
  }
  const char* const next =
      has_owner && !flags.run.dry_run ? "; blixardctl operation steps lists the VMs to start" : "";
  const auto run = [&](const auto& request) {
    return RunWrite(context, flags.run, request, NameNodes(flags.names) + " fenced" + next,
                    RunFlags::Until::kHandedOver);
  };
  several.set_force(flags.force);
  v1::FenceNodeRequest one;
  one.set_force(flags.force);
  one.set_name(flags.names[0]);
  *one.mutable_precondition() = several.preconditions(0);
  one.set_incarnation(several.nodes(0).incarnation());
  return flags.names.size() == 1 ? run(one) : run(several);
}

absl::Status Unfence(const MaintenanceFlags& flags, const CommandContext& context) {
  const auto found = FindNode(context, flags.name, v1::CONSISTENCY_LINEARIZABLE);
  if (!found.ok()) return found.status();
  const bool is_fenced = found->node().status().state() == v1::NodeStatus::FENCED;
  context.Expect(PreconditionOf(found->node()));
  v1::UnfenceNodeRequest request;
  request.set_name(flags.name);
  return RunWrite(context, flags.run, request,
                  is_fenced ? fmt::format("node {} unfenced", flags.name)
                            : fmt::format("node {} is not fenced; it stays {}", flags.name,
                                          DescribeState(found->node())));
}

}  // namespace

uint64_t FindRunningDrain(const std::string& node, const CommandContext& context) {
  const auto found = FindNode(context, node, v1::CONSISTENCY_LINEARIZABLE);
  if (!found.ok()) return 0;
  for (const uint64_t id : found->node().status().operations()) {
    v1::GetOperationRequest get;
    get.set_id(id);
    const auto read = OperationCalls{context}.Ask(get);
    if (read.ok() && read->operation().kind() == v1::Operation::DRAIN &&
        read->operation().state() == v1::Operation::RUNNING)
      return id;
  }
  return 0;
}

std::string DescribeCancelledDrain(uint64_t id, const CommandContext& context) {
  std::string text = fmt::format("its drain, operation {}, is cancelled\n", id);
  v1::ListStepsRequest request;
  request.set_operation(id);
  const auto steps = OperationCalls{context}.List(request);
  if (!steps.ok()) return text;
  for (const v1::Step& step : steps->steps()) {
    if (step.kind() != v1::Step::MIGRATE || !step.awaits_owner()) continue;
    text +=
        fmt::format("VM {} may have moved to {}; answer with blixardctl vm confirm or vm abort\n",
                    VmName(step.tenant(), step.vm()), step.target());
  }
  return text;
}

void AddFallbackFlag(CLI::App& command, v1::EvictionStrategy& fallback) {
  AddChoice<v1::EvictionStrategy>(
      command, "--fallback",
      {{"restart", v1::EVICTION_STRATEGY_RESTART}, {"stop", v1::EVICTION_STRATEGY_STOP}},
      [&fallback](v1::EvictionStrategy chosen) { fallback = chosen; },
      "For VMs that cannot leave by their own eviction strategy: restart them elsewhere, or keep "
      "them stopped until the uncordon. Default: they block the drain");
}

void AddNodeLifecycle(CLI::App& node, CommandContext& context) {
  const auto flags = std::make_shared<MaintenanceFlags>();
  const auto add = [&](const char* verb, const char* what, const char* note) -> CLI::App& {
    CLI::App& command = *node.add_subcommand(verb, what);
    command.footer(fmt::format("{}\n\nExample:\n  blixardctl node {} rack1-a", note, verb));
    return command;
  };
  const Targets together = {
      .kind = ObjectKind::kNode, .names = &flags->names, .preconditions = &flags->preconditions};
  CLI::App& drain =
      add("drain", "Cordon nodes and migrate their VMs away",
          "Up to 500 nodes are planned together, so no VM moves to another of them. "
          "Waits, and exits with code 0 once no VM runs on them. If the drain is blocked or a step "
          "awaits confirmation, names the VM and exits with code 1 while the drain stays active. "
          "Warns if powering off the hosts would cost the quorum.");
  AddFallbackFlag(drain, flags->fallback);
  flags->run.AddAll(drain);
  RunForEach(drain, flags, context, Drain, together);
  CLI::App& fence =
      add("fence", "Declare nodes powered off and restart their VMs elsewhere",
          "Power the node off first: this command does not. If its agent is not "
          "silent yet, waits 15 s or a third of the lease, and refuses if a heartbeat arrives. "
          "Also refuses a host that keeps answering the fence command's probe. Exits with "
          "code 1 if a VM cannot be recovered yet; the fence still holds. Name all "
          "nodes that failed together, up to 500, so that their VMs restart in order of priority.");
  fence.add_option("--incarnation", flags->incarnation,
                   "Fail if the node's agent has rejoined since node get showed this incarnation. "
                   "Default: the current one");
  fence.add_flag("--force", flags->force,
                 "Ignore heartbeats and the probe. If the node is running, its VMs run twice");
  flags->confirmation.AddTo(fence);
  flags->run.AddAll(fence);
  RunForEach(fence, flags, context, Fence, together);
  CLI::App& unfence =
      add("unfence", "Return a fenced node without an agent to service",
          "First remove the guests that were restarted elsewhere. An agent lifts its own fence.");
  flags->run.AddDryRun(unfence);
  RunForEach(unfence, flags, context, Unfence, {.kind = ObjectKind::kNode, .name = &flags->name});
}

}  // namespace blixard::rpc
