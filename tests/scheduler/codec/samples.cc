#include "tests/scheduler/codec/samples.h"

#include <glog/logging.h>

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/save_stream.h"
#include "scheduler/core/scheduler_access.h"

namespace blixard::scheduler {

NodeSpec SampleNode() {
  return {.name = "source-with-a-long-name",
          .capacity = {32'000, 65'536, 0},
          .overcommit = {4000, 1500, 1100},
          .others = {{"example.com/licence", 5}},
          .cells = {{12'000, 16'384}, {20'000, 49'152}},
          .devices = {{"T4", 1}, {"A100", 2}},
          .labels = {{"rack", "r7"}, {"zone", "north"}},
          .taints = {{"owner", "db", TaintEffect::kPreferNoSchedule}},
          .cordoned = true,
          .reserved = {1000, 2048, 0},
          .failed_devices = 0b001,
          .disk_unknown = true,
          .tenants = {"acme", "zeta"},
          .cell_resources = {{"hugepages-2Mi", {4096, 8192}}},
          .device_cells = {0, 1, 1}};
}

PoolSpec SamplePool() {
  return {.name = "ceph",
          .selector = {{"zone", LabelOperator::kNotIn, {"south", "west"}}},
          .capacity = uint64_t{1} << 40,
          .overcommit = 1200,
          .is_default_storage = true};
}

GroupSpec SampleGroup() {
  return {.name = "acme:db",
          .rules = {{GroupRuleKind::kSpread, "rack", 2, false}, {.kind = GroupRuleKind::kApart}}};
}

QuotaSpec SampleQuota() {
  return {.tenant = "acme",
          .quota = {.amounts = {10, 20'000, 30'000, kNoLimit, 4000},
                    .others = {{"example.com/licence", 3}}}};
}

Scheduler::VmRecord SampleRecord() {
  const LabelExpression north = {.key = "zone", .values = {"north"}};
  const VmSpec vm = {
      .resources = {2000, 4096, 50},
      .others = {{"example.com/licence", 1}},
      .cells = 1,
      .devices = {.count = 1, .share = 500, .models = {"A100"}},
      .required = {north},
      .preferred = {{{"cost", LabelOperator::kLess, {"5"}}, 30}},
      .tolerations = {{"owner", false, "db", TaintEffect::kPreferNoSchedule}, {.any_value = true}},
      .policy = "balanced",
      .alternatives = {{north}, {{"rack", LabelOperator::kExists}}},
      .pools = {{"ceph", 7}},
      .storage_pool = "ceph",
      .device_locality = DeviceLocality::kPreferred,
      .huge_page_mib = 2};
  return {.request = {.vm = vm,
                      .tenant = "acme",
                      .groups = {"acme:db"},
                      .node = SampleNode().name,
                      .until = 86'400,
                      .devices = 0b010,
                      .cells = 0b10,
                      .id = uint64_t{1} << 60,
                      .name = "database-with-a-long-name",
                      .labels = {{"app", "a-value-of-over-15-bytes"}}},
          .target_node = "target",
          .target_devices = 0b100,
          .target_cells = 0b01,
          .options = {.priority = -5,
                      .is_preemptible = true,
                      .is_pinned = true,
                      .eviction = EvictionStrategy::kRestart,
                      .is_stopped = true,
                      .can_migrate_live = false,
                      .cpu_features = {"aes", "avx2"},
                      .disks_moved = true}};
}

Scheduler SampleScheduler() {
  Scheduler scheduler;
  NodeSpec target = SampleNode();
  target.name = SampleRecord().target_node;
  const NodeId node = scheduler.AddNode(target).value();
  LedgerOf(scheduler).SetUnavailable(scheduler.AddNode(SampleNode()).value(), true);
  absl::Status status = scheduler.SetCpuFeatures(node, {"sse4", "aes", "avx2"});
  status.Update(scheduler.SetFailoverReserve(25));
  status.Update(scheduler.SetPool(SamplePool()));
  status.Update(scheduler.DefineGroup(SampleGroup().name, SampleGroup().rules));
  status.Update(scheduler.SetQuota(SampleQuota().tenant, SampleQuota().quota));
  status.Update(scheduler.Restore(SampleRecord()).status());
  const VmSpec plain = {.resources = {1000, 1024, 10}, .local_disks = true};
  status.Update(scheduler.Restore({.request = {.vm = plain, .node = target.name}}).status());
  CHECK_EQ(status, absl::OkStatus());
  return scheduler;
}

std::string SaveOfValues(absl::string_view values) {
  std::string save;
  const auto append = [&](absl::string_view bytes) {
    save.append(bytes.data(), bytes.size());
    return absl::OkStatus();
  };
  internal::SaveWriter writer(append);
  writer.Add(values);
  CHECK_EQ(writer.Finish(), absl::OkStatus());
  return save;
}

}  // namespace blixard::scheduler
