// Huawei's topology data set: how many VMs of a sequence find a place on what was free of 1,710
// hosts with two NUMA nodes, when every rule is held. The columns are read so:
//   numa          1: within one NUMA node; 2: evenly over both
//   affinity      all VMs of the group in one rack (they need more than a host has)
//   anti-affinity no two VMs of the group on one host
//   fault_domain  the VM in the fault domain of that number: racks are dealt out to three in turn
#include <benchmark/benchmark.h>
#include <glog/logging.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "bench/quality/traces.h"
#include "bench/rows.h"
#include "rpc/replay/traces/csv_fields.h"
#include "rpc/replay/traces/csv_rows.h"
#include "scheduler/core/scheduler.h"

namespace blixard::bench {
namespace {

using rpc::traces::CsvRow;
using scheduler::GroupRule;
using scheduler::GroupRuleKind;
using scheduler::NodeSpec;
using scheduler::PlaceRequest;

uint32_t Number(const CsvRow& row, size_t column) {
  return rpc::traces::ReadAmount(row, column, {.least = 0}).value();
}

std::vector<uint32_t> ReadRacks() {
  std::vector<uint32_t> racks;
  const absl::Status read = rpc::traces::ForEachCsvRow(
      TracePath("huawei-topology/host_rack.csv"), {{"rack_id"}}, [&](const CsvRow& row) {
        double rack = 0;
        CHECK(absl::SimpleAtod(row.Text(0), &rack));
        racks.push_back(static_cast<uint32_t>(rack));
        return absl::OkStatus();
      });
  CHECK(read.ok()) << read;
  return racks;
}

std::vector<NodeSpec> ReadHosts() {
  const std::vector<uint32_t> racks = ReadRacks();
  std::vector<NodeSpec> hosts;
  const absl::Status read = rpc::traces::ForEachCsvRow(
      TracePath("huawei-topology/PM_res.csv"), {{"CPU1"}, {"RAM1"}, {"CPU2"}, {"RAM2"}},
      [&](const CsvRow& row) {
        const size_t number = hosts.size();
        NodeSpec host = {.name = absl::StrCat("host-", number)};
        for (const size_t first : {0, 2}) {
          host.cells.push_back({.vcpu_milli = Number(row, first) * 1000,
                                .memory_mib = Number(row, first + 1) * 1024});
          host.capacity.vcpu_milli += host.cells.back().vcpu_milli;
          host.capacity.memory_mib += host.cells.back().memory_mib;
        }
        const uint32_t rack = racks.at(number);
        host.labels = {{.key = "rack", .value = absl::StrCat(rack)},
                       {.key = "fault_domain", .value = absl::StrCat(rack % 3)},
                       {.key = "cost", .value = absl::StrCat(number)}};  // for first fit
        hosts.push_back(std::move(host));
        return absl::OkStatus();
      });
  CHECK(read.ok()) << read;
  std::erase_if(hosts, [](const NodeSpec& host) {
    return host.capacity.vcpu_milli == 0 || host.capacity.memory_mib == 0;
  });
  return hosts;
}

// `row` has the group in column 4 and the fault domain in column 5.
void AddRule(const CsvRow& row, PlaceRequest& request) {
  const absl::string_view strategy = row.Text(3);
  if (strategy == "fault_domain") {
    request.vm.required.push_back({.key = "fault_domain", .values = {std::string(row.Text(5))}});
  } else if (!strategy.empty()) {
    request.groups.push_back(absl::StrCat(strategy, ".", row.Text(4)));
  }
}

std::vector<PlaceRequest> ReadVms(const std::string& sequence) {
  std::vector<PlaceRequest> vms;
  const absl::Status read = rpc::traces::ForEachCsvRow(
      TracePath("huawei-topology/VM_data_" + sequence + ".csv"),
      {{"flavor_vcpus"},
       {"flavor_ram"},
       {"numa"},
       {.name = "strategy", .is_text = true},
       {.name = "group", .is_text = true},
       {.name = "domain", .is_text = true}},
      [&](const CsvRow& row) {
        PlaceRequest vm = {.vm = {.resources = {.vcpu_milli = Number(row, 0) * 1000,
                                                .memory_mib = Number(row, 1) * 1024},
                                  .cells = Number(row, 2)}};
        AddRule(row, vm);
        vms.push_back(std::move(vm));
        return absl::OkStatus();
      });
  CHECK(read.ok()) << read;
  return vms;
}

size_t CountPlaced(const std::vector<NodeSpec>& hosts, const std::vector<PlaceRequest>& vms,
                   const std::string& policy) {
  scheduler::Scheduler scheduler;
  for (const NodeSpec& host : hosts) CHECK(scheduler.AddNode(host).ok()) << host.name;
  size_t placed = 0;
  for (PlaceRequest vm : vms) {
    vm.vm.policy = policy;
    for (const std::string& group : vm.groups) {
      const GroupRule rule = group.starts_with("anti")
                                 ? GroupRule{.kind = GroupRuleKind::kApart}
                                 : GroupRule{.kind = GroupRuleKind::kTogether, .key = "rack"};
      (void)scheduler.DefineGroup(group, {rule});  // known from the second member on
    }
    placed += scheduler.Place(vm).ok() ? 1 : 0;
  }
  return placed;
}

// A host's cost is its number, so that the cheapest is the first that fits.
void BM_Huawei(benchmark::State& state, const std::string& sequence, const std::string& policy) {
  const std::vector<NodeSpec> hosts = ReadHosts();
  const std::vector<PlaceRequest> vms = ReadVms(sequence);
  size_t placed = 0;
  for (auto _ : state) placed = CountPlaced(hosts, vms, policy);
  state.counters["placed"] = static_cast<double>(placed);
}
#define HUAWEI(sequence)                                                \
  BENCHMARK_CAPTURE(BM_Huawei, sequence, #sequence, "")->Iterations(1); \
  BENCHMARK_CAPTURE(BM_Huawei, sequence##_first_fit, #sequence, "cost_optimized")->Iterations(1)
HUAWEI(C1);
HUAWEI(C2);
HUAWEI(C4);

Row HuaweiRow(const std::string& sequence) {
  return {.subject = absl::StrCat("VMs placed, Huawei ", sequence),
          .benchmark = absl::StrCat("BM_Huawei/", sequence, "/iterations:1"),
          .counter = "placed",
          .unit = "",
          .reach = 4998 - 30,
          .higher_is_better = true,
          .peers = {{.name = "first fit",
                     .benchmark = absl::StrCat("BM_Huawei/", sequence, "_first_fit/iterations:1"),
                     .ratio = 1}}};
}

const bool rows = Promise({HuaweiRow("C1"), HuaweiRow("C2"), HuaweiRow("C4")});

}  // namespace
}  // namespace blixard::bench
