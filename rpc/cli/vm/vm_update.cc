// blixardctl vm set, which changes only what it names, and vm update, which replaces the labels.
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/group_rules.h"
#include "rpc/cli/json.h"
#include "rpc/cli/label_words.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/placement_words.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/spec_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/cli/vm_flags.h"
#include "rpc/client/disk_text.h"
#include "rpc/proto/output.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {
namespace {

struct VmSetFlags {
  VmFlags vm;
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
};

// The change has been made, so a failed read is no error.
void WarnOfDiskSize(const VmFlags& flags, const CommandContext& context) {
  const auto found = FindVm(flags, context);
  if (!found.ok()) return;
  const std::string warning = ExplainDiskResize(found->vm(), found->vm().resources().disk_gib());
  if (!warning.empty())
    PrintWarning(absl::StrCat("VM ", VmName(flags.tenant, flags.name), ": ", warning));
}

// Prints a v1::PatchVmResponse or v1::UpdateVmResponse. `report` lists what the request removes.
template <class Response>
absl::Status PrintResult(const absl::StatusOr<Response>& response, v1::UpdateReport report,
                         const VmFlags& flags, const CommandContext& context) {
  if (!response.ok()) return response.status();
  const std::string name = VmName(flags.tenant, flags.name);
  if (response->has_no_fit()) {
    if (context.json()) PrintLine(ToJson(*response));
    return absl::NotFoundError(absl::StrCat("cannot resize VM \"", name,
                                            "\" on its node: ", DescribeNoFit(response->no_fit())));
  }
  if (flags.resources.disk_gib) WarnOfDiskSize(flags, context);
  const v1::VmPlacement& placement = response->placement();
  *report.mutable_placement() = placement;
  std::string summary = absl::StrCat("VM ", name, " updated");
  // A resize may move the VM to other cells.
  if (!placement.cells().empty() || !placement.gpus().empty())
    summary += "; it is on " + DescribeLocation(placement);
  return PrintUpdate(context, summary, report, "vm");
}

// For clusters below feature level 3, which have no patches.
v1::UpdateVmRequest ToUpdate(const v1::PatchVmRequest& patch, const v1::Vm& vm) {
  v1::UpdateVmRequest update;
  update.set_name(patch.name());
  update.set_tenant(patch.tenant());
  if (patch.resources().ByteSizeLong() > 0)
    *update.mutable_resources() = Patched(vm.resources(), patch.resources());
  if (patch.remove_all_labels()) *update.mutable_labels()->mutable_labels() = patch.labels();
  return update;
}

absl::Status UpdateVm(const VmFlags& flags, const CommandContext& context) {
  v1::PatchVmRequest patch;
  patch.set_name(flags.name);
  patch.set_tenant(flags.tenant);
  patch.set_remove_all_labels(!flags.labels.empty());
  absl::Status valid = flags.resources.WithoutZeros().FillIn(patch.mutable_resources());
  LabelMap labels;
  valid.Update(OfFlag("--label", AddLabels(flags.labels, &labels)));
  if (!valid.ok()) return valid;
  const absl::StatusOr<bool> supports_patches = SupportsPatches(context);
  if (!supports_patches.ok()) return supports_patches.status();
  return RetryOnConflict(context, [&]() -> absl::Status {
    const auto found = FindVm(flags, context);
    if (!found.ok()) return found.status();
    v1::UpdateReport report;
    if (patch.remove_all_labels()) {
      *patch.mutable_labels() = labels;
      absl::Status kept = KeepOwnerLabel(found->vm().labels(), *patch.mutable_labels());
      if (!kept.ok()) return kept;
      ReportRemovedLabels(found->vm().labels(), patch.labels(), &report);
      patch.set_if_version(found->vm().version());  // so that the report is exact
    }
    if (*supports_patches) return PrintResult(context.Ask(patch), report, flags, context);
    return PrintResult(context.Ask(ToUpdate(patch, found->vm())), report, flags, context);
  });
}

void AddRemovals(const VmSetFlags& flags, v1::PatchVmRequest* patch) {
  AppendTo(patch->mutable_remove_labels(), flags.remove_labels);
  AppendTo(patch->mutable_remove_groups(), flags.remove_groups);
  AppendTo(patch->mutable_remove_others(), flags.remove_resources);
  AppendTo(patch->mutable_remove_required(), flags.remove_required);
  AppendTo(patch->mutable_remove_preferred(), flags.remove_preferred);
  for (const std::string& key : flags.remove_tolerations)
    patch->add_remove_tolerations(key == "*" ? "" : key);
  patch->set_remove_alternatives(flags.has("--remove-alternatives"));
  AppendTo(patch->mutable_remove_pools(), flags.remove_pools);
  if (flags.has("--remove-storage-pool")) patch->set_storage_pool("");
  if (flags.has("--remove-gpus")) patch->mutable_gpus()->set_count(0);
  if (flags.has("--remove-numa-cells")) patch->set_cells(0);
}

bool ChangesGpuModels(const VmSetFlags& flags) {
  return !flags.vm.needs.gpu_models.empty() || !flags.remove_gpu_models.empty();
}

// Covers every flag except those for GPU models.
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
  if (patch.ByteSizeLong() == 0 && !ChangesGpuModels(flags)) return NothingToChangeError();
  patch.set_name(flags.vm.name);
  patch.set_tenant(flags.vm.tenant);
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

absl::Status Send(v1::PatchVmRequest patch, const VmSetFlags& flags,
                  const CommandContext& context) {
  if (patch.gpus().count() > 0 || ChangesGpuModels(flags)) {
    const auto found = FindVm(flags.vm, context);
    if (!found.ok()) return found.status();
    if (absl::Status valid = CompleteGpus(flags, found->vm(), &patch); !valid.ok()) return valid;
  }
  return PrintResult(context.Ask(patch), {}, flags.vm, context);
}

absl::Status SetVm(const VmSetFlags& flags, const CommandContext& context) {
  const absl::StatusOr<v1::PatchVmRequest> patch = MakePatch(flags);
  if (!patch.ok()) return patch.status();
  if (patch->required_size() + patch->alternatives_size() > 0) {
    v1::GetVmRequest& vm = context.constrained_vms.emplace_back();
    vm.set_tenant(flags.vm.tenant);
    vm.set_name(flags.vm.name);
    if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  }
  const auto send = [&] { return Send(*patch, flags, context); };
  const auto change = [&] { return RetryOnConflict(context, send); };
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
  AddRemovalFlags(set, *flags);
  flags->vm.AddTenant(set);
  set.footer(
      "The VM stays on its node, where only the amounts that grow must fit. Removals apply first. "
      "Selectors and tolerations replace those with the same key, and need not match the "
      "current node. Joining a group against its rules succeeds with a warning. A disk grows at "
      "the next start, and never shrinks.\n\n"
      "Examples:\n"
      "  blixardctl vm set web-1 --memory-gib 8 --label tier=gold --remove-label canary\n"
      "  blixardctl vm set db-1 --group db");
  RunForEach(set, flags, context, SetVm, flags->vm.AsTargets());
}

void AddVmUpdate(CLI::App& vm, CommandContext& context) {
  auto flags = std::make_shared<VmFlags>();
  CLI::App& update =
      *vm.add_subcommand("update", "Resize a VM in place or replace its labels; see also vm set");

  flags->AddTenant(update);
  flags->resources.AddTo(update, ResourceFlags::Asked::kIfWanted);
  AddList(update, "--label", flags->labels,
          "VM label, KEY=VALUE; replaces all existing labels. Repeatable");
  update.footer(
      "Omitted sizes are unchanged. Removed labels are reported.\n\n"
      "Example:\n"
      "  blixardctl vm update web-1 --memory-gib 8");
  RunForEach(update, flags, context, UpdateVm, flags->AsTargets());
}

}  // namespace blixard::rpc
