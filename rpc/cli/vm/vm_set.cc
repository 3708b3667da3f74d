// blixardctl vm set, which changes only what it names.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/command_context.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/extra_writes.h"
#include "rpc/cli/group_rules.h"
#include "rpc/cli/json.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/manifest/object_changes.h"
#include "rpc/cli/node/cpu_features.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/spec_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/output.pb.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/placement_words.h"

namespace blixard::rpc {
namespace {

bool NodeHasAgent(const CommandContext& context, const std::string& name) {
  const auto found = FindNode(context, name, v1::CONSISTENCY_LINEARIZABLE);
  return found.ok() && found->node().status().incarnation() != 0;
}

// An explanation for a new size ignores the VM's template, disks and CPU features.
bool CanMigrateTo(const CommandContext& context, const v1::Vm& vm, const std::string& node) {
  if (NodeHasAgent(context, vm.node_name()) && !NodeHasAgent(context, node)) return false;
  v1::MigrateVmRequest request;
  request.set_dry_run(true);
  request.set_tenant(vm.tenant());
  request.set_name(vm.name());
  request.set_target(node);
  const auto predicted = OperationCalls{context}.Ask(request);
  return predicted.ok() && !predicted->steps().empty();
}

// A clause for the refusal, with the `vm migrate` after which the size in `flags` fits. Empty if
// there is no such node, or if the caller may not ask.
std::string SuggestNodeForResize(const VmFlags& flags, const CommandContext& context) {
  constexpr int kCandidates = 8;
  const auto found = FindVm(flags, context);
  v1::ResourcesPatch size;
  if (!found.ok() || !flags.resources.FillIn(&size).ok()) return "";
  const v1::Vm& vm = found->vm();
  v1::ExplainVmRequest request;
  request.set_tenant(flags.tenant);
  request.set_best(kCandidates);
  request.mutable_vm()->set_name(vm.name());
  *request.mutable_vm()->mutable_resources() = Patched(vm.resources(), size);
  *request.mutable_vm()->mutable_needs() = vm.needs();
  const auto explained = context.Ask(request);
  if (size.ByteSizeLong() == 0 || !explained.ok()) return "";
  // If the size fits its own node, another change was refused.
  const auto is_own = [&](const v1::ScoredNode& node) {
    return node.node_name() == vm.node_name();
  };
  if (std::ranges::any_of(explained->best(), is_own)) return "";
  for (const v1::ScoredNode& node : explained->best()) {
    if (!CanMigrateTo(context, vm, node.node_name())) continue;
    return absl::StrCat("; that size fits after blixardctl vm migrate ",
                        VmName(vm.tenant(), vm.name()), " --to ", node.node_name());
  }
  return "";
}

struct VmSetFlags {
  VmFlags vm;
  std::string template_name;
  CpuFeatureFlags cpu;
  std::vector<std::string> remove_labels;
  std::vector<std::string> remove_groups;
  std::vector<std::string> remove_resources;
  std::vector<std::string> remove_pools;
  std::vector<std::string> remove_required;
  std::vector<std::string> remove_preferred;
  std::vector<std::string> remove_tolerations;
  std::vector<std::string> remove_gpu_models;
  const CLI::App* command = nullptr;

  bool has(const char* flag) const { return command->count(flag) > 0; }
  bool is_on(const char* flag) const { return has(flag) && command->get_option(flag)->as<bool>(); }
};

// The change has been made, so a failed read is no error.
void WarnOfUnappliedSize(const VmFlags& flags, const CommandContext& context) {
  const auto found = FindVm(flags, context);
  if (!found.ok()) return;
  const v1::Vm& vm = found->vm();
  const std::string name = VmName(flags.tenant, flags.name);
  const std::string disk =
      flags.resources.disk_gib ? manifest::ExplainDiskResize(vm, vm.resources().disk_gib()) : "";
  if (!disk.empty()) PrintWarning(absl::StrCat("VM ", name, ": ", disk));
  if ((disk.empty() || flags.resources.vcpu || flags.resources.memory_gib) &&
      vm.status().observed() == v1::VM_STATE_RUNNING &&
      !vm.status().options().template_name().empty())
    PrintWarning(absl::StrCat(
        "VM ", name,
        ": its guest gets a new size only at its next start; see blixardctl vm restart"));
}

// Notes the VM's placement in `report`.
absl::Status ChangeSpec(const v1::PatchVmRequest& request, const VmFlags& flags,
                        const CommandContext& context, v1::UpdateReport* report) {
  const auto response = context.Ask(request);
  if (!response.ok()) return response.status();
  const std::string name = VmName(flags.tenant, flags.name);
  if (response->has_no_fit()) {
    if (context.json()) PrintLine(ToJson(*response));
    return absl::NotFoundError(absl::StrCat("cannot resize VM \"", name,
                                            "\" on its node: ", DescribeNoFit(response->no_fit()),
                                            SuggestNodeForResize(flags, context)));
  }
  if (flags.resources.any()) WarnOfUnappliedSize(flags, context);
  *report->mutable_placement() = response->placement();
  return absl::OkStatus();
}

void PrintVmUpdate(const v1::UpdateReport& report, const VmFlags& flags,
                   const CommandContext& context) {
  const v1::VmPlacement& placement = report.placement();
  std::string summary = absl::StrCat("VM ", VmName(flags.tenant, flags.name), " updated");
  // A resize may move the VM to other cells.
  if (!placement.cells().empty() || !placement.gpus().empty())
    summary += "; it is on " + DescribeLocation(placement);
  PrintLine(context.json() ? ToJson(report) : summary);
}

void AddRemovals(const VmSetFlags& flags, v1::PatchVmRequest* patch) {
  AppendTo(patch->mutable_remove_labels(), flags.remove_labels);
  AppendTo(patch->mutable_remove_groups(), flags.remove_groups);
  AppendTo(patch->mutable_remove_others(), flags.remove_resources);
  AppendTo(patch->mutable_remove_required(), flags.remove_required);
  AppendTo(patch->mutable_remove_preferred(), flags.remove_preferred);
  for (const std::string& key : flags.remove_tolerations)
    patch->add_remove_tolerations(key == "*" ? "" : key);
  patch->set_remove_alternatives(flags.is_on("--remove-alternatives"));
  AppendTo(patch->mutable_remove_pools(), flags.remove_pools);
  if (flags.is_on("--remove-storage-pool")) patch->set_storage_pool("");
  if (flags.is_on("--remove-gpus")) patch->mutable_gpus()->set_count(0);
  if (flags.is_on("--remove-numa-cells")) patch->set_cells(0);
}

bool ChangesGpuModels(const VmSetFlags& flags) {
  return !flags.vm.needs.gpu_models.empty() || !flags.remove_gpu_models.empty();
}

// Leaves out the VM's name and the GPU models.
absl::StatusOr<v1::PatchVmRequest> MakePatch(const VmSetFlags& flags) {
  v1::PatchVmRequest patch;
  AddRemovals(flags, &patch);
  NeedFlags named = flags.vm.needs;
  named.gpu_models.clear();
  v1::VmNeeds needs;
  absl::Status valid = named.FillIn(&needs);
  if (flags.vm.resources.any()) valid.Update(flags.vm.resources.FillIn(patch.mutable_resources()));
  valid.Update(OfFlag("--label", AddLabels(flags.vm.labels, patch.mutable_labels())));
  if (!valid.ok()) return valid;
  *patch.mutable_groups() = needs.groups();
  *patch.mutable_others() = needs.others();
  *patch.mutable_required() = needs.required();
  *patch.mutable_alternatives() = needs.alternatives();
  *patch.mutable_preferred() = needs.preferred();
  *patch.mutable_tolerations() = needs.tolerations();
  if (flags.has("--gpus")) *patch.mutable_gpus() = needs.gpus();
  if (flags.has("--numa-cells")) patch.set_cells(needs.cells());
  if (flags.has("--policy")) patch.set_policy(needs.policy());
  if (flags.has("--lifetime-s")) patch.set_lifetime_s(needs.lifetime_s());
  *patch.mutable_pools() = needs.pools();
  if (flags.has("--storage-pool")) patch.set_storage_pool(needs.storage_pool());
  if (flags.has("--local-disks")) patch.set_local_disks(needs.local_disks());
  if (flags.has("--gpu-locality")) patch.set_gpu_locality(needs.gpu_locality());
  if (flags.has("--huge-pages")) patch.set_huge_page_mib(needs.huge_page_mib());
  return patch;
}

// The API replaces the GPU request as a whole, so the parts that no flag names are copied from
// `vm`. That is correct only while the VM is unchanged.
absl::Status CompleteGpus(const VmSetFlags& flags, const v1::Vm& vm, v1::PatchVmRequest* patch) {
  const v1::GpuWish& before = vm.needs().gpus();
  if (!patch->has_gpus()) *patch->mutable_gpus() = before;
  if (patch->gpus().count() == 0) {
    return absl::InvalidArgumentError("GPU models apply only to a VM with GPUs; set --gpus");
  }
  std::set<std::string> models(before.models().begin(), before.models().end());
  for (const std::string& model : flags.remove_gpu_models) models.erase(model);
  models.insert(flags.vm.needs.gpu_models.begin(), flags.vm.needs.gpu_models.end());
  patch->mutable_gpus()->mutable_models()->Assign(models.begin(), models.end());
  patch->set_if_version(vm.version());
  return absl::OkStatus();
}

template <class Request>
Request AddressedTo(const VmFlags& vm, Request request = {}) {
  request.set_tenant(vm.tenant);
  request.set_name(vm.name);
  return request;
}

// Disks are kept before a template or the end of protection puts them at risk. The options go last,
// because they can start a recovery. Only --keep-disks=false waits for --protected.
ExtraWrites MakeExtraWrites(const VmSetFlags& flags, const CommandContext& context) {
  ExtraWrites writes(context);
  const v1::GuestOptions& guest = flags.vm.submit.guest;
  auto set_guest = AddressedTo<v1::SetGuestOptionsRequest>(flags.vm);
  *set_guest.mutable_guest_options() = guest;
  const bool awaits_protection =
      guest.has_keep_disks() && !guest.keep_disks() && flags.vm.submit.options.protected_();
  if (guest.ByteSizeLong() > 0 && !awaits_protection) writes.Add(NameFlags(guest), set_guest);
  if (flags.has("--template")) {
    auto request = AddressedTo<v1::SetVmTemplateRequest>(flags.vm);
    request.set_template_name(flags.template_name);
    writes.Add("--template", request);
  }
  v1::SetCpuFeaturesRequest cpu;
  cpu.set_tenant(flags.vm.tenant);
  cpu.set_vm(flags.vm.name);
  flags.cpu.AddWrite(cpu, writes);
  if (const v1::VmOptions& options = flags.vm.submit.options; options.ByteSizeLong() > 0) {
    auto request = AddressedTo<v1::SetVmOptionsRequest>(flags.vm);
    *request.mutable_options() = options;
    writes.Add(NameFlags(options), request);
  }
  if (awaits_protection) writes.Add(NameFlags(guest), set_guest);
  return writes;
}

absl::Status Send(v1::PatchVmRequest patch, const VmSetFlags& flags, const CommandContext& context,
                  v1::UpdateReport* report) {
  if (patch.gpus().count() > 0 || ChangesGpuModels(flags)) {
    const auto found = FindVm(flags.vm, context);
    if (!found.ok()) return found.status();
    if (absl::Status valid = CompleteGpus(flags, found->vm(), &patch); !valid.ok()) return valid;
  }
  return ChangeSpec(AddressedTo(flags.vm, patch), flags.vm, context, report);
}

absl::Status SetVm(const VmSetFlags& flags, const CommandContext& context) {
  const absl::StatusOr<v1::PatchVmRequest> patch = MakePatch(flags);
  if (!patch.ok()) return patch.status();
  const bool has_patch = patch->ByteSizeLong() > 0 || ChangesGpuModels(flags);
  ExtraWrites writes = MakeExtraWrites(flags, context);
  if (!has_patch && writes.empty()) return NothingToChangeError();
  if (writes.size() + (has_patch ? 1 : 0) > 1) {
    const auto found = FindVm(flags.vm, context);
    if (!found.ok()) return found.status();
    writes.BindTo(found->vm());
  }
  if (patch->required_size() + patch->alternatives_size() > 0) {
    context.constrained_vms.push_back(AddressedTo<v1::GetVmRequest>(flags.vm));
    if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  }
  v1::UpdateReport report;
  const auto attempt = [&] { return Send(*patch, flags, context, &report); };
  const ExtraWrites::Patch send = [&] { return RetryOnConflict(context, attempt); };
  const auto change = [&] {
    absl::Status sent = writes.SendAfter(has_patch ? send : nullptr);
    if (sent.ok()) PrintVmUpdate(report, flags.vm, context);
    return sent;
  };
  if (patch->groups().empty() && patch->remove_groups().empty()) return change();
  return WarnOfViolations(context, flags.vm.tenant, change);
}

void AddRemovalFlags(CLI::App& set, VmSetFlags& flags) {
  AddKeyList(set, "--remove-label", flags.remove_labels, "Remove the label with this key");
  AddKeyList(set, "--remove-group", flags.remove_groups, "Leave this placement group");
  AddKeyList(set, "--remove-resource", flags.remove_resources,
             "Release the extended resource with this name");
  AddKeyList(set, "--remove-pool", flags.remove_pools, "Give up the claim on this pool");
  set.add_flag("--remove-storage-pool")
      ->description("Book the disk on the node instead of a pool")
      ->excludes("--storage-pool");
  AddKeyList(set, "--remove-require", flags.remove_required,
             "Remove the required expressions with this label key");
  set.add_flag("--remove-alternatives")
      ->description("Remove the required selector that has alternatives (||)");
  AddKeyList(set, "--remove-prefer", flags.remove_preferred,
             "Remove the preferred expressions with this label key");
  AddKeyList(set, "--remove-tolerate", flags.remove_tolerations,
             "Remove the tolerations with this key, which may be *");
  set.add_flag("--remove-gpus")->description("Release all GPUs")->excludes("--gpus");
  AddKeyList(set, "--remove-gpu-model", flags.remove_gpu_models,
             "Remove an acceptable GPU model; without any, all are acceptable");
  set.add_flag("--remove-numa-cells")->description("Unpin the VM from its NUMA cells");
}

}  // namespace

void AddVmSet(CLI::App& vm, CommandContext& context) {
  auto flags = std::make_shared<VmSetFlags>();
  CLI::App& set =
      *vm.add_subcommand("set", "Change the named attributes of a VM and keep the rest");
  flags->command = &set;

  flags->vm.resources.AddTo(set, ResourceFlags::Asked::kIfWanted);
  flags->vm.needs.AddTo(set);
  RemoveDefaultsFromHelp(set);
  AddList(set, "--label", flags->vm.labels, "VM label, KEY=VALUE, e.g. app=web. Repeatable");
  flags->vm.submit.AddOptions(set);
  set.add_flag_function(
      "--pinned", [flags](int64_t count) { flags->vm.submit.options.set_pinned(count > 0); },
      "Never migrate the VM, preempt it or restart it elsewhere; --pinned=false lifts that");
  flags->vm.submit.AddGuestOptions(set);
  set.add_option("--template", flags->template_name,
                 "Give this template to a stopped VM that has none");
  flags->cpu.AddTo(set);
  AddRemovalFlags(set, *flags);
  flags->vm.AddTenant(set);
  set.footer(
      "The VM stays on its node, where only the amounts that grow must fit. Removals apply first. "
      "Selectors and tolerations replace those with the same key, and need not match the "
      "current node. Joining a group against its rules succeeds with a warning. A disk grows at "
      "the next start, and never shrinks.\n\n"
      "A refusal changes nothing, or else the error names the flags that were not applied. A VM's "
      "version covers its size, labels and constraints; --dry-run checks only the other fields.\n\n"
      "Examples:\n"
      "  blixardctl vm set web-1 --memory-gib 8 --label tier=gold --remove-label canary\n"
      "  blixardctl vm set db-1 --group db --protected --pinned=false");
  Targets targets = flags->vm.AsTargets();
  targets.check = [flags, &context] { return MakeExtraWrites(*flags, context).Check(); };
  RunForEach(set, flags, context, SetVm, targets);
}

}  // namespace blixard::rpc
