// Huawei's topology data set: how many VMs of a sequence find a place on what was free of 1,710
// hosts with two NUMA nodes, when every rule is held.
#include <benchmark/benchmark.h>
#include <glog/logging.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "bench/quality/huawei_trace.h"
#include "bench/rows.h"
#include "scheduler/core/scheduler.h"

namespace blixard::bench {
namespace {

using scheduler::NodeSpec;
using scheduler::PlaceRequest;

size_t CountPlaced(const std::vector<NodeSpec>& hosts, const std::vector<PlaceRequest>& vms,
                   const std::string& policy) {
  scheduler::Scheduler scheduler;
  for (const NodeSpec& host : hosts) CHECK(scheduler.AddNode(host).ok()) << host.name;
  size_t placed = 0;
  for (PlaceRequest vm : vms) {
    vm.vm.policy = policy;
    for (const std::string& group : vm.groups) {
      (void)scheduler.DefineGroup(group, {HuaweiRule(group)});  // known from the second member on
    }
    placed += scheduler.Place(vm).ok() ? 1 : 0;
  }
  return placed;
}

void BM_Huawei(benchmark::State& state, const std::string& sequence, const std::string& policy) {
  const std::vector<NodeSpec> hosts = ReadHuaweiHosts();
  const std::vector<PlaceRequest> vms = ReadHuaweiRequests(sequence);
  size_t placed = 0;
  for (auto _ : state) placed = CountPlaced(hosts, vms, policy);
  state.counters["placed"] = static_cast<double>(placed);
}
// Above 4,096 nodes the search changes. Each copy of the hosts has its own racks, and each request
// is repeated with a group for each copy, so copies that were kept apart would refuse no more.
void BM_HuaweiCopies(benchmark::State& state, const std::string& sequence) {
  const auto copies = static_cast<size_t>(state.range(0));
  const std::vector<NodeSpec> originals = ReadHuaweiHosts();
  std::vector<NodeSpec> hosts;
  for (size_t copy = 0; copy < copies; ++copy) {
    for (NodeSpec host : originals) {
      absl::StrAppend(&host.name, ".", copy);
      absl::StrAppend(&std::ranges::find(host.labels, "rack", &scheduler::Label::key)->value, ".",
                      copy);
      hosts.push_back(std::move(host));
    }
  }
  std::vector<PlaceRequest> vms;
  for (const PlaceRequest& original : ReadHuaweiRequests(sequence)) {
    for (size_t copy = 0; copy < copies; ++copy) {
      for (std::string& group : vms.emplace_back(original).groups)
        absl::StrAppend(&group, ".", copy);
    }
  }
  size_t refused = 0;
  while (state.KeepRunning()) refused = vms.size() - CountPlaced(hosts, vms, "");
  state.counters["refused"] = static_cast<double>(refused) / static_cast<double>(copies);
}

#define HUAWEI(sequence)                                                           \
  BENCHMARK_CAPTURE(BM_Huawei, sequence, #sequence, "")->Iterations(1);            \
  BENCHMARK_CAPTURE(BM_HuaweiCopies, sequence, #sequence)->Arg(12)->Iterations(1); \
  BENCHMARK_CAPTURE(BM_Huawei, sequence##_best_fit, #sequence, "least_available")->Iterations(1)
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
          .peers = {{.name = "best fit",
                     .benchmark = absl::StrCat("BM_Huawei/", sequence, "_best_fit/iterations:1")}}};
}

Row CopiesRow(const std::string& sequence) {
  return {.subject = absl::StrCat("refusals per copy, 12 copies of Huawei ", sequence),
          .benchmark = absl::StrCat("BM_HuaweiCopies/", sequence, "/12/iterations:1"),
          .counter = "refused",
          .unit = "",
          .reach = 15};
}

const bool rows = Promise({HuaweiRow("C1"), HuaweiRow("C2"), HuaweiRow("C4"), CopiesRow("C1"),
                           CopiesRow("C2"), CopiesRow("C4")});

}  // namespace
}  // namespace blixard::bench
