#include "rpc/cli/spec_flags.h"

#include <cmath>

#include "absl/strings/str_cat.h"
#include "rpc/cli/choice_flag.h"
#include "rpc/cli/text_output.h"
#include "rpc/wording/label_words.h"
#include "scheduler/model/policy_names.h"
#include "scheduler/replicated/format/manifest_owner.h"

namespace blixard::rpc {
namespace {

uint32_t Thousandths(double times) { return static_cast<uint32_t>(std::lround(times * 1000)); }

void AddPoolFlags(CLI::App& command, NeedFlags& flags) {
  AddList(command, "--pool", flags.pools,
          "Pool that the node must reach, as NAME, or NAME=AMOUNT to book some of it (see "
          "blixardctl pool). Repeatable");
  CLI::Option* const storage =
      command
          .add_option(
              "--storage-pool", flags.storage_pool,
              "Pool on which the disk is booked. Default: the node's default storage pool, if any")
          ->check([](const std::string& name) { return name.empty() ? "the name is empty" : ""; });
  command
      .add_flag(
          "--local-disks", flags.local_disks,
          "The disks are on the node, so the VM never leaves it; --local-disks=false turns it off")
      ->excludes(storage);
}

void AddCellFlags(CLI::App& command, NeedFlags& flags) {
  AddChoice<v1::GpuLocality>(
      command, "--gpu-locality",
      {{"any", v1::GPU_LOCALITY_ANY},
       {"preferred", v1::GPU_LOCALITY_PREFERRED},
       {"required", v1::GPU_LOCALITY_REQUIRED}},
      [&flags](v1::GpuLocality locality) { flags.gpu_locality = locality; },
      "Whether the GPUs must be on the VM's own NUMA cells. Default: any");
  AddChoice<uint32_t>(
      command, "--huge-pages",
      {{"none", 0}, {"2Mi", 2}, {"32Mi", 32}, {"512Mi", 512}, {"1Gi", 1024}},
      [&flags](uint32_t mib) { flags.huge_page_mib = mib; },
      "Back the memory with huge pages of this size. Default: none");
}

}  // namespace

void TraitFlags::AddTo(CLI::App& command) {
  AddList(command, "--label", labels, "Node label, KEY=VALUE, e.g. zone=north. Repeatable");
  AddList(command, "--taint", taints,
          "Taint, KEY[=VALUE][:EFFECT]; repels VMs that do not tolerate it. EFFECT is NoSchedule "
          "(default), NoExecute (the same: no VM is evicted) or PreferNoSchedule. Repeatable");
  AddList(command, "--gpu", gpus, "GPUs of the node, MODEL[:COUNT], e.g. T4:2. Repeatable");
  AddList(command, "--resource", resources,
          "Extended resource capacity, NAME=AMOUNT, e.g. ports=10. Repeatable");
  command
      .add_option("--numa-cells", numa_cells,
                  "Number of NUMA cells; vCPUs and memory are split evenly. Default: 1")
      ->check(CLI::Range(1, 8));
  const auto overcommit = [&](const char* flag, double& times, const char* help) {
    command.add_option(flag, times, help)->check(CLI::Range(0.001, 100.0));
  };
  overcommit("--overcommit-vcpu", overcommit_vcpu, "vCPU overcommit ratio, e.g. 4. Default: 1");
  overcommit("--overcommit-memory", overcommit_memory,
             "Memory overcommit ratio, e.g. 1.2. Default: 1");
  overcommit("--overcommit-disk", overcommit_disk, "Disk overcommit ratio, e.g. 2. Default: 1");
  command.add_flag("--cordoned", cordoned, "Mark the node as unschedulable");
}

bool TraitFlags::any() const {
  return !labels.empty() || !taints.empty() || !gpus.empty() || !resources.empty() ||
         numa_cells > 0 || overcommit_vcpu > 0 || overcommit_memory > 0 || overcommit_disk > 0 ||
         cordoned;
}

absl::Status TraitFlags::FillIn(const v1::Resources& capacity, v1::NodeTraits* traits) const {
  absl::Status status = OfFlag("--label", AddLabels(labels, traits->mutable_labels()));
  status.Update(OfFlag("--taint", AddTaints(taints, traits->mutable_taints())));
  status.Update(OfFlag("--gpu", AddGpus(gpus, traits->mutable_gpus())));
  status.Update(OfFlag("--resource", AddAmounts(resources, traits->mutable_others())));
  SplitIntoCells(capacity, numa_cells, traits);
  if (overcommit_vcpu > 0 || overcommit_memory > 0 || overcommit_disk > 0) {
    traits->mutable_overcommit()->set_vcpu(Thousandths(overcommit_vcpu));
    traits->mutable_overcommit()->set_memory(Thousandths(overcommit_memory));
    traits->mutable_overcommit()->set_disk(Thousandths(overcommit_disk));
  }
  traits->set_cordoned(cordoned);
  return status;
}

void HostFlags::AddTo(CLI::App& command) {
  reserved.AddTo(command, ResourceFlags::Asked::kIfWanted);
  command
      .add_flag("--disk-unknown", disk_unknown,
                "The disk size is unknown, so disk never limits placement")
      ->excludes("--disk-gib");
  AddList(command, "--failed-gpu", failed_gpus,
          "Index (from 0) of a failed GPU, which takes no new VMs. Repeatable")
      ->delimiter(',');
  AddList(command, "--reserved-for", tenants,
          "Reserve the node for this tenant; tolerations do not override this. Repeatable")
      ->delimiter(',');
  AddList(command, "--cell-resource", cell_resources,
          "Extended resource with an amount for each NUMA cell, e.g. sriov=8,8 or "
          "hugepages-1Gi=64,64. Repeatable");
  AddList(command, "--gpu-cells", gpu_cells, "NUMA cell of each GPU, e.g. 0,0,1,1")->delimiter(',');
}

void NeedFlags::AddTo(CLI::App& command) {
  AddList(command, "--require", required,
          absl::StrCat("Required node label selector: ", kExpressionHelp,
                       ", and || separates alternatives. Repeatable"));
  AddList(command, "--prefer", preferred,
          "Preferred node label selector, in the syntax of --require but without ||; each "
          "expression counts separately. Repeatable");
  AddList(command, "--tolerate", tolerated,
          "Taint toleration: KEY[=VALUE][:EFFECT], or * for all taints. Repeatable");
  AddList(command, "--group", groups, "Placement group to join (see blixardctl group). Repeatable");
  AddList(command, "--resource", resources,
          "Extended resource request, NAME=AMOUNT, e.g. ports=2. Repeatable");
  command.add_option(
      "--gpus", gpus,
      "Number of whole GPUs (up to 16), or a fraction of one GPU, e.g. 0.5. Default: 0");
  AddList(command, "--gpu-model", gpu_models,
          "Acceptable GPU model, e.g. T4, for a VM with GPUs. Repeatable. Default: any model");
  command
      .add_option("--numa-cells", numa_cells,
                  "Number of NUMA cells to split the VM across evenly. Default: no NUMA constraint")
      ->check(CLI::Range(1, 8));
  command.add_option("--policy", policy,
                     absl::StrCat("Placement policy: ", scheduler::PolicyNames(),
                                  ". Default: the cluster's default-policy"));
  command.add_option(
      "--lifetime-s", lifetime_s,
      "Expected lifetime of the VM in seconds, for the lifetime_aware policy. Default: unknown");
  AddPoolFlags(command, *this);
  AddCellFlags(command, *this);
}

absl::Status NeedFlags::FillIn(v1::VmNeeds* needs) const {
  absl::Status status = OfFlag("--require", AddRequired(required, needs));
  Repeated<v1::LabelExpression> preferences;
  status.Update(OfFlag("--prefer", AddExpressions(preferred, &preferences)));
  for (const v1::LabelExpression& expression : preferences) {
    *needs->add_preferred()->mutable_expression() = expression;
  }
  status.Update(OfFlag("--tolerate", AddTolerations(tolerated, needs->mutable_tolerations())));
  status.Update(OfFlag("--resource", AddAmounts(resources, needs->mutable_others())));
  for (const std::string& group : groups) needs->add_groups(group);
  needs->set_cells(numa_cells);
  needs->set_policy(policy);
  needs->set_lifetime_s(lifetime_s);
  status.Update(OfFlag("--pool", AddPools(pools, needs->mutable_pools())));
  needs->set_storage_pool(storage_pool);
  needs->set_local_disks(local_disks);
  needs->set_gpu_locality(gpu_locality);
  needs->set_huge_page_mib(huge_page_mib);
  const bool is_share = gpus >= 0.001 && gpus < 1;
  if (gpus < 0 || (!is_share && gpus != std::floor(gpus)) || gpus > 16) {
    status.Update(absl::InvalidArgumentError(absl::StrCat(
        "--gpus: want a whole number up to 16 or a fraction from 0.001 to below 1, got ", gpus)));
  } else if (gpus > 0) {
    needs->mutable_gpus()->set_count(is_share ? 1 : static_cast<uint32_t>(gpus));
    if (is_share) needs->mutable_gpus()->set_share_milli(Thousandths(gpus));
    for (const std::string& model : gpu_models) needs->mutable_gpus()->add_models(model);
  } else if (!gpu_models.empty()) {
    status.Update(absl::InvalidArgumentError("--gpu-model requires --gpus"));
  }
  return status;
}

void DropOwnerLabel(LabelMap& labels) {
  if (labels.erase(scheduler::kOwnerLabel) > 0)
    PrintWarning(
        absl::StrCat("dropped the label ", scheduler::kOwnerLabel, ", which only apply sets"));
}

}  // namespace blixard::rpc
