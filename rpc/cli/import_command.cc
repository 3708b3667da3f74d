// blixardctl node import and vm import.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/apply/change_report.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/progress.h"
#include "rpc/cli/text_output.h"
#include "rpc/inventory/cluster_view.h"
#include "rpc/inventory/executor.h"
#include "rpc/inventory/plan/node_plan.h"
#include "rpc/inventory/plan/vm_plan.h"
#include "rpc/inventory/readers/record_file.h"
#include "rpc/inventory/sources/columns.h"
#include "rpc/inventory/sources/inventory.h"
#include "rpc/proto/output.pb.h"
#include "rpc/wording/placement_words.h"
#include "scheduler/model/resources.h"

namespace blixard::rpc {
namespace {

using inventory::ItemKind;

struct ImportFlags {
  std::string file{};
  std::string flavors{};
  inventory::ReadOptions read{};
  inventory::VmImportOptions vms{};
  v1::Overcommit overcommit{};
  bool dry_run = false;
  bool verbose = false;
};

absl::StatusOr<inventory::Inventory> Read(const ImportFlags& flags) {
  inventory::ReadOptions options = flags.read;
  if (!flags.flavors.empty()) {
    absl::StatusOr<inventory::File> flavors = inventory::LoadFile(flags.flavors);
    if (!flavors.ok()) return flavors.status();
    options.flavors = *std::move(flavors);
  }
  absl::StatusOr<inventory::File> file = inventory::LoadFile(flags.file);
  if (!file.ok()) return file.status();
  return inventory::ReadInventory(*std::move(file), options);
}

// A patch has no dry run, so this asks about a new VM with a disk of that size. Any answer but a
// full pool predicts nothing.
absl::Status AskPoolForRoom(const CommandContext& context, const std::string& pool, int64_t gib) {
  v1::ExplainVmRequest query;
  query.mutable_vm()->mutable_needs()->add_tolerations()->set_any_value(true);  // of every taint
  query.mutable_vm()->mutable_needs()->set_storage_pool(pool);
  v1::Resources& size = *query.mutable_vm()->mutable_resources();
  size.set_vcpu_milli(1);
  size.set_memory_mib(1);
  size.set_disk_gib(static_cast<uint32_t>(std::min<int64_t>(gib, scheduler::kMaxAmount)));
  const auto answer = context.Ask(query);
  if (!answer.ok() || std::ranges::count(answer->others().reasons(), v1::REASON_POOL_CAPACITY,
                                         &v1::NodesByReason::reason) == 0)
    return absl::OkStatus();
  return absl::ResourceExhaustedError("the VM does not fit: " +
                                      Words(v1::REASON_POOL_CAPACITY, pool));
}

absl::Status Import(const ImportFlags& flags, const CommandContext& context) {
  absl::StatusOr<inventory::Inventory> items = Read(flags);
  if (!items.ok()) return items.status();
  const auto client = context.Connect();
  if (!client.ok()) return client.status();
  const auto cluster = inventory::FetchClusterView(**client, flags.read.kind);
  if (!cluster.ok()) return cluster.status();
  inventory::VmImportOptions vms = flags.vms;
  if (flags.dry_run) vms.check_pool = std::bind_front(AskPoolForRoom, std::cref(context));
  const absl::StatusOr<inventory::Plan> plan =
      flags.read.kind == ItemKind::kNode
          ? inventory::PlanNodes(*std::move(items), *cluster, flags.overcommit)
          : inventory::PlanVms(*std::move(items), *cluster, vms);
  if (!plan.ok()) return plan.status();
  PrintCautions(plan->cautions, flags.verbose);
  const auto is_estimate = [&](const inventory::Change& change) {
    return !change.resizes.empty() ||
           (change.stage == inventory::Stage::kPlace && plan->changes.size() > 1);
  };
  if (flags.dry_run && std::ranges::any_of(plan->changes, is_estimate))
    PrintWarning("this dry run cannot predict for certain whether resized or unplaced VMs fit");
  if (!flags.dry_run) {
    if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  }

  Progress progress("importing", Progress::IsTerminal());
  inventory::ExecuteOptions options = {.dry_run = flags.dry_run, .describe_no_fit = DescribeNoFit};
  if (Progress::IsTerminal() && !flags.dry_run) {
    options.on_progress = [&](size_t done, size_t total) {
      progress.Show(done, total);
      if (done == total) progress.Finish();
    };
  }
  return PrintChangeReport(inventory::Execute(*plan, **client, options),
                           {.dry_run = flags.dry_run,
                            .lists_changes = flags.dry_run || flags.verbose,
                            .verbose = flags.verbose,
                            .retry = "repeating the import is safe"},
                           context);
}

void AddCommonFlags(CLI::App& command, ImportFlags& flags) {
  command
      .add_option(
          "file", flags.file,
          "Inventory file: CSV, JSON, YAML or .xlsx, up to 256 MiB. \"-\" is standard input")
      ->required();
  command
      .add_option("--format", flags.read.format,
                  "Source of the file. own: columns name, vcpu, memory, disk and (for VMs) node, "
                  "with sizes in GiB unless they have a unit. Default: own, or else detected")
      ->check(CLI::IsMember(inventory::FormatNames()));
  command
      .add_option(
          "--column", flags.read.columns,
          absl::StrCat("Column mapping, FIELD=COLUMN[:UNIT], e.g. memory=RAM:MiB. FIELD is ",
                       inventory::FieldNames(), ". Repeatable"))
      ->allow_extra_args(false);
  command.add_option("--sheet", flags.read.sheet,
                     "Worksheet to read. Default: vHost or vInfo for RVTools, otherwise the first");
  command.add_flag("--dry-run", flags.dry_run, "Show the result without changing anything");
  command.add_flag("--verbose", flags.verbose,
                   "List every change, and every item that a warning concerns");
}

void AddRatioFlag(CLI::App& command, const std::string& resource,
                  const std::function<void(uint32_t)>& set) {
  const std::string flag = "--overcommit-" + absl::AsciiStrToLower(resource);
  const auto check = [](const std::string& text) {
    double ratio = 0;
    return absl::SimpleAtod(text, &ratio) && ratio >= 0.001 && ratio <= 100
               ? ""
               : "want a ratio of 0.001 to 100, got " + text;
  };
  const auto store = [set](double ratio) { set(static_cast<uint32_t>(std::round(ratio * 1000))); };
  command
      .add_option_function<double>(flag, store,
                                   resource +
                                       " overcommit ratio of all nodes in the file, e.g. 2. "
                                       "Default: unchanged, or 1 for a new node")
      ->check(check);
}

constexpr char kRules[] =
    "The import is idempotent, and never removes anything or lifts a cordon. Warnings name what it "
    "dropped or guessed. If some items fail, it imports the others and exits with 1.\n\n";

}  // namespace

void AddNodeImport(CLI::App& node, CommandContext& context) {
  auto flags = std::make_shared<ImportFlags>();
  CLI::App& command =
      *node.add_subcommand("import", "Register or update nodes from an inventory file");
  AddCommonFlags(command, *flags);
  AddRatioFlag(command, "vCPU", [flags](uint32_t ratio) { flags->overcommit.set_vcpu(ratio); });
  AddRatioFlag(command, "Memory", [flags](uint32_t ratio) { flags->overcommit.set_memory(ratio); });
  AddRatioFlag(command, "Disk", [flags](uint32_t ratio) { flags->overcommit.set_disk(ratio); });
  command.footer(absl::StrCat(
      kRules,
      "Examples:\n"
      "  blixardctl node import hosts.csv --column vcpu=Cores --column memory=RAM:MiB --dry-run\n"
      "  blixardctl node import RVTools.xlsx --format rvtools --overcommit-vcpu 4\n"
      "  kubectl get nodes -o json | blixardctl node import - --format kubectl"));
  RunStep(command, flags, context, Import);
}

void AddVmImport(CLI::App& vm, CommandContext& context) {
  auto flags = std::make_shared<ImportFlags>();
  flags->read.kind = ItemKind::kVm;
  CLI::App& command = *vm.add_subcommand("import", "Adopt or update VMs from an inventory file");
  AddCommonFlags(command, *flags);
  command.add_option("--tenant", flags->vms.tenant,
                     "Tenant that owns the VMs. Default: the context's tenant, or \"default\"");
  command.add_flag(
      "--namespace-as-tenant", flags->vms.namespace_as_tenant,
      "Use each VM's Kubernetes namespace, OpenStack project or Proxmox pool as its tenant");
  command.add_option("--node", flags->read.node, "Node of the VMs for which the file names none");
  command.add_option(
      "--flavors", flags->flavors,
      "File with the output of openstack flavor list, for server lists without sizes");
  command.add_flag(
      "--keep-stopped", flags->vms.keep_stopped,
      "Also import stopped VMs, which keep their capacity, and record starts and stops");
  command.add_flag(
      "--record-migrations", flags->vms.record_migrations,
      "Record that a VM has moved if the file has it on another node. Default: report a failure");
  command.add_flag(
      "--any-cluster", flags->vms.any_cluster,
      "Do not require the vSphere datacenter and cluster, or the OpenStack zone, that a VM is in");
  command.footer(absl::StrCat(
      kRules,
      "Import the nodes first, with blixardctl node import.\n\n"
      "Examples:\n"
      "  blixardctl vm import RVTools.xlsx --format rvtools --dry-run\n"
      "  blixardctl vm import servers.json --format openstack --flavors flavors.json\n"
      "  blixardctl vm import resources.json --format proxmox --keep-stopped --record-migrations\n"
      "  kubectl get vm,vmi -A -o json | blixardctl vm import - --format kubectl"));
  RunStep(command, flags, context, Import);
}

}  // namespace blixard::rpc
