#include "tests/scheduler/changes/random_arguments.h"

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/model/policies.h"

namespace blixard::scheduler {

std::string RandomArguments::NodeName() { return absl::StrCat("n", Below(kNodes)); }

std::string RandomArguments::TenantName() {
  if (OneIn(2)) return absl::StrCat("t", Below(3));
  return OneIn(2) ? "" : "default";
}

std::string RandomArguments::GroupName() {
  if (OneIn(40)) return "t0/locality_aware";  // an implicit group
  return OneIn(8) ? "t0:own" : absl::StrCat("g", Below(6));
}

std::string RandomArguments::PoolName() { return absl::StrCat("p", Below(3)); }

NodeSpec RandomArguments::NewNode() {
  const uint32_t vcpus = 16 << Below(2);
  NodeSpec node = {.name = NodeName(), .capacity = {vcpus * 1000, vcpus * 2048, 500}};
  node.labels = {{"zone", absl::StrCat("z", Below(4))}, {"rack", absl::StrCat("r", Below(6))}};
  if (OneIn(4)) node.overcommit.vcpu = 1500;
  if (OneIn(2)) node.cells.assign(2, {vcpus * 500, vcpus * 1024});
  if (OneIn(2)) {
    node.devices = {{OneIn(2) ? "A" : "B", 1 + Below(3)}};
    node.failed_devices = OneIn(5) ? 1 : 0;
  }
  if (!node.cells.empty() && !node.devices.empty() && OneIn(2)) {
    for (uint32_t i = 0; i < node.devices[0].count; ++i) node.device_cells.push_back(Below(2));
  }
  if (OneIn(2)) node.others = {{"port", 4 + Below(4)}};
  if (!node.cells.empty() && OneIn(2))
    node.cell_resources = {{"hugepages-2Mi", {4096, OneIn(3) ? 0U : 4096U}}};
  if (OneIn(10)) node.taints = {{"t"}};
  if (OneIn(15)) node.tenants = {"t1", "t0"};
  if (OneIn(8)) node.reserved = {1000, 1024};
  if (OneIn(2)) node.cordoned = OneIn(6);
  return node;
}

NodeSpec RandomArguments::SpecOfNode(const Scheduler& scheduler) {
  NodeSpec other = NewNode();
  const NodeId node = Node();
  if (!scheduler.fleet().Contains(node) || OneIn(2)) return other;
  NodeSpec spec = scheduler.fleet().spec(node);
  if (OneIn(3)) {
    spec.others = other.others;
  } else if (OneIn(2)) {
    spec.labels = other.labels;
  } else {
    spec.capacity = other.capacity;
  }
  return spec;
}

std::vector<std::string> RandomArguments::CpuFeatures() {
  const std::vector<std::vector<std::string>> sets = {{}, {}, {"avx2"}, {"avx2", "aes"}};
  return OneIn(30) ? std::vector<std::string>{"a,b"} : sets[Below(sets.size())];
}

PoolSpec RandomArguments::Pool() {
  PoolSpec pool = {.name = PoolName(), .is_default_storage = OneIn(3)};
  if (OneIn(2)) pool.capacity = 200 + Below(500);
  if (OneIn(2))
    pool.selector = {{.key = "zone", .values = {"z0", absl::StrCat("z", 1 + Below(3))}}};
  return pool;
}

std::vector<GroupRule> RandomArguments::Rules() {
  const std::vector<std::string> keys = {"", "rack", "zone", "zone"};
  std::vector<GroupRule> rules(OneIn(3) ? 2 : 1);
  for (GroupRule& rule : rules) {
    rule = {.kind = static_cast<GroupRuleKind>(1 + Below(3)),
            .key = keys[Below(keys.size())],
            .max_skew = 1 + Below(2),
            .required = !OneIn(4)};
  }
  return rules;
}

TenantQuota RandomArguments::Quota() {
  TenantQuota quota;
  if (OneIn(2)) quota.amounts.vms = 10 + Below(60);
  if (OneIn(4)) quota.others = {{"port", 5}};
  return quota;
}

VmSpec RandomArguments::SpecOfVm() {
  VmSpec vm = {.resources = {1000U << Below(3), 1024U << Below(3), OneIn(3) ? 20U : 0U}};
  if (OneIn(2)) return vm;
  if (OneIn(4)) vm.cells = OneIn(3) ? 2 : 1;
  if (OneIn(5)) {
    vm.devices = {.count = 1, .share = OneIn(2) ? 1000U : 250U};
    if (OneIn(2)) vm.devices.models = {OneIn(2) ? "A" : "B"};
    if (vm.cells > 0) vm.device_locality = static_cast<DeviceLocality>(Below(3));
  }
  if (OneIn(6)) vm.others = {{"port", 1}};
  if (OneIn(8)) vm.huge_page_mib = 2;
  if (OneIn(8)) vm.required = {{.key = "zone", .values = {"z0", "z1", "z2"}}};
  if (OneIn(6)) vm.tolerations = {{.key = "t", .any_value = true}};
  if (OneIn(8)) vm.pools = {{PoolName(), Below(3)}};
  if (OneIn(10)) vm.storage_pool = PoolName();
  vm.local_disks = vm.storage_pool.empty() && OneIn(30);
  if (OneIn(2)) vm.policy = std::string(kPolicies[Below(kPolicies.size())].name);
  return vm;
}

std::vector<std::string> RandomArguments::Groups() {
  std::vector<std::string> groups;
  if (OneIn(2)) groups.push_back(GroupName());
  if (OneIn(8)) groups.push_back(GroupName());
  return groups;
}

PlaceRequest RandomArguments::Request() {
  if (OneIn(8)) return {.vm = {.resources = {1000, 1024}}};  // equal VMs without an ID
  PlaceRequest request = {.vm = SpecOfVm(), .tenant = TenantName(), .groups = Groups()};
  if (OneIn(8)) request.node = NodeName();
  if (OneIn(5)) request.until = 1 + Below(1000);
  if (!OneIn(5)) request.id = OneIn(10) ? Below(last_id_ + 1) : NewId();
  if (OneIn(2)) {
    request.name = absl::StrCat("vm", Below(1000));
    request.labels = {{"b", "1"}, {"a", absl::StrCat(Below(3))}};
  }
  return request;
}

std::vector<PlaceRequest> RandomArguments::Requests() {
  std::vector<PlaceRequest> requests(1 + Below(4));
  for (PlaceRequest& request : requests) request = Request();
  return requests;
}

std::vector<PlaceRequest> RandomArguments::Gang() {
  std::vector<PlaceRequest> gang = {Request()};
  gang[0].vm.resources.vcpu_milli = 8000 << Below(2);
  if (OneIn(4)) gang.push_back(Request());
  return gang;
}

Scheduler::VmOptions RandomArguments::Options() {
  return {.priority = static_cast<int32_t>(Below(3)) - 1,
          .is_preemptible = !OneIn(3),
          .is_pinned = OneIn(9),
          .eviction = static_cast<EvictionStrategy>(Below(3)),
          .is_stopped = OneIn(6),
          .can_migrate_live = !OneIn(6),
          .cpu_features = CpuFeatures(),
          .disks_moved = OneIn(4)};
}

PlacedVm RandomArguments::Vm(const Scheduler& scheduler) {
  const std::vector<PlacedVm> vms = scheduler.ListVms();
  if (vms.empty() || OneIn(40)) return {.slot = Below(9), .generation = 1};
  return vms[Below(vms.size())];
}

}  // namespace blixard::scheduler
