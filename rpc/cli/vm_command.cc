// blixardctl vm: create, place, adopt, set, delete, get, list, explain, count.
#include <memory>

#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/cli/vm/vm_steps.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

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
  const auto named = [&](const char* verb, const char* what, auto step,
                         Targets::Use use = Targets::Use::kOne) {
    CLI::App* const command = vm->add_subcommand(verb, what);
    RunForEach(*command, flags, context, step, flags->AsTargets(use));
    return command;
  };
  CLI::App* const create = named("create", "Create a VM and place it on a node", CreateVm);
  flags->AddSpec(*create);
  create->add_option(
      "--node", flags->node,
      "Place on this node and fail if the VM does not fit. Default: the scheduler chooses");
  create->add_flag("--dry-run", flags->dry_run, "Show the result without changing anything");
  flags->submit.AddForPlacement(*create);
  create->footer(
      "Examples:\n"
      "  blixardctl vm create web-1 --vcpu 2 --memory-gib 512M\n"
      "  blixardctl vm create web-2 --vcpu 2 --memory-gib 4 --template debian --user-data web.yaml "
      "--await\n"
      "  blixardctl vm create db-1 --vcpu 8 --memory-gib 32 --numa-cells 1 --require zone=north "
      "--group db\n\n"
      "Exits with code 1 if no node fits.");
  CLI::App* const remove = vm->add_subcommand("delete", "Delete VMs and release their resources");
  Targets deleted = flags->AsTargets();
  deleted.check = [flags, &context] { return CheckVmUnprotected(*flags, context); };
  RunForEach(*remove, flags, context, DeleteVm, deleted);
  remove->footer(
      "If the VM's template has a release program, that destroys its disks. A protected VM is "
      "refused.\n\n"
      "Examples:\n  blixardctl vm delete web-1 --yes\n  blixardctl vm delete -l app=web --dry-run");
  remove->add_flag_callback(
      "--keep-disks", [flags] { flags->submit.guest.set_keep_disks(true); },
      "Do not run the template's release program");
  flags->submit.await.AddTo(*remove, "the guest is removed and its disks are released");
  flags->AddTenant(*remove);
  flags->confirmation.AddTo(*remove);
  CLI::App* const get =
      named("get", "Show a VM, with its placement and constraints", GetVm, Targets::Use::kRead);
  get->footer("Example:\n  blixardctl vm get web-1 --output json");
  flags->AddTenant(*get);
  flags->reads.AddTo(*get);

  AddVmList(*vm, context);
  CLI::App* const place = add("place", "Place a batch or gang of VMs", PlaceVms);
  place
      ->add_option(
          "names", flags->names,
          "Up to 1000 VMs, each NAME or NAME:VCPU:MEMORY[:DISK] to override the size flags")
      ->required();
  flags->AddSpec(*place, ResourceFlags::Asked::kIfWanted);
  place->add_option(
      "--node", flags->node,
      "Place on this node and fail if the VM does not fit. Default: the scheduler chooses");
  CLI::Option* const at_least = place->add_option(
      "--at-least", flags->at_least, "Place no VM unless at least this many fit. Default: 0");
  place->add_flag("--all", flags->all, "Place all VMs or none (gang scheduling)")
      ->excludes(at_least);
  place->add_flag("--dry-run", flags->dry_run, "Show the result without changing anything");
  flags->submit.AddForPlacement(*place);
  place->footer(
      "Examples (three VMs in three zones or none; a gang of different sizes):\n"
      "  blixardctl group add db --apart zone\n"
      "  blixardctl vm place db-1 db-2 db-3 --all --group db --vcpu 8 --memory-gib 32\n"
      "  blixardctl vm place head:4:16 worker-1:12:48G:200G worker-2:12:48G:200G --all\n\n"
      "Exits with code 1 if any VM is not placed; with --dry-run, only if none would be.");

  CLI::App* const adopt =
      named("adopt", "Record a VM that already runs on a node, ignoring free capacity and quota",
            AdoptVm);
  flags->AddSpec(*adopt, ResourceFlags::Asked::kIfWanted);
  adopt->add_option("--node", flags->node, "Node that the VM runs on")->required();
  AddList(*adopt, "--on-cells", flags->on_cells,
          "Indexes of the NUMA cells that the VM occupies, e.g. 0,1; implies --numa-cells. "
          "Default: the scheduler chooses")
      ->delimiter(',');
  AddList(*adopt, "--on-gpus", flags->on_gpus,
          "Indexes of the GPUs that the VM occupies, e.g. 2,3; implies --gpus. Default: the "
          "scheduler chooses")
      ->delimiter(',');
  flags->submit.AddForAdoption(*adopt);
  flags->submit.AddForUnknownGuest(*adopt);
  adopt->footer(
      "--vcpu and --memory-gib are required, except with --id: without them, the VM gets the size "
      "and template that the node's agent reports.\n\n"
      "Examples:\n  blixardctl vm adopt old-1 --node rack1-a --vcpu 4 --memory-gib 16\n"
      "  blixardctl vm adopt shop/web-3 --node rack1-a --id 17");

  AddVmSet(*vm, context);
  AddVmLifecycle(*vm, context);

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
