#include "bench/scheduler/timed_fleet.h"

#include <glog/logging.h>

#include <array>
#include <optional>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"

namespace blixard::bench {
namespace {

constexpr uint32_t kVmsPerTimedNode = 30;

}  // namespace

TimedFleet::TimedFleet(uint32_t nodes) : nodes(nodes) {
  AddPlugins();
  for (uint32_t i = 0; i < nodes; ++i) CHECK(scheduler.AddNode(Host(i)).ok());
  while (last_id_ < uint64_t{nodes} * kVmsPerTimedNode) PlaceApp();
  for (uint64_t id = 1; id <= last_id_; ++id) {
    if (const auto vm = scheduler.FindById(id); vm && Below(10) == 0) scheduler.Remove(*vm);
  }
}

void TimedFleet::AddPlugins() {
  const scheduler::Plugin gpu_hosts = {
      .name = "gpu-hosts",
      .filter = [](auto& vm,
                   auto& node) { return vm.spec.devices.count > 0 || !node.FindLabel("gpu"); },
      .cache_key = [](auto& vm) { return vm.spec.devices.count > 0 ? "gpu" : ""; }};
  const scheduler::Plugin old_cpu = {
      .name = "old-cpu",
      .score = [](auto&, auto& node) { return node.FindLabel("cpu") == "rome" ? 0.1F : 0.F; },
      .cache_key = [](auto&) { return ""; }};
  CHECK_EQ(scheduler.AddPlugin(gpu_hosts), absl::OkStatus());
  CHECK_EQ(scheduler.AddPlugin(old_cpu), absl::OkStatus());
}

// Places one VM, or a group of three while the table of groups has room.
void TimedFleet::PlaceApp() {
  constexpr size_t kMaxApps = 65'000;
  scheduler::PlaceRequest request = {
      .vm = AnySize(), .tenant = absl::StrCat("t", Below(nodes * kVmsPerTimedNode / 20))};
  if (Below(200) == 0) request.vm.devices.count = 1;
  if (Below(4) == 0 && groups_.size() < kMaxApps) {
    request.groups = {groups_.emplace_back(absl::StrCat(request.tenant, ":a", last_id_))};
    CHECK_EQ(scheduler.DefineGroup(groups_.back(), GroupRules()), absl::OkStatus());
  }
  for (int i = request.groups.empty() ? 1 : 3; i > 0; --i) {
    request.id = ++last_id_;
    request.name = absl::StrCat("vm", request.id);
    const auto vm = scheduler.Place(request);
    if (vm.ok() && request.id % 5 == 0)
      CHECK(scheduler.SetOptions(*vm, {.priority = -1, .is_preemptible = true}).ok());
  }
}

scheduler::NodeSpec TimedFleet::Host(uint32_t number) {
  scheduler::NodeSpec node = {.name = absl::StrCat("h", number),
                              .capacity = {64'000, 262'144, 4000},
                              .labels = {{"zone", absl::StrCat("z", number % 3)},
                                         {"rack", absl::StrCat("r", number / 60, "-", number % 3)},
                                         {"cpu", number % 7 == 0 ? "rome" : "genoa"}}};
  if (number % 20 == 0) {
    node.devices = {{"L40S", 8}};
    node.labels.push_back({"gpu", ""});
  }
  return node;
}

std::vector<scheduler::GroupRule> TimedFleet::GroupRules() {
  return {{.kind = scheduler::GroupRuleKind::kSpread, .key = "zone"},
          {.kind = scheduler::GroupRuleKind::kApart}};
}

scheduler::VmSpec TimedFleet::AnySize() {
  constexpr std::array<uint32_t, 10> kVcpus = {1, 1, 1, 1, 1, 1, 2, 2, 2, 4};
  const uint32_t vcpus = kVcpus[Below(kVcpus.size())];
  return {.resources = {vcpus * 1000, vcpus * (512U << Below(5)), 10}};
}

scheduler::PlacedVm TimedFleet::AnyVm() {
  for (;;) {
    if (const auto vm = scheduler.FindById(1 + Below(last_id_))) return *vm;
  }
}

void TimedFleet::RecordLoads() {
  for (uint64_t id = 1; id <= last_id_; ++id) {
    const std::optional<scheduler::PlacedVm> vm = scheduler.FindById(id);
    if (!vm) continue;
    const bool is_busy = static_cast<uint32_t>(vm->node()) % 50 == 2;
    const uint32_t cpu_milli = scheduler.spec(*vm).resources.vcpu_milli / (is_busy ? 1 : 3);
    for (uint32_t interval = 1; interval <= kNow; ++interval)
      CHECK(scheduler.RecordLoad(*vm, interval, {.cpu_milli = cpu_milli}).ok());
  }
}

void TimedFleet::Fill() {
  for (uint32_t i = 0; i < nodes; ++i) {
    const scheduler::PlaceRequest request = {.vm = {.resources = {8000, 8192}},
                                             .node = Host(i).name};
    while (scheduler.Place(request).ok()) continue;
  }
}

}  // namespace blixard::bench
