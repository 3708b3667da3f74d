// blixardctl pool: storage, networks and licences that several nodes share.
#include <fmt/format.h>

#include <cmath>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/listings.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/read_flags.h"
#include "rpc/cli/targets.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/text_table.h"
#include "rpc/proto/output.pb.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/object_text.h"
#include "rpc/wording/placement_words.h"
#include "scheduler/model/pool_spec.h"

namespace blixard::rpc {
namespace {

struct PoolFlags {
  std::string name;
  std::vector<std::string> node_selectors;
  bool all_nodes = false;
  std::optional<uint64_t> capacity;
  bool unlimited = false;
  std::optional<double> overcommit;
  std::optional<bool> default_storage;
  std::string node;
  std::vector<std::string> vm_selectors;
  ReadFlags reads;
  RunFlags run;
};

absl::Status SetPool(const PoolFlags& flags, const CommandContext& context) {
  v1::SetPoolRequest request;
  request.set_name(flags.name);
  if (flags.all_nodes || !flags.node_selectors.empty()) {
    const absl::Status valid =
        AddExpressions(flags.node_selectors, request.mutable_selector()->mutable_expressions());
    if (!valid.ok()) return OfFlag("--nodes", valid);
  }
  if (flags.capacity) request.set_capacity(*flags.capacity);
  request.set_unlimited(flags.unlimited);
  if (flags.overcommit)
    request.set_overcommit(static_cast<uint32_t>(std::lround(*flags.overcommit * 1000)));
  if (flags.default_storage) request.set_default_storage(*flags.default_storage);
  if (request.has_selector() && !flags.run.dry_run) {
    if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  }
  return RunWrite(context, flags.run, request, fmt::format("pool {} set", flags.name));
}

absl::Status DeletePool(const PoolFlags& flags, const CommandContext& context) {
  v1::DeletePoolRequest request;
  request.set_name(flags.name);
  return RunWrite(context, flags.run, request, fmt::format("pool {} deleted", flags.name));
}

TextTable TabulatePools(const v1::ListPoolsResponse& all) {
  TextTable table({"name", ">used", ">allocatable", ">claims", ">nodes", "selector"});
  for (const v1::Pool& pool : all.pools()) {
    table.Add({pool.name(), absl::StrCat(pool.used()),
               pool.has_allocatable() ? absl::StrCat(pool.allocatable()) : "unlimited",
               absl::StrCat(pool.claims()), absl::StrCat(pool.nodes()), SummarizePool(pool)});
  }
  return table;
}

absl::Status ListPools(const PoolFlags& flags, const CommandContext& context) {
  return PrintListing(context, ListAllPools(context, flags.name, flags.reads.consistency()),
                      TabulatePools);
}

// The selected VMs on the pool's nodes that have a disk which is neither local nor on a pool.
absl::StatusOr<std::vector<v1::Vm>> FindJoiningVms(const PoolFlags& flags,
                                                   const CommandContext& context) {
  v1::ListVmsRequest list_vms;
  list_vms.set_page_size(kListPageSize);
  list_vms.set_node(flags.node);
  if (const absl::Status valid = AddExpressions(flags.vm_selectors, list_vms.mutable_labels());
      !valid.ok())
    return OfFlag("--label", valid);
  const auto pools = ListAllPools(context, flags.name, flags.reads.consistency());
  if (!pools.ok()) return pools.status();
  v1::ListNodesRequest list_nodes;
  list_nodes.set_page_size(kListPageSize);
  for (const v1::Pool& pool : pools->pools()) *list_nodes.mutable_labels() = pool.selector();
  const auto nodes = AskForAll(context, list_nodes);
  if (!nodes.ok()) return nodes.status();
  const auto vms = AskForAll(context, list_vms);
  if (!vms.ok()) return vms.status();
  std::set<std::string> reached;
  for (const v1::Node& node : nodes->nodes()) reached.insert(node.name());
  std::vector<v1::Vm> joining;
  for (const v1::Vm& vm : vms->vms()) {
    const bool has_disks =
        vm.resources().disk_gib() > 0 || !vm.status().options().template_name().empty();
    if (reached.contains(vm.node_name()) && has_disks && vm.needs().storage_pool().empty() &&
        !vm.needs().local_disks())
      joining.push_back(vm);
  }
  return joining;
}

absl::Status JoinVm(const v1::Vm& vm, const std::string& pool, const CommandContext& context) {
  v1::PatchVmRequest patch;
  patch.set_tenant(vm.tenant());
  patch.set_name(vm.name());
  patch.set_storage_pool(pool);
  patch.set_if_version(vm.version());  // it may have been given local disks since
  const auto response = context.Ask(patch);
  if (!response.ok() || !response->has_no_fit()) return response.status();
  return absl::FailedPreconditionError(DescribeReasons(response->no_fit()));
}

absl::Status JoinPool(const PoolFlags& flags, const CommandContext& context) {
  const auto vms = FindJoiningVms(flags, context);
  if (!vms.ok()) return vms.status();
  if (flags.run.dry_run && !vms->empty()) WarnOfPartialDryRun("pool join");
  v1::PoolJoinReport report;
  for (const v1::Vm& vm : *vms) {
    const absl::Status joined =
        flags.run.dry_run ? absl::OkStatus() : JoinVm(vm, flags.name, context);
    if (absl::IsUnavailable(joined) || absl::IsDeadlineExceeded(joined) ||
        absl::IsPermissionDenied(joined))
      return joined;
    const std::string name = VmName(vm.tenant(), vm.name());
    if (!context.json())
      PrintLine(fmt::format("VM {}: {}", name,
                            joined.ok() ? absl::StrCat(vm.resources().disk_gib(), " GiB")
                                        : std::string(joined.message())));
    if (joined.ok()) {
      report.add_joined(name);
      report.set_disk_gib(report.disk_gib() + vm.resources().disk_gib());
    } else {
      v1::PoolJoinReport::Failure& failure = *report.add_failed();
      failure.set_vm(name);
      failure.set_message(std::string(joined.message()));
    }
  }
  PrintLine(context.json() ? ToJson(report)
                           : fmt::format("{} VMs with {} GiB {} pool {}", report.joined_size(),
                                         report.disk_gib(),
                                         flags.run.dry_run ? "would join" : "joined", flags.name));
  if (report.failed().empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "{} VMs could not join; repeating the command tries only those", report.failed_size()));
}

void AddSetFlags(CLI::App& set, const std::shared_ptr<PoolFlags>& flags) {
  CLI::Option* const nodes =
      AddList(set, "--nodes", flags->node_selectors,
              absl::StrCat("Label selector of the nodes that reach the pool: ", kExpressionHelp,
                           ". Repeatable"));
  set.add_flag("--all-nodes", flags->all_nodes, "Remove the selector")->excludes(nodes);
  CLI::Option* const capacity =
      set.add_option("--capacity", flags->capacity, "Usable amount; in GiB for storage")
          ->check(CLI::Range(uint64_t{0}, scheduler::kMaxPoolCapacity));
  set.add_flag("--unlimited", flags->unlimited, "Remove the capacity")->excludes(capacity);
  set.add_option("--overcommit", flags->overcommit,
                 "Overcommit ratio, e.g. 1.5 for thin provisioning")
      ->check(CLI::Range(0.001, 100.0));
  set.add_flag_function(
      "--default-storage", [flags](int64_t count) { flags->default_storage = count > 0; },
      "Book --disk-gib of new VMs on its nodes here; --default-storage=false turns it off");
}

}  // namespace

void AddPoolCommand(CLI::App& app, CommandContext& context) {
  const auto flags = std::make_shared<PoolFlags>();
  CLI::App& pool =
      *app.add_subcommand("pool", "Manage storage, networks and licences that nodes share");
  pool.footer("Example:\n  blixardctl pool list");
  pool.require_subcommand(1);
  const auto add = [&](const char* verb, const char* what, const char* footer,
                       auto step) -> CLI::App& {
    CLI::App& command = *pool.add_subcommand(verb, what);
    AddName(command, flags->name);
    command.footer(footer);
    RunStep(command, flags, context, step);
    return command;
  };
  CLI::App& set =
      add("set", "Create a pool, or change the named attributes of one",
          "A new pool reaches all nodes and is unlimited. VMs keep their nodes and claims even if "
          "the pool no longer reaches them or has room.\n\n"
          "Examples:\n"
          "  blixardctl pool set ceph-a --nodes zone=north --capacity 50000 --default-storage\n"
          "  blixardctl pool set vlan-20 --nodes 'rack in (1,2)' --capacity 250",
          SetPool);
  AddSetFlags(set, flags);
  AddVersionFlag(set, context);
  flags->run.AddDryRun(set);
  CLI::App& list =
      add("list", "List pools with their usage",
          "Examples:\n  blixardctl pool list\n  blixardctl pool list ceph-a", ListPools);
  list.get_option("name")->required(false)->description("Show only this pool");
  flags->reads.AddTo(list);
  CLI::App& remove = *pool.add_subcommand("delete", "Delete pools that no VM claims");
  remove.footer("Example:\n  blixardctl pool delete vlan-20");
  flags->run.AddDryRun(remove);
  RunForEach(remove, flags, context, DeletePool, {.kind = ObjectKind::kPool, .name = &flags->name});
  CLI::App& join = add("join", "Book the disks of existing VMs on a storage pool",
                       "Covers the VMs on the pool's nodes whose disks are neither marked as local "
                       "nor on a pool. No data is moved.\n\n"
                       "Example:\n  blixardctl pool join ceph-a --dry-run",
                       JoinPool);
  join.add_option("--node", flags->node, "Only the VMs on this node");
  AddList(join, "--label", flags->vm_selectors,
          "Only the VMs that match this label selector. Repeatable");
  flags->run.AddDryRun(join);
}

}  // namespace blixard::rpc
