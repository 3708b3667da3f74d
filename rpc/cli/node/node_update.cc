// blixardctl node update, which replaces attributes and reports those that it removed.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/cluster/problems_command.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/group_rules.h"
#include "rpc/cli/label_words.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/spec_flags.h"
#include "rpc/cli/targets.h"
#include "rpc/client/omitted_traits.h"
#include "rpc/proto/output.pb.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/core/node_spec.h"

namespace blixard::rpc {
namespace {

struct UpdateFlags {
  std::string name;
  ResourceFlags capacity;
  TraitFlags traits;
};

// Identifies each GPU, in index order, by its model and its position among those of that model.
std::vector<std::pair<std::string, uint32_t>> IdentifyGpus(const v1::NodeTraits& traits) {
  std::vector<std::pair<std::string, uint32_t>> identities;
  std::map<std::string, uint32_t> seen;
  for (const v1::Gpus& gpus : traits.gpus()) {
    for (uint32_t i = 0; i < gpus.count() && i < scheduler::kMaxDevices; ++i) {
      identities.emplace_back(gpus.model(), seen[gpus.model()]++);
    }
  }
  return identities;
}

// Keeps the cordon, and the attributes for which this command has no flags.
void CarryOver(const v1::NodeTraits& before, v1::NodeTraits* after) {
  if (before.cordoned()) after->set_cordoned(true);
  if (before.has_reserved()) *after->mutable_reserved() = before.reserved();
  after->set_disk_unknown(before.disk_unknown());
  *after->mutable_tenants() = before.tenants();
  const auto old_gpus = IdentifyGpus(before);
  const auto new_gpus = IdentifyGpus(*after);
  if (before.cells_size() == after->cells_size()) {
    for (const v1::CellResource& each : before.cell_resources()) {
      if (std::ranges::count(after->others(), each.name(), &v1::NamedAmount::name) == 0)
        *after->add_cell_resources() = each;
    }
    if (old_gpus == new_gpus) *after->mutable_gpu_cells() = before.gpu_cells();
  }
  for (uint32_t index = 0; index < new_gpus.size(); ++index) {
    for (const uint32_t failed : before.failed_gpus()) {
      if (failed < old_gpus.size() && old_gpus[failed] == new_gpus[index])
        after->add_failed_gpus(index);
    }
  }
}

// Descriptions of the taints, GPUs, resources and cells, by a key that survives a change of amount.
std::map<std::string, std::string> ListAttributes(const v1::NodeTraits& traits) {
  std::map<std::string, std::string> attributes;
  for (const v1::Taint& taint : traits.taints()) {
    const std::string text = "taint " + Format(taint);
    attributes[text] = text;
  }
  for (const auto& [model, position] : IdentifyGpus(traits)) {
    attributes["gpu " + model] = absl::StrCat("GPUs ", model, ":", position + 1);
  }
  for (const v1::NamedAmount& other : traits.others()) {
    attributes["resource " + other.name()] =
        absl::StrCat("resource ", other.name(), "=", other.amount());
  }
  for (const v1::CellResource& each : traits.cell_resources())
    attributes["resource " + each.name()] =
        absl::StrCat("resource ", each.name(), "=", absl::StrJoin(each.amounts(), ","));
  if (!traits.gpu_cells().empty()) attributes["gpu-cells"] = "the NUMA cells of the GPUs";
  if (!traits.cells().empty())
    attributes["cells"] = absl::StrCat(traits.cells().size(), " NUMA cells");
  return attributes;
}

v1::UpdateReport FindRemoved(const v1::NodeTraits& before, const v1::NodeTraits& after) {
  v1::UpdateReport report;
  ReportRemovedLabels(before.labels(), after.labels(), &report);
  const auto kept = ListAttributes(after);
  for (const auto& [key, text] : ListAttributes(before)) {
    if (!kept.contains(key)) report.add_removed(text);
  }
  v1::Overcommit dropped = before.overcommit();
  if (after.overcommit().vcpu() != 0) dropped.clear_vcpu();
  if (after.overcommit().memory() != 0) dropped.clear_memory();
  if (after.overcommit().disk() != 0) dropped.clear_disk();
  const std::string ratios = DescribeOvercommit(dropped);
  if (!ratios.empty()) report.add_removed("overcommit " + ratios);
  return report;
}

// For clusters below feature level 3: the unconditional update that overwrites the least.
absl::Status SendAsUpdate(const v1::PatchNodeRequest& patch, const v1::Node& node,
                          const CommandContext& context) {
  v1::UpdateNodeRequest update;
  update.set_name(patch.name());
  if (patch.capacity().ByteSizeLong() > 0 || !patch.has_replace_traits()) {
    *update.mutable_capacity() = Patched(node.capacity(), patch.capacity());
  }
  if (patch.has_replace_traits()) *update.mutable_traits() = patch.replace_traits();
  return context.Ask(update).status();
}

absl::Status TryUpdate(const UpdateFlags& flags, const CommandContext& context) {
  v1::PatchNodeRequest patch;
  patch.set_name(flags.name);
  absl::Status status = flags.capacity.WithoutZeros().FillIn(patch.mutable_capacity());
  if (!status.ok()) return status;
  const absl::StatusOr<bool> supports_patches = SupportsPatches(context);
  if (!supports_patches.ok()) return supports_patches.status();
  const auto found = FindNode(context, flags.name);
  if (!found.ok()) return found.status();
  const v1::Node& node = found->node();
  v1::UpdateReport report;
  if (flags.traits.any()) {
    v1::NodeTraits* const traits = patch.mutable_replace_traits();
    status = flags.traits.FillIn(Patched(node.capacity(), patch.capacity()), traits);
    status.Update(KeepOwnerLabel(node.traits().labels(), *traits->mutable_labels()));
    CarryOver(node.traits(), traits);
    RemoveOmittedTraits(node.traits(), patch);
    report = FindRemoved(node.traits(), *traits);
    patch.set_if_version(node.version());  // so that the report is exact
  }
  if (status.ok())
    status = *supports_patches ? context.Ask(patch).status() : SendAsUpdate(patch, node, context);
  if (!status.ok()) return status;
  return PrintUpdate(context,
                     absl::StrCat("node ", flags.name, " updated",
                                  node.traits().cordoned() ? "; it stays cordoned" : ""),
                     report, "node");
}

absl::Status Update(const UpdateFlags& flags, const CommandContext& context) {
  if (absl::Status watched = WatchForMisplacedVms(context); !watched.ok()) return watched;
  return WarnOfViolations(context, "", [&] {
    return RetryOnConflict(context, [&] { return TryUpdate(flags, context); });
  });
}

}  // namespace

void AddNodeUpdate(CLI::App& node, CommandContext& context) {
  auto flags = std::make_shared<UpdateFlags>();
  CLI::App& update = *node.add_subcommand("update", "Resize a node or replace its attributes");

  flags->capacity.AddTo(update, ResourceFlags::Asked::kIfWanted);
  flags->traits.AddTo(update);
  update.footer(
      "Omitted sizes are unchanged. VMs stay on the node even if they exceed its new capacity.\n\n"
      "Setting any of --label, --taint, --gpu, --resource, --numa-cells, --overcommit-* or "
      "--cordoned replaces ALL of these attributes and reports those that were removed. A cordon "
      "is never lifted.\n\n"
      "Example:\n"
      "  blixardctl node update rack1-a --memory-gib 1536 --label zone=north --label rack=1");
  RunForEach(update, flags, context, Update, {.kind = ObjectKind::kNode, .name = &flags->name});
}

}  // namespace blixard::rpc
