#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/manifest/objects.h"
#include "rpc/wording/label_words.h"

namespace blixard::rpc::manifest {
namespace {

double FromMilli(uint64_t milli) { return static_cast<double>(milli) / 1000; }
std::string FromGib(uint64_t gib) { return absl::StrCat(gib, "GiB"); }
std::string FromMib(uint64_t mib) {
  return mib % 1024 == 0 ? FromGib(mib / 1024) : absl::StrCat(mib, "MiB");
}
bool IsOvercommitted(uint32_t ratio) { return ratio != 0 && ratio != 1000; }

void SetSize(const auto& amounts, auto& size) {
  if (amounts.vcpu_milli() > 0) size.set_vcpu(FromMilli(amounts.vcpu_milli()));
  if (amounts.memory_mib() > 0) size.set_memory(FromMib(amounts.memory_mib()));
  if constexpr (requires { amounts.disk_gib(); }) {
    if (amounts.disk_gib() > 0) size.set_disk(FromGib(amounts.disk_gib()));
  }
}

std::string WordOf(const std::string& name) { return name; }
std::string WordOf(const v1::Taint& taint) { return Format(taint); }
std::string WordOf(const v1::Toleration& toleration) { return Format(toleration); }
std::string WordOf(const v1::LabelExpression& expression) { return Format(expression); }
std::string WordOf(const v1::NamedAmount& each) {
  return each.amount() == 0 ? each.name() : absl::StrCat(each.name(), "=", each.amount());
}
std::string WordOf(const v1::CellResource& each) {
  return absl::StrCat(each.name(), "=", absl::StrJoin(each.amounts(), ","));
}

void SetSorted(const auto& items, Repeated<std::string>* words) {
  for (const auto& item : items) words->Add(WordOf(item));
  std::sort(words->begin(), words->end());
  words->erase(std::unique(words->begin(), words->end()), words->end());
}

void SetLabels(const LabelMap& labels, LabelMap& copy) {
  copy = labels;
  copy.erase(kOwnerLabel);
}

void SetCells(const v1::Node& node, Node& result) {
  const auto& cells = node.traits().cells();
  v1::NodeTraits even;
  SplitIntoCells(node.capacity(), cells.size(), &even);
  const auto size_of = [](const v1::NumaCell& cell) {
    return std::pair(cell.vcpu_milli(), cell.memory_mib());
  };
  if (!cells.empty() && std::ranges::equal(cells, even.cells(), {}, size_of, size_of))
    return result.set_numa_cells(cells.size());
  for (const v1::NumaCell& cell : cells) SetSize(cell, *result.add_cells());
}

// The cluster stores single GPUs in order, and so reports each run of one model as one entry.
void SetGpus(const Repeated<v1::Gpus>& gpus, Node& result) {
  uint64_t count = 0;
  for (int i = 0; i < gpus.size(); ++i) {
    count += gpus[i].count();
    if (i + 1 == gpus.size() || gpus[i + 1].model() != gpus[i].model())
      result.add_gpus(absl::StrCat(gpus[i].model(), ":", std::exchange(count, 0)));
  }
}

void SetNeeds(const v1::VmNeeds& needs, Vm& result) {
  SetSorted(needs.required(), result.mutable_require());
  if (!needs.alternatives().empty()) result.add_require(Format(needs.alternatives()));
  std::vector<std::pair<std::string, uint32_t>> preferences;
  for (const v1::Preference& each : needs.preferred())
    preferences.emplace_back(Format(each.expression()), each.weight());
  std::ranges::sort(preferences);
  for (const auto& [selector, weight] : preferences) {
    Vm::Preference& added = *result.add_prefer();
    added.set_selector(selector);
    if (weight > 1) added.set_weight(weight);
  }
  SetSorted(needs.tolerations(), result.mutable_tolerate());
  SetSorted(needs.groups(), result.mutable_groups());
  SetSorted(needs.others(), result.mutable_resources());
  const v1::GpuWish& gpus = needs.gpus();
  if (gpus.count() > 0)
    result.set_gpus(gpus.share_milli() % 1000 > 0 ? FromMilli(gpus.share_milli()) : gpus.count());
  SetSorted(gpus.models(), result.mutable_gpu_models());
  if (needs.gpu_locality() != v1::GPU_LOCALITY_ANY)
    result.set_gpu_locality(static_cast<Vm::GpuLocality>(needs.gpu_locality()));
  if (needs.cells() > 0) result.set_numa_cells(needs.cells());
  if (needs.huge_page_mib() > 0) result.set_huge_pages(FromMib(needs.huge_page_mib()));
  if (!needs.policy().empty()) result.set_policy(needs.policy());
  SetSorted(needs.pools(), result.mutable_pools());
  if (!needs.storage_pool().empty()) result.set_storage_pool(needs.storage_pool());
  if (needs.local_disks()) result.set_local_disks(true);
}

void SetOptions(const v1::VmStatus& status, Vm& result) {
  const v1::VmOptions& options = status.options();
  if (!options.template_name().empty()) result.set_template_(options.template_name());
  if (options.priority() != 0) result.set_priority(options.priority());
  if (options.preemptible()) result.set_preemptible(true);
  if (options.protected_()) result.set_protected_(true);
  if (options.pinned()) result.set_pinned(true);
  if (options.restart_without_fence()) result.set_restart_without_fence(true);
  if (options.eviction() != v1::EVICTION_STRATEGY_MIGRATE)
    result.set_eviction(static_cast<Vm::Eviction>(options.eviction()));
  const v1::GuestOptions& guest = status.guest_options();
  if (guest.restart_policy() != v1::GuestOptions::ALWAYS)
    result.set_restart_policy(guest.restart_policy());
  if (guest.keep_disks()) result.set_keep_disks(true);
}

}  // namespace

Node FromApi(const v1::Node& node) {
  const v1::NodeTraits& traits = node.traits();
  Node result;
  result.set_name(node.name());
  SetSize(node.capacity(), result);
  if (traits.disk_unknown()) result.set_disk("unknown");
  if (traits.reserved().ByteSizeLong() > 0) SetSize(traits.reserved(), *result.mutable_reserved());
  const v1::Overcommit& ratios = traits.overcommit();
  if (IsOvercommitted(ratios.vcpu()))
    result.mutable_overcommit()->set_vcpu(FromMilli(ratios.vcpu()));
  if (IsOvercommitted(ratios.memory()))
    result.mutable_overcommit()->set_memory(FromMilli(ratios.memory()));
  if (IsOvercommitted(ratios.disk()))
    result.mutable_overcommit()->set_disk(FromMilli(ratios.disk()));
  SetLabels(traits.labels(), *result.mutable_labels());
  SetSorted(traits.taints(), result.mutable_taints());
  SetSorted(traits.tenants(), result.mutable_reserved_for());
  SetCells(node, result);
  SetGpus(traits.gpus(), result);
  *result.mutable_gpu_cells() = traits.gpu_cells();
  SetSorted(traits.others(), result.mutable_resources());
  SetSorted(traits.cell_resources(), result.mutable_cell_resources());
  return result;
}

Pool FromApi(const v1::Pool& pool) {
  Pool result;
  result.set_name(pool.name());
  SetSorted(pool.selector(), result.mutable_nodes());
  if (pool.has_capacity()) result.set_capacity(pool.capacity());
  if (IsOvercommitted(pool.overcommit())) result.set_overcommit(FromMilli(pool.overcommit()));
  if (pool.default_storage()) result.set_default_storage(true);
  return result;
}

Tenant::Quota FromApi(const v1::TenantAmounts& quota) {
  Tenant::Quota result;
  if (quota.has_vms()) result.set_vms(quota.vms());
  if (quota.has_vcpu_milli()) result.set_vcpu(FromMilli(quota.vcpu_milli()));
  if (quota.has_memory_mib()) result.set_memory(FromMib(quota.memory_mib()));
  if (quota.has_disk_gib()) result.set_disk(FromGib(quota.disk_gib()));
  if (quota.has_gpu_milli()) result.set_gpus(FromMilli(quota.gpu_milli()));
  *result.mutable_resources() = quota.others();
  return result;
}

Group FromApi(const v1::Group& group) {
  Group result;
  result.set_name(group.name());
  if (!group.tenant().empty()) result.set_tenant(group.tenant());
  for (const v1::GroupRule& rule : group.rules()) {
    Group::Rule& added = *result.add_rules();
    const std::string key = rule.key().empty() ? "node" : rule.key();
    if (rule.kind() == v1::GroupRule::TOGETHER) added.set_together(key);
    if (rule.kind() == v1::GroupRule::APART) added.set_apart(key);
    if (rule.kind() == v1::GroupRule::SPREAD) added.set_spread(key);
    if (added.has_spread() && rule.max_skew() > 1) added.set_max_skew(rule.max_skew());
    if (rule.preferred()) added.set_preferred(true);
  }
  return result;
}

Vm FromApi(const v1::Vm& vm) {
  Vm result;
  result.set_name(vm.name());
  if (!vm.tenant().empty() && vm.tenant() != "default") result.set_tenant(vm.tenant());
  SetSize(vm.resources(), result);
  SetLabels(vm.labels(), *result.mutable_labels());
  SetNeeds(vm.needs(), result);
  SetOptions(vm.status(), result);
  return result;
}

}  // namespace blixard::rpc::manifest
