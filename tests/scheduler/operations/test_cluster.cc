#include "tests/scheduler/operations/test_cluster.h"

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "glog/logging.h"
#include "scheduler/core/scheduler_access.h"

namespace blixard::scheduler {

TestCluster::TestCluster(const Scheduler& scheduler, absl::Span<const PlacedVm> placed)
    : ledger(LedgerOf(scheduler)) {
  for (const PlacedVm& vm : placed) {
    const VmSpec& spec = specs.emplace_back(scheduler.spec(vm));
    const Claim claim = {.vm = &spec,
                         .demand = ledger.fleet().Count(spec),
                         .tenant = vm.tenant,
                         .until = vm.until,
                         .group_count = vm.group_count,
                         .groups = vm.groups};
    vms.push_back({.id = vms.size(), .claim = claim, .holding = vm.holding});
  }
}

NodeId TestCluster::AddNode(uint32_t vcpus, const std::string& rack) {
  const NodeSpec node = {.name = absl::StrCat("n", ledger.fleet().size() + 1),
                         .capacity = Vcpus(vcpus),
                         .labels = {{"rack", rack}}};
  return ledger.AddNode(node).value();
}

void TestCluster::DefineGroup(const std::string& name, const GroupRule& rule) {
  CHECK(ledger.DefineGroup(name, {rule}).ok());
}

Claim TestCluster::Resolve(const PlaceRequest& request) {
  const VmSpec& spec = specs.emplace_back(request.vm);
  return ledger.Resolve({.vm = spec, .tenant = request.tenant, .groups = request.groups}).value();
}

Claim TestCluster::Resolve(uint32_t vcpus, const std::vector<std::string>& groups) {
  return Resolve({.vm = {.resources = Vcpus(vcpus)}, .groups = groups});
}

ResidentVm& TestCluster::AddVm(const Claim& claim, const Holding& holding) {
  ledger.Restore(claim, holding);
  vms.push_back({.id = vms.size(), .claim = claim, .holding = holding});
  return vms.back();
}

ResidentVm& TestCluster::AddVm(NodeId node, uint32_t vcpus,
                               const std::vector<std::string>& groups) {
  return AddVm(Resolve(vcpus, groups), {.node = node});
}

void TestCluster::Apply(absl::Span<const Move> moves) {
  for (const Move& move : moves) {
    ResidentVm& vm = vms[move.vm];
    ledger.Restore(vm.claim, move.to);
    ledger.Leave(vm.claim, move.from);
    vm.holding = move.to;
  }
}

}  // namespace blixard::scheduler
