#include "rpc/inventory/plan/usage.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "scheduler/model/resources.h"

namespace blixard::rpc::inventory {
namespace {

constexpr int64_t kUnlimited = INT64_MAX;
constexpr size_t kDisk = 2;
constexpr size_t kGpus = 3;

struct Dimension {
  const char* name;
  double scale;
};
constexpr std::array<Dimension, 4> kDimensions = {
    {{"vCPU", 1000}, {"GiB memory", 1024}, {"GiB disk", 1}, {"GPUs", 1000}}};

Amounts AmountsOf(const v1::Resources& size) {
  return {size.vcpu_milli(), size.memory_mib(), size.disk_gib(), 0};
}

Amounts AmountsOf(const v1::Vm& vm) {
  Amounts amounts = AmountsOf(vm.resources());
  const v1::GpuWish& gpus = vm.needs().gpus();
  amounts[kGpus] = int64_t{gpus.count()} * RatioOrDefault(gpus.share_milli());
  return amounts;
}

bool HasDiskOnNode(const v1::Vm& vm) {
  return vm.needs().storage_pool().empty() || vm.status().disks().local();
}

Amounts AmountsOf(const v1::TenantAmounts& amounts, int64_t unset) {
  const auto get = [unset](bool is_set, uint64_t value) {
    return is_set ? static_cast<int64_t>(std::min<uint64_t>(value, kUnlimited)) : unset;
  };
  return {get(amounts.has_vcpu_milli(), amounts.vcpu_milli()),
          get(amounts.has_memory_mib(), amounts.memory_mib()),
          get(amounts.has_disk_gib(), amounts.disk_gib()),
          get(amounts.has_gpu_milli(), amounts.gpu_milli())};
}

// Computed here because a planned node has no report yet.
Amounts Allocatable(const v1::Node& node, const v1::Overcommit& overcommit) {
  Amounts amounts = AmountsOf(node.capacity());
  const Amounts reserved = AmountsOf(node.traits().reserved());
  const std::array ratios = {overcommit.vcpu(), overcommit.memory(), overcommit.disk()};
  for (size_t i = 0; i < ratios.size(); ++i)
    amounts[i] = (amounts[i] - reserved[i]) * RatioOrDefault(ratios[i]) / 1000;
  if (node.traits().disk_unknown()) amounts[kDisk] = scheduler::kMaxAmount;
  amounts[kGpus] = (int64_t{CountGpus(node, "")} - node.traits().failed_gpus_size()) * 1000;
  return amounts;
}

// E.g. "20 of 8 vCPU". Empty if everything is within its limit.
std::string DescribeExcess(const Amounts& used, const Amounts& limit) {
  std::vector<std::string> parts;
  for (size_t i = 0; i < used.size(); ++i) {
    const auto& [name, scale] = kDimensions[i];
    if (used[i] > limit[i])
      parts.push_back(
          fmt::format("{:.10g} of {:.10g} {}", used[i] / scale, limit[i] / scale, name));
  }
  return absl::StrJoin(parts, ", ");
}

}  // namespace

uint32_t CountGpus(const v1::Node& node, absl::string_view model) {
  uint32_t count = 0;
  for (const v1::Gpus& gpus : node.traits().gpus()) {
    if (model.empty() || gpus.model() == model) count += gpus.count();
  }
  return count;
}

Amounts UsageOf(const v1::Node& node) {
  Amounts used = AmountsOf(node.used());
  for (const v1::GpuUsage& gpu : node.gpus()) used[kGpus] += gpu.failed() ? 0 : gpu.used_milli();
  return used;
}

void WarnIfOverfull(const v1::Node& node, const Amounts& used, Warnings& warnings) {
  const std::string excess = DescribeExcess(used, Allocatable(node, node.traits().overcommit()));
  if (excess.empty()) return;
  warnings.Add(
      "overfull; to make room, repeat node import with --overcommit-vcpu, -memory or -disk",
      absl::StrCat(node.name(), " (", excess, ")"));
}

Usage::Usage(const ClusterView& cluster) : cluster_(cluster) {
  for (const v1::Node& node : cluster.nodes) nodes_[node.name()].used = UsageOf(node);
  for (const v1::Tenant& tenant : cluster.tenants) {
    tenants_[TenantOrDefault(tenant.name())] = {.used = AmountsOf(tenant.used(), 0),
                                                .quota = AmountsOf(tenant.quota(), kUnlimited)};
  }
}

void Usage::Book(const v1::Vm& vm, int sign) {
  const Amounts amounts = AmountsOf(vm);
  const Account unlimited = {.quota = {kUnlimited, kUnlimited, kUnlimited, kUnlimited}};
  Account& tenant = tenants_.try_emplace(TenantOrDefault(vm.tenant()), unlimited).first->second;
  for (Account* const account : {&nodes_[vm.node_name()], &tenant}) {
    account->is_affected = true;
    for (size_t i = 0; i < amounts.size(); ++i) account->used[i] += sign * amounts[i];
  }
  if (!HasDiskOnNode(vm)) nodes_[vm.node_name()].used[kDisk] -= sign * amounts[kDisk];
}

absl::Status Usage::CheckResize(const v1::Vm& from, const v1::Vm& to, const v1::Node& node) const {
  const Amounts before = AmountsOf(from);
  Amounts after = AmountsOf(to);
  // The cluster checks only what grows.
  const auto excess = [&](Amounts used, const Amounts& limit) {
    for (size_t i = 0; i < used.size(); ++i)
      used[i] = after[i] > before[i] ? used[i] + after[i] - before[i] : 0;
    return DescribeExcess(used, limit);
  };
  const Account& tenant = tenants_.at(TenantOrDefault(to.tenant()));
  if (const std::string over = excess(tenant.used, tenant.quota); !over.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the new size exceeds the tenant's quota (", over, ")"));
  }
  if (!HasDiskOnNode(to)) after[kDisk] = before[kDisk];
  std::string over =
      excess(nodes_.at(node.name()).used, Allocatable(node, node.traits().overcommit()));
  if (over.empty()) over = excess(before, Allocatable(node, {}));  // the physical size
  if (over.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the new size does not fit on ", node.name(), " (", over,
                   "); check the node's size and overcommit ratios"));
}

absl::Status Usage::CheckAdoption(const v1::Vm& vm, const v1::Node& node) const {
  const Amounts amounts = AmountsOf(vm);
  const Amounts& used = nodes_.at(node.name()).used;
  for (size_t i = 0; i < amounts.size(); ++i) {
    if (used[i] + amounts[i] <= scheduler::kMaxAmount) continue;
    return absl::FailedPreconditionError(absl::StrCat("the total ", kDimensions[i].name, " on ",
                                                      node.name(),
                                                      " is out of range; check the unit"));
  }
  return absl::OkStatus();
}

void Usage::Report(Warnings& warnings) const {
  for (const v1::Node& node : cluster_.nodes) {
    const Account& account = nodes_.at(node.name());
    if (account.is_affected) WarnIfOverfull(node, account.used, warnings);
  }
  for (const auto& [name, account] : tenants_) {
    const std::string excess = DescribeExcess(account.used, account.quota);
    if (account.is_affected && !excess.empty())
      warnings.Add("tenants over quota", absl::StrCat(name, " (", excess, ")"));
  }
}

}  // namespace blixard::rpc::inventory
