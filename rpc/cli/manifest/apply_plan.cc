#include "rpc/cli/manifest/apply_plan.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "rpc/cli/manifest/objects.h"
#include "rpc/cli/manifest/plan_builder.h"
#include "rpc/client/preconditions.h"
#include "rpc/client/vm_name.h"

namespace blixard::rpc::manifest {
namespace {

constexpr char kUnnamedOwner[] = "default";

absl::Status CheckPrunable(const PlanBuilder& builder) {
  const auto refuse = [](const auto&... parts) {
    return absl::InvalidArgumentError(absl::StrCat("--prune refuses ", parts...));
  };
  if (!builder.files.completeness().ok())
    return refuse("a file that may be incomplete: ", builder.files.completeness().message());
  if (builder.listed.empty()) {
    // The owner of manifests without a name is shared, so that selector would reach too far.
    const bool has_name = builder.files.manifest().has_name();
    return refuse(
        "a file without objects, which may be empty by mistake; delete a manifest's last VMs with "
        "blixardctl vm delete -l ",
        kOwnerLabel, "=", has_name ? builder.owner : "NAME",
        builder.options.tenant.empty() ? "" : " --tenant ", builder.options.tenant);
  }
  if (!builder.files.manifest().has_name())
    return refuse("a manifest without a name, since all such manifests share their objects");
  return absl::OkStatus();
}

bool IsDropped(const PlanBuilder& builder, const LabelMap& labels) {
  return OwnerOf(labels) == builder.owner && !builder.listed.contains(SubjectOf(builder.current));
}

// As when one of a manifest's several files was left out.
void WarnIfSectionIsAbsent(PlanBuilder& builder, const std::string& section) {
  if (builder.files.has_section(section)) return;
  builder.plan.cautions.Add(
      absl::StrCat("no file has the key ", section,
                   ", so --prune deletes all that the manifest owns there; check for a missing -f"),
      SubjectOf(builder.current));
}

// The operation of each pending VM.
std::multiset<uint64_t> ListQueue(const LiveObjects& live) {
  std::multiset<uint64_t> queue;
  for (const auto& [key, packed] : live.vms) {
    const v1::Vm vm = packed.Unpack();
    if (vm.node_name().empty()) queue.insert(vm.status().operation());
  }
  return queue;
}

// Empty if the cluster would delete the VM.
std::string ExplainUndeletable(const v1::VmStatus& vm, const std::multiset<uint64_t>& queue) {
  if (vm.options().protected_()) return "it is protected from deletion";
  if (vm.observed() == v1::VM_STATE_MIGRATING) return "it is migrating";
  if (vm.observed() == v1::VM_STATE_PENDING && queue.count(vm.operation()) > 1)
    return absl::StrCat("it is part of a pending gang; cancel operation ", vm.operation());
  return "";
}

void PruneVm(PlanBuilder& builder, const v1::Vm& vm, const std::string& refusal) {
  v1::DeleteVmRequest request;
  request.set_tenant(builder.current.tenant());
  request.set_name(vm.name());
  *request.mutable_precondition() = PreconditionOf(vm);
  if (vm.vm_id() == 0 && refusal.empty()) {
    builder.MarkEnabler(builder.current.tenant());  // it frees a place in the queue
    return builder.Delete(kPruneUnplacedVms, request);
  }
  // A pending VM would start in the capacity of a deleted one.
  const Phase phase = vm.node_name().empty() ? kPrunePendingVms : kPruneVms;
  builder.Delete(phase, request);
  if (!refusal.empty()) return builder.ExpectRefusal(phase, refusal);
  if (phase == kPrunePendingVms)
    builder.NotePending(phase, {.seen = Packed(vm), .wanted = Packed(vm)});
}

void PruneNode(PlanBuilder& builder, const v1::Node& node, uint32_t pruned_vms) {
  v1::RemoveNodeRequest request;
  request.set_name(node.name());
  *request.mutable_precondition() = PreconditionOf(node);
  builder.Delete(kPruneNodes, request);
  if (node.vms() > pruned_vms) return builder.ExpectRefusal(kPruneNodes, "it still hosts VMs");
  if (!builder.plan.phases[kNewVms].details.empty())
    builder.Doubt(kPruneNodes, "new VMs may be placed there");
  if (node.status().incarnation() != 0 || node.status().holds() > 0)
    builder.Doubt(kPruneNodes, "they may still have guests or held capacity");
}

void PlanPruning(PlanBuilder& builder) {
  const std::multiset<uint64_t> queue = ListQueue(builder.live);
  std::map<std::string, uint32_t> pruned_by_node;
  bool keeps_pending_vms = false;
  for (const auto& [key, packed] : builder.live.vms) {
    const v1::Vm vm = packed.Unpack();
    builder.Begin(MakeDetail("vm", key.first, key.second), nullptr);
    if (!IsDropped(builder, vm.labels())) {
      keeps_pending_vms = keeps_pending_vms || vm.node_name().empty();
      continue;
    }
    WarnIfSectionIsAbsent(builder, "vms");
    PruneVm(builder, vm, ExplainUndeletable(vm.status(), queue));
    ++pruned_by_node[vm.node_name()];
  }
  for (const auto& [name, node] : builder.live.nodes) {
    builder.Begin(MakeDetail("node", "", name), nullptr);
    if (!IsDropped(builder, node.traits().labels())) continue;
    WarnIfSectionIsAbsent(builder, "nodes");
    PruneNode(builder, node, pruned_by_node[name]);
    if (keeps_pending_vms) builder.Doubt(kPruneNodes, "pending VMs may be placed there");
  }
}

}  // namespace

bool PendingVm::Matches(const v1::Vm& now) const {
  const v1::Vm before = seen.Unpack();
  if (before.vm_id() != 0 && before.vm_id() != now.vm_id()) return false;
  if (OwnerOf(before.labels()) != OwnerOf(now.labels())) return false;
  Differences changed = Compare(FromApi(before), FromApi(now));
  if (before.needs().storage_pool().empty()) changed.keys.erase("storage_pool");  // the default
  return !Compare(FromApi(wanted.Unpack()), FromApi(now)).HasAny(changed.keys);
}

std::string SubjectOf(const Detail& object) {
  if (object.name().empty()) return object.kind();
  if (object.kind() == "vm") return "VM " + VmName(object.tenant(), object.name());
  return absl::StrCat(object.kind(), " ", object.tenant(), object.tenant().empty() ? "" : "/",
                      object.name());
}

absl::StatusOr<ApplyPlan> PlanApply(ManifestReader& files, const LiveObjects& live,
                                    const ApplyOptions& options) {
  const Manifest& manifest = files.manifest();
  if (options.take_over && !manifest.has_name())
    return absl::InvalidArgumentError("--take-over needs a manifest with a name");
  const auto scoped = [&](const std::string& name) {
    return options.tenant.empty() || name.empty() ? name : absl::StrCat(options.tenant, "/", name);
  };
  PlanBuilder builder = {.files = files,
                         .live = live,
                         .options = options,
                         .owner = scoped(manifest.has_name() ? manifest.name() : kUnnamedOwner),
                         .author = scoped(manifest.has_name() ? manifest.name() : files.origin()),
                         .plan = ApplyPlan()};
  builder.plan.is_tenant_role = live.is_tenant_role;
  PlanDefinitions(builder);
  PlanListedVms(builder);
  if (options.prune) {
    if (absl::Status allowed = CheckPrunable(builder); !allowed.ok()) return allowed;
    PlanPruning(builder);
    if (manifest.name() == kUnnamedOwner)
      builder.plan.warnings.Add(
          "--prune also covers the objects of all manifests without a name; choose another name",
          "manifest " + builder.owner);
  }
  return std::move(builder.plan);
}

}  // namespace blixard::rpc::manifest
