#include "tests/scheduler/random_cluster.h"

#include <glog/logging.h>

#include <array>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler_access.h"
#include "scheduler/model/policies.h"

namespace blixard::scheduler {
namespace {

constexpr size_t kGroups = 18;  // every kind, topology and strictness
constexpr size_t kPools = 7;    // the first five are default storage pools

}  // namespace

void RandomCluster::Populate(Scheduler& scheduler, size_t nodes) {
  for (size_t i = 0; i < nodes; ++i) CHECK(scheduler.AddNode(Node()).ok());
  for (size_t i = 0; i < kGroups; ++i) {
    const GroupRule rule = {.kind = static_cast<GroupRuleKind>(1 + i % 3),
                            .key = std::array{"", "zone", "rack"}[i / 3 % 3],
                            .max_skew = 1 + Below(2),
                            .required = i < kGroups / 2};
    CHECK(scheduler.DefineGroup(absl::StrCat("g", i), {rule}).ok());
  }
  for (size_t i = 0; has_pools_ && i < kPools; ++i) SetPool(scheduler, i);
  for (size_t row = 0; has_pools_ && row < nodes; ++row)
    LedgerOf(scheduler).SetCpuFeatures(Fleet::IdOfRow(row), CpuFeatures());
  TenantQuota quota;
  quota.amounts.vms = 20;
  CHECK(scheduler.SetQuota("t0", quota).ok());
}

void RandomCluster::SetPool(Scheduler& scheduler, size_t number) {
  PoolSpec pool = {.name = absl::StrCat("p", number),
                   .overcommit = 500 * (1 + Below(3)),
                   .is_default_storage = number < 5};
  pool.selector = {pool.is_default_storage
                       ? LabelExpression{.key = "rack", .values = {absl::StrCat(Below(14)), "13"}}
                       : Expression()};
  if (!OneIn(4)) pool.capacity = Below(pool.is_default_storage ? 200 : 20);
  CHECK_EQ(scheduler.SetPool(pool), absl::OkStatus());
}

absl::string_view RandomCluster::CpuFeatures() {
  return std::array{
      "", "", "aes", "aes,avx", "aes,avx,avx2", "avx2,mpx"}[has_pools_ ? Below(6) : 0];
}

void RandomCluster::AddCellParts(NodeSpec& node) {
  if (node.cells.empty()) {
    if (OneIn(6)) node.others.push_back({"sriov", 1 + Below(40)});
    return;
  }
  if (!OneIn(4)) node.cell_resources.push_back({"sriov", {1 + Below(40), 1 + Below(40)}});
  if (!OneIn(4)) node.cell_resources.push_back({"hugepages-1Gi", {1 + Below(8), 1 + Below(8)}});
  if (node.devices.empty() && !OneIn(4)) node.devices = {{"T4", 4}};
  if (OneIn(5)) return;
  for (const DeviceSpec& gpus : node.devices) {
    for (uint32_t i = 0; i < gpus.count; ++i) node.device_cells.push_back(Below(2));
  }
}

void RandomCluster::AddPoolsAndLocality(VmSpec& vm) {
  if (OneIn(4)) vm.pools = {{absl::StrCat("p", 4 + Below(kPools - 4)), Below(4)}};
  if (OneIn(6)) vm.storage_pool = absl::StrCat("p", Below(kPools));
  vm.local_disks = vm.storage_pool.empty() && OneIn(8);
  if (OneIn(4)) vm.others.push_back({"sriov", 1 + Below(40)});
  if (OneIn(8)) vm.huge_page_mib = 1024;
  if (OneIn(5)) vm.devices = {.count = 1 + Below(3)};
  if (vm.devices.count == 0 || OneIn(3)) return;
  vm.cells = 1 + Below(2);
  vm.device_locality = OneIn(3) ? DeviceLocality::kPreferred : DeviceLocality::kRequired;
}

NodeSpec RandomCluster::Node() {
  const uint32_t size = is_uniform_ ? 4 : 2 + Below(6);
  const CellSpec half = {size * 1000, size * 4096 - (is_uniform_ ? 0 : Below(16))};
  NodeSpec node = {.name = absl::StrCat("n", nodes_++),
                   .capacity = {2 * half.vcpu_milli, 2 * half.memory_mib, OneIn(3) ? 0U : 100U}};
  node.labels = {{"host", node.name}, {"cost", absl::StrCat(Below(4))}};
  if (!OneIn(10)) node.labels.push_back({"zone", absl::StrCat(Below(3))});
  if (!OneIn(10)) node.labels.push_back({"rack", absl::StrCat(Below(14))});
  if (OneIn(8)) node.taints.push_back({.key = "owner", .value = absl::StrCat(Below(2))});
  for (const char* key : {"old", "slow"}) {
    if (OneIn(4)) node.taints.push_back({.key = key, .effect = TaintEffect::kPreferNoSchedule});
  }
  if (OneIn(3)) node.cells = {half, half};
  for (const char* model : {"T4", "A100"}) {
    if (OneIn(6)) node.devices.push_back({.model = model, .count = 1 + Below(2)});
  }
  for (const char* name : {"port", "licence"}) {
    if (OneIn(6)) node.others.push_back({.name = name, .amount = 1 + Below(3)});
  }
  if (OneIn(6)) node.overcommit = {.vcpu = 4000, .memory = 1500};
  if (OneIn(8)) node.reserved = {1000, 2048};
  if (OneIn(8)) node.tenants = {absl::StrCat("t", Below(3))};
  node.failed_devices = !node.devices.empty() && OneIn(4);
  node.disk_unknown = node.capacity.disk_gib == 0 && OneIn(4);
  if (has_pools_) AddCellParts(node);
  return node;
}

LabelExpression RandomCluster::Expression() {
  if (OneIn(8)) return {.key = "host", .values = {absl::StrCat("n", Below(nodes_)), "none"}};
  LabelExpression expression = {.key = std::array{"zone", "rack", "cost", "absent"}[Below(4)],
                                .op = static_cast<LabelOperator>(1 + Below(6))};
  if (expression.op != LabelOperator::kExists && expression.op != LabelOperator::kDoesNotExist) {
    expression.values = {absl::StrCat(Below(3))};
  }
  return expression;
}

PlaceRequest RandomCluster::Request() {
  VmSpec vm = {.resources = {500U << Below(5), 1024U << Below(6), Below(3) * 20},
               .policy = std::string(kPolicies[Below(kPolicies.size())].name)};
  if (vm.policy == kManualPolicy) vm.policy.clear();
  if (OneIn(5)) vm.cells = 1 + Below(3);
  if (OneIn(5)) {
    vm.devices = OneIn(4) ? DeviceWish{.count = 2} : DeviceWish{1, 250 * (1 + Below(4))};
    if (OneIn(2)) vm.devices.models = {std::array{"T4", "A100", "H100"}[Below(3)]};
  }
  if (OneIn(8)) vm.others = {{std::array{"port", "licence", "absent"}[Below(3)], 1 + Below(2)}};
  while (OneIn(4)) vm.required.push_back(Expression());
  if (OneIn(8)) vm.alternatives = {{Expression()}, {Expression(), Expression()}};
  if (OneIn(8)) {
    vm.tolerations.push_back({.any_value = true, .effect = static_cast<TaintEffect>(1 + Below(2))});
  }
  while (OneIn(3)) vm.preferred.push_back({Expression(), 1 + Below(100)});
  if (OneIn(3)) vm.tolerations.push_back({.key = "owner", .value = "1"});
  if (OneIn(3)) vm.tolerations.push_back({.key = "old", .any_value = true});
  if (has_pools_) AddPoolsAndLocality(vm);
  PlaceRequest request = {.vm = vm, .tenant = absl::StrCat("t", Below(OneIn(10) ? 1000 : 3))};
  const size_t group = Below(kGroups);
  if (OneIn(2)) request.groups.push_back(absl::StrCat("g", group));
  if (OneIn(4)) request.groups.push_back(absl::StrCat("g", (group + 7) % kGroups));
  if (OneIn(2)) request.until = 1U << Below(32);
  return request;
}

absl::StatusOr<PlacedVm> RandomCluster::Place(Scheduler& scheduler, const PlaceRequest& request) {
  absl::StatusOr<PlacedVm> vm = scheduler.Place(request);
  if (vm.ok()) vms_.push_back(*vm);
  return vm;
}

void RandomCluster::Change(Scheduler& scheduler) {
  const NodeId node = Fleet::IdOfRow(Below(scheduler.fleet().rows()));
  const uint32_t kind = Below(24);
  if (kind == 0 || !scheduler.fleet().Contains(node)) {
    CHECK(scheduler.AddNode(Node()).ok());
  } else if (kind == 1) {
    scheduler.RemoveNode(node).IgnoreError();  // fails if it has VMs
  } else if (kind == 2) {
    scheduler.SetCordoned(node, OneIn(2));
    LedgerOf(scheduler).SetUnavailable(node, OneIn(4));
    if (has_pools_) LedgerOf(scheduler).SetCpuFeatures(node, CpuFeatures());
    if (has_pools_ && OneIn(4)) SetPool(scheduler, Below(kPools));
  } else if (kind == 3) {
    NodeSpec spec = scheduler.fleet().spec(node);
    const NodeSpec other = Node();
    spec.labels = other.labels;
    spec.taints = other.taints;
    spec.tenants = other.tenants;
    spec.overcommit = other.overcommit;
    spec.reserved = other.reserved;
    CHECK(scheduler.UpdateNode(spec).ok());
  } else if (kind == 4) {
    PlaceRequest request = Request();
    request.node = std::string(scheduler.fleet().name(node));
    if (const auto vm = scheduler.Adopt(request); vm.ok()) vms_.push_back(*vm);
  } else if (kind == 23 && !vms_.empty()) {
    const PlaceRequest to = Request();
    scheduler.Update(vms_[Below(vms_.size())], to.vm, to.groups).IgnoreError();
  } else if (kind < 14 && !vms_.empty()) {
    std::swap(vms_[Below(vms_.size())], vms_.back());
    scheduler.Remove(vms_.back());
    vms_.pop_back();
  } else {
    Place(scheduler, Request()).IgnoreError();
  }
}

}  // namespace blixard::scheduler
