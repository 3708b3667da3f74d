#include "rpc/cli/vm/resize_advice.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "rpc/cli/node/node_show.h"
#include "rpc/cli/operation/operation_runner.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/vm/vm_show.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"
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

}  // namespace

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

}  // namespace blixard::rpc
