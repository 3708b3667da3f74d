#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "rpc/cli/manifest/objects.h"
#include "rpc/inventory/readers/record.h"
#include "rpc/parsing/amount.h"
#include "rpc/status/valid_text.h"
#include "rpc/wording/label_words.h"
#include "scheduler/model/node_spec.h"
#include "scheduler/model/resources.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/state/tenants.h"

namespace blixard::rpc::manifest {
namespace {

// Keeps the first error of each key, so that a conversion needs no error handling.
class Converter {
 public:
  static constexpr double kMaxQuota = 1e15;

  void Require(bool holds, absl::string_view key, absl::string_view problem) {
    if (!holds) problems_.emplace(key, EscapeText(problem));
  }

  uint64_t Milli(absl::string_view key, double value, double max = scheduler::kMaxAmount) {
    const double milli = std::round(value * 1000);
    const bool is_valid =
        milli >= 0 && milli <= max && std::abs(milli - value * 1000) <= 1e-6 + milli * 1e-15;
    Require(is_valid, key,
            absl::StrCat("want 0 to ", static_cast<uint64_t>(max / 1000),
                         " in steps of 0.001, got ", value));
    return is_valid ? static_cast<uint64_t>(milli) : 0;
  }

  uint32_t Ratio(absl::string_view key, bool is_set, double value) {
    Require(!is_set || (value >= 0.001 && value <= 100), key,
            absl::StrCat("want a ratio of 0.001 to 100, got ", value));
    return is_set ? Milli(key, value) : 1000;
  }

  // A bare number is in GiB.
  uint64_t Units(absl::string_view key, const std::string& text, double unit,
                 double max = scheduler::kMaxAmount) {
    if (text.empty()) return 0;
    const double units =
        traces::ParseBytes(text, traces::kGib, traces::DecimalMark::kPoint).value_or(-1) / unit;
    const bool is_valid = units >= 0 && units <= max && units == std::floor(units) &&
                          text.find(',') == std::string::npos;
    Require(is_valid, key,
            absl::StrCat("want a size such as 4 or 4GiB, in whole ",
                         unit == traces::kGib ? "GiB" : "MiB", " and up to ",
                         static_cast<uint64_t>(max), " of them, got ", inventory::Quoted(text)));
    return is_valid ? static_cast<uint64_t>(units) : 0;
  }

  v1::Resources Resources(const auto& size, const std::string& prefix = "") {
    v1::Resources resources;
    resources.set_vcpu_milli(Milli(prefix + "vcpu", size.vcpu()));
    resources.set_memory_mib(Units(prefix + "memory", size.memory(), traces::kMib));
    resources.set_disk_gib(Units(prefix + "disk", size.disk(), traces::kGib));
    return resources;
  }

  void Words(absl::string_view key, const Repeated<std::string>& words, auto parse, auto* parsed) {
    const absl::Status valid = parse(std::vector<std::string>(words.begin(), words.end()), parsed);
    Require(valid.ok(), key, valid.message());
  }

  void Labels(const LabelMap& labels, LabelMap& copy) {
    Require(!labels.contains(kOwnerLabel), "labels", absl::StrCat(kOwnerLabel, " is set by apply"));
    copy = labels;
  }

  template <class Result>
  absl::StatusOr<Result> Finish(Result result) const {
    if (problems_.empty()) return result;
    return absl::InvalidArgumentError(absl::StrJoin(problems_, "\n", absl::PairFormatter(": ")));
  }

 private:
  std::map<std::string, std::string> problems_;
};

void AddCells(const Node& node, Converter& in, v1::Node& result) {
  in.Require(node.numa_cells() <= scheduler::kMaxCells, "numa_cells",
             absl::StrCat("want at most ", scheduler::kMaxCells));
  in.Require(!node.has_numa_cells() || node.cells().empty(), "cells", "conflicts with numa_cells");
  SplitIntoCells(result.capacity(), std::min<uint32_t>(node.numa_cells(), scheduler::kMaxCells),
                 result.mutable_traits());
  for (const Size& cell : node.cells()) {
    in.Require(!cell.has_disk(), "cells", "a cell has no disk");
    const v1::Resources size = in.Resources(cell, "cells.");
    v1::NumaCell& added = *result.mutable_traits()->add_cells();
    added.set_vcpu_milli(size.vcpu_milli());
    added.set_memory_mib(size.memory_mib());
  }
}

void AddGpuRequest(const Vm& vm, Converter& in, v1::VmNeeds& needs) {
  const uint64_t milli = in.Milli("gpus", vm.gpus(), 1000.0 * scheduler::kMaxDevices);
  in.Require(milli < 1000 || milli % 1000 == 0, "gpus",
             "want a whole number, or a fraction of one GPU");
  in.Require(milli > 0 || vm.gpu_models().empty(), "gpu_models", "needs gpus");
  needs.set_gpu_locality(static_cast<v1::GpuLocality>(vm.gpu_locality()));
  if (milli == 0) return;
  needs.mutable_gpus()->set_count((milli + 999) / 1000);
  needs.mutable_gpus()->set_share_milli(milli % 1000);
  *needs.mutable_gpus()->mutable_models() = vm.gpu_models();
}

void AddPreferences(const Vm& vm, Converter& in, v1::VmNeeds& needs) {
  for (const Vm::Preference& preference : vm.prefer()) {
    Repeated<std::string> words;
    words.Add(std::string(preference.selector()));
    Repeated<v1::LabelExpression> expressions;
    in.Words("prefer", words, AddExpressions, &expressions);
    for (const v1::LabelExpression& expression : expressions) {
      v1::Preference& added = *needs.add_preferred();
      *added.mutable_expression() = expression;
      added.set_weight(preference.weight());
    }
  }
}

// Sets only what differs from the default, so that a plain VM needs no operation.
void AddOptions(const Vm& vm, Converter& in, v1::VmStatus& status) {
  v1::VmOptions& options = *status.mutable_options();
  options.set_template_name(vm.template_());
  if (vm.priority() != 0) options.set_priority(vm.priority());
  if (vm.preemptible()) options.set_preemptible(true);
  if (vm.protected_()) options.set_protected_(true);
  if (vm.pinned()) options.set_pinned(true);
  if (vm.restart_without_fence()) options.set_restart_without_fence(true);
  if (vm.eviction() != Vm::MIGRATE)
    options.set_eviction(static_cast<v1::EvictionStrategy>(vm.eviction()));
  if (vm.restart_policy() != v1::GuestOptions::ALWAYS)
    status.mutable_guest_options()->set_restart_policy(vm.restart_policy());
  if (vm.keep_disks()) status.mutable_guest_options()->set_keep_disks(true);
  in.Require(!vm.template_().empty() || (!status.has_guest_options() && !vm.has_user_data()),
             "template", "restart_policy, keep_disks and user_data need one");
  in.Require(vm.user_data().size() <= scheduler::kMaxUserDataBytes, "user_data",
             "want at most 16 KiB");
}

}  // namespace

absl::StatusOr<v1::Node> ToApi(const Node& node) {
  Converter in;
  v1::Node result;
  result.set_name(node.name());
  v1::NodeTraits& traits = *result.mutable_traits();
  traits.set_disk_unknown(node.disk() == "unknown");
  Node size = node;
  if (traits.disk_unknown()) size.clear_disk();
  if (node.has_vcpu() || node.has_memory() || size.has_disk())
    *result.mutable_capacity() = in.Resources(size);
  if (node.has_reserved()) *traits.mutable_reserved() = in.Resources(node.reserved(), "reserved.");
  const Node::Ratios& ratios = node.overcommit();
  traits.mutable_overcommit()->set_vcpu(
      in.Ratio("overcommit.vcpu", ratios.has_vcpu(), ratios.vcpu()));
  traits.mutable_overcommit()->set_memory(
      in.Ratio("overcommit.memory", ratios.has_memory(), ratios.memory()));
  traits.mutable_overcommit()->set_disk(
      in.Ratio("overcommit.disk", ratios.has_disk(), ratios.disk()));
  in.Labels(node.labels(), *traits.mutable_labels());
  in.Words("taints", node.taints(), AddTaints, traits.mutable_taints());
  *traits.mutable_tenants() = node.reserved_for();
  AddCells(node, in, result);
  in.Words("gpus", node.gpus(), AddGpus, traits.mutable_gpus());
  *traits.mutable_gpu_cells() = node.gpu_cells();
  in.Words("resources", node.resources(), AddAmounts, traits.mutable_others());
  in.Words("cell_resources", node.cell_resources(), AddCellResources,
           traits.mutable_cell_resources());
  return in.Finish(std::move(result));
}

absl::StatusOr<v1::Pool> ToApi(const Pool& pool) {
  Converter in;
  v1::Pool result;
  result.set_name(pool.name());
  in.Words("nodes", pool.nodes(), AddExpressions, result.mutable_selector());
  if (pool.has_capacity()) result.set_capacity(pool.capacity());
  result.set_overcommit(in.Ratio("overcommit", pool.has_overcommit(), pool.overcommit()));
  result.set_default_storage(pool.default_storage());
  return in.Finish(std::move(result));
}

absl::StatusOr<v1::TenantAmounts> ToApi(const Tenant::Quota& quota) {
  constexpr double kMax = Converter::kMaxQuota;
  Converter in;
  v1::TenantAmounts result;
  if (quota.has_vms() && quota.vms() != scheduler::kNoLimit) result.set_vms(quota.vms());
  if (quota.has_vcpu()) result.set_vcpu_milli(in.Milli("quota.vcpu", quota.vcpu(), kMax));
  // As an unset template variable leaves it. Neither 0 nor unlimited is a safe guess.
  in.Require(!quota.has_memory() || !quota.memory().empty(), "quota.memory",
             "is empty; remove it, or write a size");
  in.Require(!quota.has_disk() || !quota.disk().empty(), "quota.disk",
             "is empty; remove it, or write a size");
  if (quota.has_memory())
    result.set_memory_mib(in.Units("quota.memory", quota.memory(), traces::kMib, kMax));
  if (quota.has_disk())
    result.set_disk_gib(in.Units("quota.disk", quota.disk(), traces::kGib, kMax));
  if (quota.has_gpus()) result.set_gpu_milli(in.Milli("quota.gpus", quota.gpus(), kMax));
  *result.mutable_others() = quota.resources();
  return in.Finish(std::move(result));
}

absl::StatusOr<v1::Group> ToApi(const Group& group) {
  Converter in;
  v1::Group result;
  result.set_name(group.name());
  result.set_tenant(group.tenant());
  in.Require(!group.rules().empty(), "rules", "a group needs at least one");
  for (const Group::Rule& rule : group.rules()) {
    const std::array kinds = {rule.has_together(), rule.has_apart(), rule.has_spread()};
    in.Require(std::ranges::count(kinds, true) == 1, "rules",
               "each needs exactly one of together, apart and spread");
    in.Require(!rule.has_max_skew() || (rule.has_spread() && rule.max_skew() > 0), "rules",
               "max_skew needs spread, and is at least 1");
    const std::string key = absl::StrCat(rule.together(), rule.apart(), rule.spread());
    v1::GroupRule& added = *result.add_rules();
    added.set_kind(rule.has_together() ? v1::GroupRule::TOGETHER
                   : rule.has_apart()  ? v1::GroupRule::APART
                                       : v1::GroupRule::SPREAD);
    added.set_key(key == "node" ? "" : key);
    added.set_max_skew(rule.max_skew());
    added.set_preferred(rule.preferred());
  }
  return in.Finish(std::move(result));
}

absl::StatusOr<v1::Vm> ToApi(const Vm& vm) {
  Converter in;
  v1::Vm result;
  result.set_name(vm.name());
  result.set_tenant(vm.tenant());
  *result.mutable_resources() = in.Resources(vm);
  in.Require(result.resources().vcpu_milli() > 0, "vcpu", "is required, and must be above 0");
  in.Require(result.resources().memory_mib() > 0, "memory", "is required, and must be above 0");
  in.Labels(vm.labels(), *result.mutable_labels());
  v1::VmNeeds& needs = *result.mutable_needs();
  in.Words("require", vm.require(), AddRequired, &needs);
  AddPreferences(vm, in, needs);
  in.Words("tolerate", vm.tolerate(), AddTolerations, needs.mutable_tolerations());
  std::set<absl::string_view> groups;
  for (const std::string& group : vm.groups()) {
    if (groups.insert(group).second) needs.add_groups(group);
  }
  in.Words("resources", vm.resources(), AddAmounts, needs.mutable_others());
  AddGpuRequest(vm, in, needs);
  needs.set_cells(vm.numa_cells());
  needs.set_huge_page_mib(in.Units("huge_pages", vm.huge_pages(), traces::kMib));
  needs.set_policy(vm.policy());
  needs.set_lifetime_s(vm.lifetime_s());
  in.Words("pools", vm.pools(), AddPools, needs.mutable_pools());
  needs.set_storage_pool(vm.storage_pool());
  needs.set_local_disks(vm.local_disks());
  AddOptions(vm, in, *result.mutable_status());
  return in.Finish(std::move(result));
}

}  // namespace blixard::rpc::manifest
