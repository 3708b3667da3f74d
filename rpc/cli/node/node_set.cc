// blixardctl node set, which changes only the attributes that it names.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/extra_writes.h"
#include "rpc/cli/group_rules.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/node/cpu_features.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/spec_flags.h"
#include "rpc/cli/targets.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/selector/selector_syntax.h"
#include "rpc/wording/label_words.h"

namespace blixard::rpc {
namespace {

struct NodeSetFlags {
  std::string name;
  ResourceFlags capacity;
  TraitFlags traits;
  HostFlags host;
  CpuFeatureFlags cpu;
  const CLI::Option* cordoned = nullptr;
  std::vector<std::string> remove_labels;
  std::vector<std::string> remove_taints;
  std::vector<std::string> remove_gpus;
  std::vector<std::string> remove_resources;
  std::vector<std::string> remove_tenants;
  std::vector<uint32_t> remove_failed_gpus;
  bool remove_cells = false;
  bool remove_gpu_cells = false;
  bool remove_overcommit = false;
  bool remove_reserved = false;
};

void AddRemovals(const NodeSetFlags& flags, v1::PatchNodeRequest* patch) {
  AppendTo(patch->mutable_remove_labels(), flags.remove_labels);
  AppendTo(patch->mutable_remove_gpus(), flags.remove_gpus);
  AppendTo(patch->mutable_remove_others(), flags.remove_resources);
  AppendTo(patch->mutable_remove_tenants(), flags.remove_tenants);
  AppendTo(patch->mutable_remove_failed_gpus(), flags.remove_failed_gpus);
  patch->set_remove_gpu_cells(flags.remove_gpu_cells);
  if (flags.remove_cells) patch->set_even_cells(0);
  if (flags.remove_overcommit) {
    constexpr uint32_t kOneToOne = 1000;
    patch->mutable_overcommit()->set_vcpu(kOneToOne);
    patch->mutable_overcommit()->set_memory(kOneToOne);
    patch->mutable_overcommit()->set_disk(kOneToOne);
  }
  if (flags.remove_reserved) {
    patch->mutable_reserved()->set_vcpu_milli(0);
    patch->mutable_reserved()->set_memory_mib(0);
    patch->mutable_reserved()->set_disk_gib(0);
  }
}

// Leaves out the node's name and --remove-taint.
absl::StatusOr<v1::PatchNodeRequest> MakePatch(const NodeSetFlags& flags) {
  v1::PatchNodeRequest patch;
  AddRemovals(flags, &patch);
  v1::NodeTraits traits;
  absl::Status valid = flags.traits.FillIn({}, &traits);
  valid.Update(flags.host.FillIn(&patch));
  if (flags.capacity.any()) valid.Update(flags.capacity.FillIn(patch.mutable_capacity()));
  if (!valid.ok()) return valid;
  *patch.mutable_labels() = traits.labels();
  *patch.mutable_taints() = traits.taints();
  *patch.mutable_gpus() = traits.gpus();
  *patch.mutable_others() = traits.others();
  if (traits.has_overcommit()) patch.mutable_overcommit()->MergeFrom(traits.overcommit());
  if (flags.cordoned->count() > 0) patch.set_cordoned(traits.cordoned());
  if (flags.traits.numa_cells > 0) patch.set_even_cells(flags.traits.numa_cells);
  return patch;
}

// The API removes all taints of a key, so those that match no pattern are added back, unless the
// patch replaces them. That is correct only while the node is unchanged.
void RemoveTaints(const std::vector<TaintPattern>& patterns, const v1::Node& node,
                  v1::PatchNodeRequest* patch) {
  std::set<std::string> keys;
  std::vector<v1::Taint> kept;
  for (const v1::Taint& taint : node.traits().taints()) {
    const auto matches = [&](const TaintPattern& pattern) { return Matches(pattern, taint); };
    const auto replaces = [&](const v1::Taint& added) {
      return added.key() == taint.key() && added.only_if_need_be() == taint.only_if_need_be();
    };
    if (std::ranges::any_of(patterns, matches)) {
      keys.insert(taint.key());
    } else if (std::none_of(patch->taints().begin(), patch->taints().end(), replaces)) {
      kept.push_back(taint);
    }
  }
  std::erase_if(kept, [&](const v1::Taint& taint) { return !keys.contains(taint.key()); });
  AppendTo(patch->mutable_remove_taints(), keys);
  AppendTo(patch->mutable_taints(), kept);
  patch->set_if_version(node.version());
}

absl::Status Send(v1::PatchNodeRequest patch, const std::vector<TaintPattern>& removed_taints,
                  const CommandContext& context) {
  if (!removed_taints.empty()) {
    const auto found = FindNode(context, patch.name());
    if (!found.ok()) return found.status();
    RemoveTaints(removed_taints, found->node(), &patch);
  }
  return context.Ask(patch).status();
}

ExtraWrites MakeExtraWrites(const NodeSetFlags& flags, const CommandContext& context) {
  ExtraWrites writes(context);
  v1::SetCpuFeaturesRequest cpu;
  cpu.set_node(flags.name);
  flags.cpu.AddWrite(cpu, writes);
  return writes;
}

absl::Status SetNode(const NodeSetFlags& flags, const CommandContext& context) {
  absl::StatusOr<v1::PatchNodeRequest> patch = MakePatch(flags);
  if (!patch.ok()) return patch.status();
  const bool has_patch = patch->ByteSizeLong() > 0 || !flags.remove_taints.empty();
  ExtraWrites writes = MakeExtraWrites(flags, context);
  if (!has_patch && writes.empty()) return NothingToChangeError();
  patch->set_name(flags.name);
  std::vector<TaintPattern> removed_taints;
  for (const std::string& word : flags.remove_taints) {
    const absl::StatusOr<TaintPattern> pattern = ParseToleration(word);
    if (!pattern.ok()) return OfFlag("--remove-taint", pattern.status());
    removed_taints.push_back(*pattern);
  }
  if (patch->labels_size() + patch->remove_labels_size() > 0) {
    if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  }
  if (has_patch && !writes.empty()) {
    const auto found = FindNode(context, flags.name);
    if (!found.ok()) return found.status();
    writes.BindTo(found->node());
  }
  const auto attempt = [&] { return Send(*patch, removed_taints, context); };
  const ExtraWrites::Patch send = [&] { return RetryOnConflict(context, attempt); };
  return WarnOfViolations(context, "", [&] {
    return PrintUpdated(context, writes.SendAfter(has_patch ? send : nullptr),
                        "node " + flags.name);
  });
}

void AddRemovalFlags(CLI::App& set, NodeSetFlags& flags) {
  AddKeyList(set, "--remove-label", flags.remove_labels, "Remove the label with this key");
  AddList(set, "--remove-taint", flags.remove_taints,
          "Remove the taints that match KEY[=VALUE][:EFFECT], or * for all. Repeatable");
  AddKeyList(set, "--remove-gpu", flags.remove_gpus, "Remove all GPUs of this model");
  AddKeyList(set, "--remove-resource", flags.remove_resources,
             "Remove the extended resource with this name");
  AddKeyList(set, "--remove-reserved-for", flags.remove_tenants,
             "End the reservation for this tenant; a node without any is open to all")
      ->delimiter(',');
  AddList(set, "--remove-failed-gpu", flags.remove_failed_gpus,
          "Return the GPU with this index to service. Repeatable")
      ->delimiter(',');
  set.add_flag("--remove-numa-cells", flags.remove_cells, "Remove the NUMA topology");
  set.add_flag("--remove-gpu-cells", flags.remove_gpu_cells, "Forget the NUMA cells of the GPUs");
  set.add_flag("--remove-overcommit", flags.remove_overcommit, "Reset all overcommit ratios to 1");
  set.add_flag("--remove-reserved", flags.remove_reserved, "Reserve nothing for the host");
}

}  // namespace

void AddNodeSet(CLI::App& node, CommandContext& context) {
  auto flags = std::make_shared<NodeSetFlags>();
  CLI::App& set =
      *node.add_subcommand("set", "Change the named attributes of a node and keep the rest");

  flags->capacity.AddTo(set, ResourceFlags::Asked::kIfWanted);
  flags->traits.AddTo(set);
  flags->host.AddTo(set);
  RemoveDefaultsFromHelp(set);
  flags->cordoned =
      set.get_option("--cordoned")
          ->description(
              "Mark the node as unschedulable; --cordoned=false lifts that, and cancels its drain");
  flags->cpu.AddTo(set);
  AddRemovalFlags(set, *flags);
  set.footer(
      "Removals apply first. NUMA cells follow the capacity. VMs stay on the node even if they "
      "exceed "
      "its new capacity, but a cell, GPU or resource that they use cannot be removed.\n\n"
      "Examples:\n"
      "  blixardctl node set rack1-a --label rack=7 --remove-taint owner\n"
      "  blixardctl node set gpu-1 --failed-gpu 3 --reserved-memory-gib 16");
  RunForEach(set, flags, context, SetNode,
             {.kind = ObjectKind::kNode, .name = &flags->name, .check = [flags, &context] {
                return MakeExtraWrites(*flags, context).Check();
              }});
}

}  // namespace blixard::rpc
