// CSV and JSON inventories, from the reader to the plan. The first byte selects the preset.
#include <glog/logging.h>

#include <cstdint>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/string_view.h"
#include "rpc/inventory/plan/node_plan.h"
#include "rpc/inventory/plan/vm_plan.h"
#include "rpc/inventory/sources/inventory.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/service/specs.h"
#include "scheduler/core/names.h"
#include "scheduler/model/labels.h"
#include "scheduler/replicated/format/spec_codec.h"
#include "tests/fuzz/fuzz_target.h"

namespace blixard::fuzz {
namespace {

namespace inventory = rpc::inventory;

// Importing the file again must change nothing.
void CheckNodes(const inventory::Inventory& items) {
  inventory::ClusterView cluster;
  for (const inventory::Change& change : PlanNodes(items, cluster, {}).changes) {
    const auto& request = std::get<v1::RegisterNodeRequest>(change.requests.at(0));
    v1::Node& node = cluster.nodes.emplace_back();
    node.set_name(request.name());
    *node.mutable_capacity() = request.capacity();
    CHECK(node.mutable_traits()->ParseFromString(request.traits().SerializeAsString()))
        << "not UTF-8";
  }
  const inventory::Plan again = PlanNodes(items, cluster, {});
  CHECK(again.changes.empty()) << again.changes[0].text;
}

// Every item is accounted for, and the server would accept every request.
void CheckVms(const inventory::Inventory& items) {
  inventory::ClusterView cluster;
  cluster.nodes.emplace_back().set_name("n");
  cluster.nodes[0].mutable_traits()->add_gpus()->set_count(2);
  const inventory::Plan plan = PlanVms(items, cluster, {}).value();
  std::set<std::string> names;
  for (const inventory::Change& change : plan.changes) {
    const auto* const vm = std::get_if<v1::CreateVmRequest>(&change.requests.at(0));
    if (vm == nullptr) continue;
    CHECK(scheduler::IsValidName(vm->name()) && names.insert(vm->name()).second) << vm->name();
    CHECK(scheduler::ValidateLabels("labels", rpc::ToLabels(vm->labels())).ok());
    CHECK(scheduler::ValidateNeeds(rpc::ToNeeds(vm->resources(), vm->needs())).ok());
    CHECK(v1::CreateVmRequest().ParseFromString(vm->SerializeAsString())) << "not UTF-8";
  }
  CHECK_EQ(names.size() + plan.skipped + plan.failures.size(), items.items.size());
}

}  // namespace

void FuzzOne(absl::string_view bytes) {
  if (bytes.empty()) return;
  const std::vector<std::string> formats = inventory::FormatNames();
  const std::string& format = formats[static_cast<uint8_t>(bytes[0] - '0') % formats.size()];
  for (const auto kind : {inventory::ItemKind::kNode, inventory::ItemKind::kVm}) {
    const auto items = inventory::ReadInventory({.bytes = std::string(bytes.substr(1))},
                                                {.kind = kind, .format = format});
    if (!items.ok()) {
      CHECK(absl::IsInvalidArgument(items.status())) << items.status();
    } else if (kind == inventory::ItemKind::kNode) {
      CheckNodes(*items);
    } else {
      CheckVms(*items);
    }
  }
}

std::vector<std::string> Seeds() {
  return {
      "0name;node;vcpu;memory MB;disk;gpus;state;labels\nä b;n;0,5;1.024;1T;2;up;\"a=1,b "
      "c=2\"\na-b;N;8;4G;;;off;\n",
      "1VM,Host,Powerstate,CPUs,Memory,# Cores,# Memory,Cluster rule(s),Cluster rule "
      "name(s)\nv,n,poweredOn,2,\"4,096\",8,8192,Anti Affinity,r\n",
      R"(2{"items":[{"metadata":{"name":"n","labels":{"topology.kubernetes.io/zone":"z"}},
"spec":{"unschedulable":true,"taints":[{"key":"k","value":"v","effect":"NoExecute"}]},
"status":{"allocatable":{"cpu":"3500m","memory":"4Gi","nvidia.com/gpu":"2","a/b":"1k"}}}]})",
      R"(3{"metadata":{"name":"v","namespace":"s"},"status":{"phase":"Running","nodeName":"n"},
"spec":{"nodeSelector":{"a":"b"},"tolerations":[{"key":"k","operator":"Exists"}],
"domain":{"cpu":{"sockets":2,"cores":2},"memory":{"guest":"1G"},
"devices":{"gpus":[{"deviceName":"nvidia.com/T4"}]}}}})",
      R"(4{"servers":[{"name":"v","Host":"n","vcpus":2,"memory_mb":512,"status":"ACTIVE",
"flavor":{"vcpus":1,"ram":512,"disk":1,"extra_specs":{"resources:VGPU":"1"}}}]})",
      R"(5[{"type":"node","node":"n","maxcpu":8,"maxmem":8589934592},
{"type":"qemu","vmid":100,"node":"n","maxcpu":1,"maxmem":1.5e9,"tags":"a;b"}])",
  };
}

}  // namespace blixard::fuzz
