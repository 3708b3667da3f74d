// The fields of `vm get`.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/wording/label_words.h"
#include "rpc/wording/object_text.h"
#include "rpc/wording/operation_text.h"
#include "rpc/wording/placement_words.h"
#include "scheduler/model/policies.h"
#include "scheduler/state/tenants.h"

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

std::vector<std::string> DescribeDisks(const v1::Vm& vm) {
  const v1::DiskReport& reported = vm.status().disks();
  std::vector<std::string> lines;
  if (vm.needs().local_disks() || reported.local()) {
    lines.emplace_back("local");
  } else if (vm.status().on_local_file_system()) {
    lines.emplace_back("on a local file system");
  } else if (!vm.needs().storage_pool().empty()) {
    lines.push_back("on pool " + vm.needs().storage_pool());
  }
  if (reported.has_size_gib()) {
    const bool grows = reported.size_gib() < vm.resources().disk_gib();
    lines.push_back(absl::StrCat(reported.size_gib(), " GiB reported",
                                 grows ? "; growth applies at the next start" : ""));
  }
  if (!reported.location().empty()) lines.push_back(reported.location());
  return lines;
}

std::string DescribePolicy(const v1::Vm& vm) {
  if (!vm.needs().policy().empty()) return vm.needs().policy();
  return vm.status().has_default_policy()
             ? vm.status().default_policy() + " (the cluster's default)"
             : std::string(scheduler::kDefaultPolicy);
}

void AddConstraintFields(const v1::Vm& vm, Fields& fields) {
  const v1::VmNeeds& needs = vm.needs();
  std::vector<std::string> pools;
  for (const v1::NamedAmount& pool : needs.pools())
    pools.push_back(pool.amount() == 0 ? pool.name()
                                       : absl::StrCat(pool.name(), "=", pool.amount()));
  fields.Add("pools", absl::StrJoin(pools, ", "));
  fields.Add("groups", absl::StrJoin(needs.groups(), ", "));
  std::vector<std::string> required;
  for (const auto& expression : needs.required()) required.push_back(Format(expression));
  if (!needs.alternatives().empty()) required.push_back(Format(needs.alternatives()));
  fields.Add("requires", required);
  std::vector<std::string> preferred;
  for (const v1::Preference& preference : needs.preferred()) {
    std::string& line = preferred.emplace_back(Format(preference.expression()));
    if (preference.weight() > 1) absl::StrAppend(&line, " (weight ", preference.weight(), ")");
  }
  fields.Add("prefers", preferred);
  std::vector<std::string> tolerated;
  for (const auto& toleration : needs.tolerations()) tolerated.push_back(Format(toleration));
  fields.Add("tolerates", tolerated);
  fields.Add("policy", DescribePolicy(vm));
  if (needs.lifetime_s() > 0) fields.Add("lifetime", absl::StrCat(needs.lifetime_s(), " s"));
}

}  // namespace

Fields FieldsOf(const v1::Vm& vm) {
  Fields fields;
  fields.Add("name", vm.name());
  fields.Add("tenant", vm.tenant().empty() ? std::string(scheduler::kDefaultTenant) : vm.tenant());
  if (vm.vm_id() != 0) fields.Add("id", absl::StrCat(vm.vm_id()));
  if (vm.version() != 0) fields.Add("version", absl::StrCat(vm.version()));
  fields.Add("node", DescribeLocation(vm));
  AddStatusFields(vm, fields);
  fields.Add("requests", DescribeRequests(vm));
  fields.Add("labels", FormatLabels(vm.labels()));
  fields.Add("disks", DescribeDisks(vm));
  AddConstraintFields(vm, fields);
  return fields;
}

}  // namespace blixard::rpc
