#include "rpc/cli/vm_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/import_command.h"
#include "rpc/cli/json.h"
#include "rpc/cli/label_words.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/node_names.h"
#include "rpc/cli/placement_words.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/cli/vm_questions.h"

namespace blixard::rpc {
namespace {

constexpr uint32_t kPageSize = 5000;

// Why no node took the VM. A cluster that tells no reasons counted what is lacking alone.
std::string DescribeNoFit(const v1::NoFit& no_fit) {
  if (no_fit.nodes() == 0) return "no nodes are registered";
  std::vector<std::string> reasons;
  const auto add = [&](const std::string& reason, int64_t nodes) {
    if (nodes > 0) reasons.push_back(fmt::format("{} ({})", reason, nodes));
  };
  if (no_fit.reasons().empty()) {
    add(Words(v1::REASON_VCPU), no_fit.lack_vcpu());
    add(Words(v1::REASON_MEMORY), no_fit.lack_memory());
    add(Words(v1::REASON_DISK), no_fit.lack_disk());
    add("cordoned, tainted or otherwise unsuitable",
        int64_t{no_fit.nodes()} - no_fit.lack_vcpu() - no_fit.lack_memory() - no_fit.lack_disk());
  } else {
    reasons.push_back(DescribeReasons(no_fit));
  }
  return fmt::format("0 of {} nodes fit: {}", no_fit.nodes(), absl::StrJoin(reasons, ", "));
}

absl::Status Print(PlacementClient& client, const v1::CreateVmResponse& answer,
                   const VmFlags& flags, const CommandContext& context) {
  const std::string name = VmName(flags.tenant, flags.name);
  if (context.json()) std::cout << ToJson(answer) << "\n";
  if (answer.has_placement()) {
    if (!context.json()) {
      std::cout << fmt::format(
          "VM {} placed on {} (VM ID {})\n", name,
          NodeNames(client, flags.tenant).Find(answer.placement().node_id(), flags.name),
          answer.placement().vm_id());
    }
    return absl::OkStatus();
  }
  return absl::NotFoundError(
      fmt::format("cannot place VM \"{}\": {}; see blixardctl vm explain for details, or add a "
                  "node with blixardctl node register",
                  name, DescribeNoFit(answer.no_fit())));
}

absl::Status Ask(const v1::CreateVmRequest& request, const VmFlags& flags,
                 const CommandContext& context) {
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  const absl::StatusOr<v1::CreateVmResponse> answer = (*client)->Ask(request);
  return answer.ok() ? Print(**client, *answer, flags, context) : answer.status();
}

absl::Status Create(const VmFlags& flags, const CommandContext& context) {
  v1::CreateVmRequest request;
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  absl::Status valid = flags.FillIn(request);
  return valid.ok() ? Ask(request, flags, context) : valid;
}

absl::Status Adopt(const VmFlags& flags, const CommandContext& context) {
  v1::CreateVmRequest request;
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  request.set_runs(true);
  absl::Status valid = flags.FillIn(request);
  return valid.ok() ? Ask(request, flags, context) : valid;
}

absl::Status Place(const VmFlags& flags, const CommandContext& context) {
  v1::PlaceVmsRequest request;
  request.set_tenant(flags.tenant);
  request.set_at_least(flags.all ? static_cast<uint32_t>(flags.names.size()) : flags.at_least);
  if (absl::Status valid = flags.FillIn(*request.mutable_like()); !valid.ok()) return valid;
  for (const std::string& name : flags.names) {
    v1::NewVm& vm = *request.add_vms();
    vm.set_name(name);
    vm.set_node(flags.node);
  }
  if (flags.dry_run) return TryVms(request, context);
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  const absl::StatusOr<v1::PlaceVmsResponse> answer = (*client)->Ask(request);
  if (!answer.ok()) return answer.status();
  if (context.json()) std::cout << ToJson(*answer) << "\n";
  NodeNames nodes(**client, flags.tenant);
  int placed = 0;
  for (int i = 0; i < answer->results_size(); ++i) {
    const v1::VmResult& vm = answer->results(i);
    placed += vm.outcome() == v1::VM_OUTCOME_PLACED ? 1 : 0;
    if (context.json()) continue;
    std::cout << fmt::format("{:<24} {}", VmName(flags.tenant, flags.names[i]),
                             Words(vm.outcome()));
    if (vm.outcome() == v1::VM_OUTCOME_PLACED)
      std::cout << " on " << nodes.Find(vm.node_id(), flags.names[i]);
    std::cout << "\n";
  }
  if (placed == answer->results_size()) return absl::OkStatus();
  return absl::NotFoundError(fmt::format(
      "placed {} of {} VMs{}{}", placed, answer->results_size(), answer->has_no_fit() ? "; " : "",
      answer->has_no_fit() ? DescribeNoFit(answer->no_fit()) : ""));
}

absl::Status Update(const VmFlags& flags, const CommandContext& context) {
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  v1::UpdateVmRequest request;
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  absl::Status valid;
  if (flags.resources.any()) {
    v1::GetVmRequest get;
    get.set_name(flags.name);
    get.set_tenant(flags.tenant);
    const absl::StatusOr<v1::GetVmResponse> now = (*client)->Ask(get);
    if (!now.ok()) return now.status();
    ResourceFlags resources = flags.resources;
    resources.Complete(now->vm().resources());
    valid = resources.FillIn(request.mutable_resources());
  }
  if (!flags.labels.empty()) {
    valid.Update(AddLabels(flags.labels, request.mutable_labels()->mutable_labels()));
  }
  if (!valid.ok()) return valid;
  const absl::StatusOr<v1::UpdateVmResponse> answer = (*client)->Ask(request);
  if (!answer.ok()) return answer.status();
  const std::string name = VmName(flags.tenant, flags.name);
  if (context.json()) std::cout << ToJson(*answer) << "\n";
  if (answer->has_no_fit()) {
    return absl::NotFoundError(fmt::format("cannot resize VM \"{}\" on its node: {}", name,
                                           DescribeNoFit(answer->no_fit())));
  }
  if (!context.json()) std::cout << fmt::format("VM {} updated\n", name);
  return absl::OkStatus();
}

absl::Status ConfirmDelete(const VmFlags& flags, const CommandContext& context) {
  if (!flags.confirmation.IsWanted()) return absl::OkStatus();
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  v1::GetVmRequest request;
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  const absl::StatusOr<v1::GetVmResponse> found = (*client)->Ask(request);
  if (!found.ok()) return found.status();
  return flags.confirmation.Ask(fmt::format(
      "VM {} of cluster {} will be deleted: {}, on node {}", VmName(flags.tenant, flags.name),
      context.cluster(), Describe(found->vm().resources()), found->vm().node_name()));
}

absl::Status Delete(const VmFlags& flags, const CommandContext& context) {
  if (absl::Status wanted = ConfirmDelete(flags, context); !wanted.ok()) return wanted;
  v1::DeleteVmRequest request;
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  return AskAndPrint(context, request, [&](const v1::DeleteVmResponse&) {
    return fmt::format("VM {} deleted\n", VmName(flags.tenant, flags.name));
  });
}

std::string Header() {
  return fmt::format("{:>8}  {:<24} {:>8} {:>12} {:>10}  {}\n", "id", "name", "vCPU", "memory GiB",
                     "disk GiB", "node");
}

std::string Row(const v1::Vm& vm) {
  const std::string labels = DescribeLabels(vm.labels());
  return fmt::format("{:>8}  {:<24} {:>8.3f} {:>12.2f} {:>10}  {}{}{}\n", vm.vm_id(),
                     VmName(vm.tenant(), vm.name()), vm.resources().vcpu_milli() / 1000.0,
                     vm.resources().memory_mib() / 1024.0, vm.resources().disk_gib(),
                     vm.node_name(), labels.empty() ? "" : "  ", labels);
}

absl::Status Get(const VmFlags& flags, const CommandContext& context) {
  v1::GetVmRequest request;
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  request.set_consistency(flags.reads.consistency());
  return AskAndPrint(context, request,
                     [](const v1::GetVmResponse& found) { return Header() + Row(found.vm()); });
}

absl::Status List(const VmFlags& flags, const CommandContext& context) {
  v1::ListVmsRequest request;
  request.set_page_size(kPageSize);
  request.set_consistency(flags.reads.consistency());
  if (!flags.tenant.empty()) request.set_tenant(flags.tenant);
  request.set_node(flags.node);
  const absl::Status valid =
      AddAll(flags.selected, ParseExpression, [&] { return request.add_labels(); });
  if (!valid.ok()) return valid;
  const absl::StatusOr<std::unique_ptr<PlacementClient>> client = context.Connect();
  if (!client.ok()) return client.status();
  const absl::StatusOr<v1::ListVmsResponse> all = AskForAll(**client, request);
  if (!all.ok()) return all.status();
  if (context.json()) {
    std::cout << ToJson(*all) << "\n";
    return absl::OkStatus();
  }
  std::cout << Header();
  for (const v1::Vm& vm : all->vms()) std::cout << Row(vm);
  return absl::OkStatus();
}

}  // namespace

void AddVmCommand(CLI::App& app, CommandContext& context) {
  auto flags = std::make_shared<VmFlags>();
  CLI::App* const vm = app.add_subcommand("vm", "Place, inspect and delete VMs");
  vm->footer("Example:\n  blixardctl vm create web-1 --vcpu 2 --memory-gib 4");
  vm->require_subcommand(1);
  const auto add = [&](const char* verb, const char* what, auto step) {
    CLI::App* const command = vm->add_subcommand(verb, what);
    RunStep(*command, flags, context, step);
    return command;
  };
  const auto named = [&](const char* verb, const char* what, auto step) {
    CLI::App* const command = add(verb, what, step);
    AddName(*command, flags->name);
    return command;
  };

  CLI::App* const create = named("create", "Create a VM and place it on a node", Create);
  flags->AddSpec(*create);
  create->add_option(
      "--node", flags->node,
      "Place on this node and fail if the VM does not fit. Default: the scheduler chooses");
  create->footer(
      "Examples:\n"
      "  blixardctl vm create web-1 --vcpu 2 --memory-gib 512M\n"
      "  blixardctl vm create db-1 --vcpu 8 --memory-gib 32 --numa-cells 1 --require zone=north "
      "--group db\n\n"
      "Exits with code 1 if no node fits.");
  CLI::App* const remove = named("delete", "Delete a VM and release its resources", Delete);
  remove->footer("Example:\n  blixardctl vm delete web-1 --yes");
  flags->AddTenant(*remove);
  flags->confirmation.AddTo(*remove);
  CLI::App* const get = named("get", "Show a VM", Get);
  get->footer("Example:\n  blixardctl vm get web-1 --output json");
  flags->AddTenant(*get);
  flags->reads.AddTo(*get);

  CLI::App* const list = add("list", "List VMs", List);
  list->footer("Example:\n  blixardctl vm list --tenant blue --label app=web");
  list->add_option("--tenant", flags->tenant, "List only the VMs of this tenant");
  list->add_option("--node", flags->node, "List only the VMs on this node");
  list->add_option("--label", flags->selected,
                   absl::StrCat("Label selector: ", kExpressionHelp, ". Repeatable"))
      ->allow_extra_args(false);
  flags->reads.AddTo(*list);

  CLI::App* const place = add("place", "Place a batch of identical VMs", Place);
  place->add_option("names", flags->names, "VM names, at most 1000")->required();
  flags->AddSpec(*place);
  place->add_option(
      "--node", flags->node,
      "Place on this node and fail if the VM does not fit. Default: the scheduler chooses");
  CLI::Option* const at_least = place->add_option(
      "--at-least", flags->at_least, "Place no VM unless at least this many fit. Default: 0");
  place->add_flag("--all", flags->all, "Place all VMs or none (gang scheduling)")
      ->excludes(at_least);
  place->add_flag("--dry-run", flags->dry_run, "Show the result without changing anything");
  place->footer(
      "Example (three VMs in three zones, or none):\n"
      "  blixardctl group add db --apart zone\n"
      "  blixardctl vm place db-1 db-2 db-3 --all --group db --vcpu 8 --memory-gib 32\n\n"
      "Exits with code 1 if any VM is not placed, except with --dry-run.");

  CLI::App* const adopt = named(
      "adopt", "Record a VM that already runs on a node, ignoring free capacity and quota", Adopt);
  flags->AddSpec(*adopt);
  adopt->add_option("--node", flags->node, "Node that the VM runs on")->required();
  adopt->footer("Example:\n  blixardctl vm adopt old-1 --node rack1-a --vcpu 4 --memory-gib 16");

  CLI::App* const update = named("update", "Resize a VM in place or replace its labels", Update);
  flags->AddTenant(*update);
  flags->resources.AddTo(*update, ResourceFlags::Asked::kIfWanted);
  update
      ->add_option("--label", flags->labels,
                   "VM label, KEY=VALUE; replaces all existing labels. Repeatable")
      ->allow_extra_args(false);
  update->footer(
      "Omitted sizes are unchanged.\n\n"
      "Example:\n"
      "  blixardctl vm update web-1 --memory-gib 8");

  CLI::App* const explain =
      named("explain", "Show which nodes fit a VM and how they score", ExplainVm);
  flags->AddSpec(*explain, ResourceFlags::Asked::kIfWanted);
  explain->add_option("--best", flags->best, "Number of top-scoring nodes to show, at most 100")
      ->capture_default_str();
  explain->add_flag("--each-node", flags->each_node,
                    "Show for every node whether the VM fits, or why not");
  flags->reads.AddTo(*explain);
  explain->footer(
      "Evaluates an existing VM as if it were placed now. Set --vcpu and --memory-gib to evaluate "
      "a hypothetical VM.\n\n"
      "Examples:\n"
      "  blixardctl vm explain web-1\n"
      "  blixardctl vm explain new --vcpu 64 --memory-gib 512 --each-node");

  CLI::App* const count = add("count", "Count how many more VMs of a given size fit", CountVms);
  flags->AddSpec(*count);
  count->add_option("--at-most", flags->at_most, "Stop counting at this many VMs, at most 100000")
      ->capture_default_str();
  count->add_option("--on-nodes-like", flags->like_node,
                    "Also report how many empty copies of this node are needed for --at-most VMs");
  flags->reads.AddTo(*count);
  count->footer(
      "Example:\n  blixardctl vm count --vcpu 4 --memory-gib 16 --at-most 200 --on-nodes-like "
      "rack1-a");
  AddVmImport(*vm, context);
}

}  // namespace blixard::rpc
