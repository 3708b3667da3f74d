// How much of a GPU cluster can be handed out before nothing fits any more: the protocol of
// "Beware of Fragmentation" (Weng et al., USENIX ATC 2023) on its data. Random pods of the list are
// placed in random order until 130 % (or 100 %) of the GPUs were asked for; nothing leaves.
#include <benchmark/benchmark.h>
#include <glog/logging.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "bench/quality/traces.h"
#include "bench/rows.h"
#include "memory_optimization/split_mix.h"
#include "rpc/parsing/csv_fields.h"
#include "rpc/parsing/csv_rows.h"
#include "scheduler/core/scheduler.h"

namespace blixard::bench {
namespace {

using rpc::traces::CsvRow;
using scheduler::NodeSpec;
using scheduler::PlaceRequest;
using scheduler::VmSpec;

uint32_t Number(const CsvRow& row, size_t column) {
  return rpc::traces::ReadAmount(row, column, {.least = 0}).value();
}

std::vector<NodeSpec> ReadNodes() {
  std::vector<NodeSpec> nodes;
  const absl::Status read = rpc::traces::ForEachCsvRow(
      TracePath("alibaba-openb/openb_node_list_gpu_node.csv"),
      {{.name = "sn", .is_text = true},
       {"cpu_milli"},
       {"memory_mib"},
       {"gpu"},
       {.name = "model", .is_text = true}},
      [&](const CsvRow& row) {
        nodes.push_back({.name = std::string(row.Text(0)),
                         .capacity = {.vcpu_milli = Number(row, 1), .memory_mib = Number(row, 2)}});
        const uint32_t devices = Number(row, 3);
        if (devices > 0) {
          nodes.back().devices.push_back({.model = std::string(row.Text(4)), .count = devices});
        }
        return absl::OkStatus();
      });
  CHECK(read.ok()) << read;
  return nodes;
}

std::vector<VmSpec> ReadPods(const std::string& list) {
  std::vector<VmSpec> pods;
  const absl::Status read = rpc::traces::ForEachCsvRow(
      TracePath("alibaba-openb/openb_pod_list_" + list + ".csv"),
      {{"cpu_milli"},
       {"memory_mib"},
       {"num_gpu"},
       {"gpu_milli"},
       {.name = "gpu_spec", .optional = true, .is_text = true}},
      [&](const CsvRow& row) {
        VmSpec pod = {.resources = {.vcpu_milli = std::max(Number(row, 0), 1U),
                                    .memory_mib = std::max(Number(row, 1), 1U)}};
        pod.devices.count = Number(row, 2);
        if (pod.devices.count == 1) pod.devices.share = Number(row, 3);
        if (row.Has(4) && !row.Text(4).empty()) {
          for (const absl::string_view model : absl::StrSplit(row.Text(4), '|')) {
            pod.devices.models.emplace_back(model);
          }
        }
        pods.push_back(std::move(pod));
        return absl::OkStatus();
      });
  CHECK(read.ok()) << read;
  return pods;
}

uint64_t DevicesOf(const VmSpec& vm) { return uint64_t{vm.devices.count} * vm.devices.share; }

// The list in random order, then random pods of it until `load` percent of the devices are wanted.
std::vector<VmSpec> DrawPods(std::vector<VmSpec> pods, uint64_t devices, int64_t load,
                             uint64_t seed) {
  memory::SplitMix random(seed);
  for (size_t i = pods.size(); i > 1; --i) std::swap(pods[i - 1], pods[random.Below(i)]);
  uint64_t wanted = 0;
  for (const VmSpec& pod : pods) wanted += DevicesOf(pod);
  const uint64_t enough = devices * static_cast<uint64_t>(load) / 100;
  const size_t listed = pods.size();
  while (wanted < enough) {
    pods.push_back(pods[random.Below(listed)]);
    wanted += DevicesOf(pods.back());
  }
  size_t kept = pods.size();
  while (wanted > enough && kept > 0) wanted -= DevicesOf(pods[--kept]);
  pods.resize(kept);
  return pods;
}

// Percent of the devices that are handed out in the end.
double PlaceAll(const std::vector<NodeSpec>& nodes, const std::vector<VmSpec>& pods,
                const std::string& policy, uint64_t devices) {
  scheduler::Scheduler scheduler;
  for (const NodeSpec& node : nodes) CHECK(scheduler.AddNode(node).ok()) << node.name;
  uint64_t placed = 0;
  for (const VmSpec& pod : pods) {
    PlaceRequest request = {.vm = pod};
    request.vm.policy = policy;
    if (scheduler.Place(request).ok()) placed += DevicesOf(pod);
  }
  return 100.0 * static_cast<double>(placed) / static_cast<double>(devices);
}

void BM_Openb(benchmark::State& state, const std::string& list, int64_t load,
              const std::string& policy) {
  const std::vector<NodeSpec> nodes = ReadNodes();
  const std::vector<VmSpec> pods = ReadPods(list);
  uint64_t devices = 0;
  for (const NodeSpec& node : nodes) {
    for (const scheduler::DeviceSpec& device : node.devices) {
      devices += uint64_t{device.count} * scheduler::kWholeDevice;
    }
  }
  double sum = 0;
  uint64_t seed = 0;
  for (auto _ : state) {
    ++seed;
    sum += PlaceAll(nodes, DrawPods(pods, devices, load, seed), policy, devices);
  }
  state.counters["allocated"] = sum / static_cast<double>(seed);
}
#define OPENB(name, list, load, policy)                 \
  BENCHMARK_CAPTURE(BM_Openb, name, list, load, policy) \
      ->Iterations(10)                                  \
      ->Unit(benchmark::kMillisecond)
OPENB(default, "default", 130, "");
OPENB(cpu250, "cpu250", 130, "");
OPENB(gpuspec33, "gpuspec33", 130, "");
OPENB(multigpu20, "multigpu20", 130, "");
OPENB(gpushare40, "gpushare40", 130, "");
OPENB(gpuspec33_full, "gpuspec33", 100, "");

Row OpenbRow(const std::string& subject, const std::string& name, double reach) {
  return {.subject = "GPUs allocated, openb " + subject,
          .benchmark = "BM_Openb/" + name + "/iterations:10",
          .counter = "allocated",
          .unit = "%",
          .reach = reach,
          .higher_is_better = true};
}

const bool rows = Promise({OpenbRow("default at 130 %", "default", 95.4),
                           OpenbRow("cpu250 at 130 %", "cpu250", 94.5),
                           OpenbRow("gpuspec33 at 130 %", "gpuspec33", 94.9),
                           OpenbRow("multigpu20 at 130 %", "multigpu20", 95.8),
                           OpenbRow("gpushare40 at 130 %", "gpushare40", 94.1),
                           OpenbRow("gpuspec33 at 100 %", "gpuspec33_full", 93.5)});

}  // namespace
}  // namespace blixard::bench
