#include "rpc/cli/vm_show.h"

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/label_words.h"
#include "rpc/cli/operation_runner.h"
#include "rpc/cli/operation_text.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/placement_words.h"
#include "rpc/cli/resource_flags.h"
#include "rpc/cli/text_output.h"
#include "rpc/proto/operations.pb.h"
#include "scheduler/core/policies.h"
#include "scheduler/core/tenants.h"

namespace blixard::rpc {
namespace {

std::vector<std::string> DescribeRequests(const v1::Vm& vm) {
  const v1::VmNeeds& needs = vm.needs();
  std::vector<std::string> lines = {Describe(vm.resources())};
  if (needs.cells() > 0) {
    lines.push_back(absl::StrCat(needs.cells(), needs.cells() == 1 ? " NUMA cell" : " NUMA cells"));
  }
  if (needs.huge_page_mib() > 0)
    lines.push_back(absl::StrCat("huge pages of ", needs.huge_page_mib(), " MiB"));
  if (const v1::GpuWish& gpus = needs.gpus(); gpus.count() > 0) {
    const uint64_t share_milli = gpus.share_milli() == 0 ? 1000 : gpus.share_milli();
    lines.push_back(absl::StrCat(
        FormatMilli(gpus.count() * share_milli), gpus.count() == 1 ? " GPU" : " GPUs",
        gpus.models().empty() ? "" : " of model ", absl::StrJoin(gpus.models(), " or ")));
    if (needs.gpu_locality() != v1::GPU_LOCALITY_ANY)
      absl::StrAppend(&lines.back(),
                      needs.gpu_locality() == v1::GPU_LOCALITY_PREFERRED ? ", preferably" : ",",
                      " on its own NUMA cells");
  }
  for (const v1::NamedAmount& other : needs.others())
    lines.push_back(absl::StrCat(other.name(), "=", other.amount()));
  return lines;
}

void PrintConstraints(const v1::VmNeeds& needs) {
  PrintField("disks", needs.local_disks()            ? "local"
                      : needs.storage_pool().empty() ? ""
                                                     : "on pool " + needs.storage_pool());
  std::vector<std::string> pools;
  for (const v1::NamedAmount& pool : needs.pools())
    pools.push_back(pool.amount() == 0 ? pool.name()
                                       : absl::StrCat(pool.name(), "=", pool.amount()));
  PrintField("pools", absl::StrJoin(pools, ", "));
  PrintField("groups", absl::StrJoin(needs.groups(), ", "));
  std::vector<std::string> required;
  for (const auto& expression : needs.required()) required.push_back(Format(expression));
  if (!needs.alternatives().empty()) required.push_back(Format(needs.alternatives()));
  PrintField("requires", required);
  std::vector<std::string> preferred;
  for (const v1::Preference& preference : needs.preferred()) {
    std::string& line = preferred.emplace_back(Format(preference.expression()));
    if (preference.weight() > 1) absl::StrAppend(&line, " (weight ", preference.weight(), ")");
  }
  PrintField("prefers", preferred);
  std::vector<std::string> tolerated;
  for (const auto& toleration : needs.tolerations()) tolerated.push_back(Format(toleration));
  PrintField("tolerates", tolerated);
  PrintField("policy",
             needs.policy().empty() ? std::string(scheduler::kDefaultPolicy) : needs.policy());
  if (needs.lifetime_s() > 0) PrintField("lifetime", absl::StrCat(needs.lifetime_s(), " s"));
}

void PrintVm(const v1::GetVmResponse& response) {
  const v1::Vm& vm = response.vm();
  PrintField("name", vm.name());
  PrintField("tenant", vm.tenant().empty() ? std::string(scheduler::kDefaultTenant) : vm.tenant());
  if (vm.vm_id() != 0) PrintField("id", absl::StrCat(vm.vm_id()));
  if (vm.version() != 0) PrintField("version", absl::StrCat(vm.version()));
  PrintField("node", DescribeLocation(vm));
  PrintStatus(vm);
  PrintField("requests", DescribeRequests(vm));
  PrintField("labels", FormatLabels(vm.labels()));
  PrintConstraints(vm.needs());
}

std::string UnusualState(const v1::Vm& vm) {
  const std::string state = DescribeState(vm);
  return state.empty() || state == "running" ? "" : " (" + state + ")";
}

void PrintVmTable(const v1::ListVmsResponse& all) {
  PrintLine(fmt::format("{:>8}  {:<24} {:>8} {:>12} {:>10}  {}", "id", "name", "vCPU", "memory GiB",
                        "disk GiB", "node"));
  for (const v1::Vm& vm : all.vms()) {
    PrintLine(fmt::format("{:>8}  {:<24} {:>8.3f} {:>12.2f} {:>10}  {}{}{}", vm.vm_id(),
                          VmName(vm.tenant(), vm.name()), vm.resources().vcpu_milli() / 1000.0,
                          vm.resources().memory_mib() / 1024.0, vm.resources().disk_gib(),
                          DescribeLocation(vm) + UnusualState(vm), vm.labels().empty() ? "" : "  ",
                          absl::StrJoin(FormatLabels(vm.labels()), ",")));
  }
}

}  // namespace

absl::Status GetVm(const VmFlags& flags, const CommandContext& context) {
  return PrintResponse(context, FindVm(flags, context), PrintVm);
}

absl::Status ListVms(const VmFlags& flags, const CommandContext& context) {
  v1::ListVmsRequest request;
  request.set_page_size(kListPageSize);
  request.set_consistency(flags.reads.consistency());
  if (!flags.tenant.empty()) request.set_tenant(flags.tenant);
  request.set_node(flags.node);
  const absl::Status valid = AddExpressions(flags.selected, request.mutable_labels());
  if (!valid.ok()) return OfFlag("--label", valid);
  return PrintResponse(context, AskForAll(context, request), PrintVmTable);
}

absl::StatusOr<v1::GetVmResponse> FindVm(const VmFlags& flags, const CommandContext& context) {
  v1::GetVmRequest request;
  request.set_name(flags.name);
  request.set_tenant(flags.tenant);
  request.set_consistency(flags.reads.consistency());
  auto placed = context.Ask(request);
  if (!absl::IsNotFound(placed.status())) return placed;
  v1::ListPendingVmsRequest list;
  list.set_name(flags.name);
  list.set_tenant(flags.tenant);
  list.set_consistency(request.consistency());
  const auto pending = OperationCalls{context}.Ask(list);
  if (!pending.ok()) return IsUnknownMethod(pending.status()) ? placed.status() : pending.status();
  // The VM may have left the queue between the two reads.
  if (pending->vms().empty()) return context.Ask(request);
  v1::GetVmResponse found;
  *found.mutable_vm() = pending->vms(0);
  found.set_applied_index(pending->applied_index());
  found.set_consistency(request.consistency());
  return found;
}

}  // namespace blixard::rpc
