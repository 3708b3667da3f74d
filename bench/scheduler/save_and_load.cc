// The CPU time of Scheduler::Save and Scheduler::Load, which should grow like the number of VMs.
#include <glog/logging.h>

#include <cstdint>
#include <cstdio>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "bench/cpu_time.h"
#include "scheduler/core/codec.h"

namespace blixard::bench {
namespace {

constexpr uint32_t kVmsPerNode = 20;

// A node's VMs are not neighbours in memory, and every tenth has no ID.
void Populate(scheduler::Scheduler& scheduler, uint32_t nodes) {
  for (uint32_t i = 0; i < nodes; ++i) {
    const scheduler::NodeSpec node = {.name = absl::StrCat("node-", i),
                                      .capacity = {256'000, 1 << 20},
                                      .labels = {{"rack", absl::StrCat(i / 40)}}};
    CHECK_EQ(scheduler.AddNode(node).status(), absl::OkStatus());
  }
  for (uint32_t i = 0; i / kVmsPerNode < nodes; ++i) {
    const scheduler::PlaceRequest request = {.vm = {.resources = {1000 * (1 + i % 7), 4096}},
                                             .tenant = absl::StrCat("tenant-", i % 101),
                                             .node = absl::StrCat("node-", i % nodes),
                                             .id = i % 10 == 0 ? 0 : i,
                                             .name = absl::StrCat("vm-", i),
                                             .labels = {{"app", absl::StrCat("app-", i % 1000)}}};
    CHECK_EQ(scheduler.Restore({.request = request}).status(), absl::OkStatus());
  }
}

void Measure(uint32_t vms) {
  scheduler::Scheduler source;
  Populate(source, vms / kVmsPerNode);
  const auto discard = [](absl::string_view /*bytes*/) { return absl::OkStatus(); };
  const double save_s = CpuSecondsOf([&] { CHECK_EQ(source.Save(discard), absl::OkStatus()); });
  std::string save;
  CHECK_EQ(Encode(source, save), absl::OkStatus());
  scheduler::Scheduler target;
  absl::string_view in = save;
  const double load_s = CpuSecondsOf([&] { CHECK_EQ(Decode(in, target), absl::OkStatus()); });
  std::printf("%7u VMs, %9zu bytes: save %.3f s, load %.3f s of CPU time\n", vms, save.size(),
              save_s, load_s);
}

}  // namespace
}  // namespace blixard::bench

int main() {
  for (const uint32_t vms : {100'000, 1'000'000}) blixard::bench::Measure(vms);
  return 0;
}
