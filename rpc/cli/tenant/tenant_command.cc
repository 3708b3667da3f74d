// blixardctl tenant: quotas and usage.
#include <cmath>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/cli/ask.h"
#include "rpc/cli/commands.h"
#include "rpc/cli/extra_writes.h"
#include "rpc/cli/list_flag.h"
#include "rpc/cli/name_flag.h"
#include "rpc/cli/patching.h"
#include "rpc/cli/size_flag.h"
#include "rpc/cli/targets.h"
#include "rpc/cli/tenant/tenant_show.h"
#include "rpc/client/preconditions.h"
#include "rpc/parsing/amount.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/wording/label_words.h"

namespace blixard::rpc {
namespace {

constexpr double kMaxLimit = 1e12;  // in vCPUs, GiB or GPUs

struct QuotaFlags {
  std::string name;
  uint64_t vms = 0;
  double vcpu = 0;
  double memory_gib = 0;
  uint64_t disk_gib = 0;
  double gpus = 0;
  std::vector<std::string> resources;
  std::vector<std::string> remove_resources;
  v1::TenantLimits limits;
  bool dry_run = false;
  const CLI::App* command = nullptr;

  bool has(const char* flag) const { return command->count(flag) > 0; }
  bool is_on(const char* flag) const { return has(flag) && command->get_option(flag)->as<bool>(); }
};

// Returns a patch that sets the limits named by `flags`.
absl::StatusOr<v1::PatchTenantRequest> MakePatch(const QuotaFlags& flags) {
  v1::PatchTenantRequest patch;
  patch.set_tenant(flags.name);
  v1::TenantAmounts& quota = *patch.mutable_quota();
  const auto rounded = [](double amount) { return static_cast<uint64_t>(std::llround(amount)); };
  if (std::isnan(flags.vcpu + flags.memory_gib + flags.gpus)) {
    return absl::InvalidArgumentError("a limit must be a number, got nan");
  }
  if (flags.has("--vms")) quota.set_vms(flags.vms);
  if (flags.has("--vcpu")) quota.set_vcpu_milli(rounded(flags.vcpu * 1000));
  if (flags.has("--memory-gib")) quota.set_memory_mib(rounded(flags.memory_gib * 1024));
  if (flags.has("--disk-gib")) quota.set_disk_gib(flags.disk_gib);
  if (flags.has("--gpus")) quota.set_gpu_milli(rounded(flags.gpus * 1000));
  Repeated<v1::NamedAmount> others;
  const absl::Status valid = AddAmounts(flags.resources, &others);
  if (!valid.ok()) return OfFlag("--resource", valid);
  for (const v1::NamedAmount& other : others)
    (*quota.mutable_others())[other.name()] = other.amount();
  return patch;
}

absl::Status SetTenant(const QuotaFlags& flags, const CommandContext& context) {
  absl::StatusOr<v1::PatchTenantRequest> patch = MakePatch(flags);
  if (!patch.ok()) return patch.status();
  v1::TenantAmounts& removed = *patch->mutable_remove_quota();
  if (flags.is_on("--remove-vms")) removed.set_vms(0);
  if (flags.is_on("--remove-vcpu")) removed.set_vcpu_milli(0);
  if (flags.is_on("--remove-memory-gib")) removed.set_memory_mib(0);
  if (flags.is_on("--remove-disk-gib")) removed.set_disk_gib(0);
  if (flags.is_on("--remove-gpus")) removed.set_gpu_milli(0);
  for (const std::string& name : flags.remove_resources) (*removed.mutable_others())[name] = 0;
  const bool has_quota = patch->quota().ByteSizeLong() + removed.ByteSizeLong() > 0;
  ExtraWrites writes(context);
  if (flags.limits.ByteSizeLong() > 0) {
    v1::SetTenantLimitsRequest request;
    *request.mutable_limits() = flags.limits;
    request.mutable_limits()->set_tenant(flags.name);
    writes.Add(NameFlags(flags.limits), request);
  }
  if (!has_quota && writes.empty()) return NothingToChangeError();
  if (flags.dry_run) {
    absl::Status checked = writes.Check();
    if (checked.ok() && context.precondition.version() != 0) {
      const auto found = FindTenant(context, flags.name);
      if (!found.ok()) return found.status();
      checked = CheckIfFlags(context.precondition, PreconditionOf(found->tenant()));
    }
    return checked.ok() ? PrintDryRun(context, "tenant set", {flags.name}) : checked;
  }
  // Only a patch can check the tenant's version, even if it changes nothing.
  const bool has_patch = has_quota || context.precondition.version() != 0;
  const ExtraWrites::Patch send = [&] { return context.Ask(*patch).status(); };
  return PrintUpdated(context, writes.SendAfter(has_patch ? send : nullptr),
                      (writes.empty() ? "quota of tenant " : "tenant ") + flags.name);
}

std::shared_ptr<QuotaFlags> AddLimitFlags(CLI::App& command) {
  auto flags = std::make_shared<QuotaFlags>();
  flags->command = &command;
  const CLI::Range range(0.0, kMaxLimit);
  AddName(command, flags->name);
  command.add_option("--vms", flags->vms, "Limit on the number of VMs");
  command.add_option("--vcpu", flags->vcpu, "Limit on total vCPUs")->check(range);
  TakeSizes(command.add_option("--memory-gib,--memory", flags->memory_gib,
                               "Limit on total memory, in GiB or with a unit, e.g. 512G or 2T"),
            {.unit_bytes = traces::kMib, .most_bytes = kMaxLimit * traces::kGib})
      ->check(range);
  TakeSizes(command.add_option("--disk-gib,--disk", flags->disk_gib,
                               "Limit on total disk, in GiB or with a unit, e.g. 10T"),
            {.unit_bytes = traces::kGib, .most_bytes = kMaxLimit * traces::kGib});
  command.add_option("--gpus", flags->gpus, "Limit on total GPUs")->check(range);
  AddList(command, "--resource", flags->resources,
          "Limit on an extended resource, NAME=AMOUNT, e.g. ports=100. Repeatable");
  return flags;
}

void AddSet(CLI::App& tenant, CommandContext& context) {
  CLI::App& set =
      *tenant.add_subcommand("set", "Change the named limits of a tenant and keep the rest");
  const auto flags = AddLimitFlags(set);
  set.add_option_function<int32_t>(
      "--max-priority", [flags](int32_t value) { flags->limits.set_max_priority(value); },
      "Highest priority that the tenant's VMs may request");
  set.add_option_function<uint32_t>(
      "--max-pending", [flags](uint32_t value) { flags->limits.set_max_pending(value); },
      "Maximum number of the tenant's VMs in the pending queue");
  set.add_flag("--remove-vms")->description("Remove the limit on the number of VMs");
  set.add_flag("--remove-vcpu")->description("Remove the limit on vCPUs");
  set.add_flag("--remove-memory-gib")->description("Remove the limit on memory");
  set.add_flag("--remove-disk-gib")->description("Remove the limit on disk");
  set.add_flag("--remove-gpus")->description("Remove the limit on GPUs");
  AddKeyList(set, "--remove-resource", flags->remove_resources,
             "Remove the limit on the extended resource with this name");
  AddVersionFlag(set, context);
  set.add_flag("--dry-run", flags->dry_run, "Check the flags without changing anything");
  set.footer(
      "Existing VMs are not affected. VMs created without a tenant belong to the tenant "
      "\"default\". A tenant's version does not cover --max-priority and --max-pending.\n\n"
      "Example:\n  blixardctl tenant set blue --gpus 4 --remove-vms --max-priority 100");
  RunStep(set, flags, context, SetTenant);
}

}  // namespace

void AddTenantCommand(CLI::App& app, CommandContext& context) {
  CLI::App& tenant = *app.add_subcommand("tenant", "Manage tenant quotas and show usage");
  tenant.require_subcommand(1);
  tenant.footer(
      "Examples:\n"
      "  blixardctl tenant set blue --vms 100 --vcpu 400\n"
      "  blixardctl tenant list\n\n"
      "Exit codes: 0 success; 1 rejected; 2 usage error; 3 cluster unavailable.");
  AddSet(tenant, context);
  AddTenantGet(tenant, context);
  AddTenantList(tenant, context);
}

}  // namespace blixard::rpc
