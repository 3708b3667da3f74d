// Whatever a scheduler accepts, and whatever state it reaches, survives Save and Load.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "scheduler/core/codec.h"
#include "scheduler/core/scheduler_access.h"
#include "scheduler/model/cpu_features.h"
#include "tests/scheduler/codec/samples.h"
#include "tests/scheduler/random_cluster.h"
#include "tests/seed.h"

namespace blixard::scheduler {
namespace {

std::string DescribeUse(const Fleet& fleet, NodeId node) {
  const NodeUsage usage = fleet.ComputeUsage(node);
  const size_t row = Fleet::RowOf(node);
  std::string text = absl::StrCat(fleet.cpu_features(row), " ", fleet.is_unavailable(node), " ",
                                  fleet.expected_end(row), " ", fleet.room(row).vms);
  const auto add = [&](uint32_t amount) { absl::StrAppend(&text, " ", amount); };
  for (const Dimension& dimension : kDimensions) add(usage.used.*dimension.amount);
  for (const NodeUsage::Cell& cell : usage.cells) {
    add(cell.used.vcpu_milli);
    add(cell.used.memory_mib);
  }
  for (const NodeUsage::Device& device : usage.devices) add(device.used);
  for (const NodeUsage::Other& other : usage.others) {
    add(other.used);
    std::ranges::for_each(other.used_by_cell, add);
  }
  return text;
}

// What the scheduler shows of its state, including the sums that a save does not hold.
std::multiset<std::string> Observe(const Scheduler& scheduler) {
  const Fleet& fleet = scheduler.fleet();
  std::multiset<std::string> facts = {
      absl::StrCat(fleet.failover_reserve(0).reserved, " ", fleet.failover_reserve(0).free)};
  for (size_t row = 0; row < fleet.rows(); ++row) {
    const NodeId node = Fleet::IdOfRow(row);
    if (!fleet.Contains(node)) continue;
    facts.insert(Encoded(fleet.spec(node)) + DescribeUse(fleet, node));
    for (const PlacedVm& vm : scheduler.VmsOn(node)) {
      Scheduler::VmRecord record;
      EXPECT_EQ(scheduler.GetRecord(vm, record), absl::OkStatus());
      facts.insert(Encoded(record));
    }
  }
  for (const PoolId id : fleet.pools().List()) {
    const PoolTable::Pool& pool = fleet.pools().at(id);
    facts.insert(absl::StrCat(Encoded(pool.spec), pool.used, " ", pool.claims));
  }
  const GroupTable& groups = LedgerOf(scheduler).groups();
  for (const GroupSpec& group : scheduler.ListGroups()) {
    facts.insert(absl::StrCat(Encoded(group), groups.members(groups.Find(group.name).value())));
  }
  scheduler.tenants().ForEach([&](const TenantTable::Tenant& tenant) {
    facts.insert(Encoded(QuotaSpec{tenant.name, tenant.quota}) +
                 Encoded(QuotaSpec{.quota = {tenant.used, tenant.others_used}}));
  });
  return facts;
}

void ExpectRoundTrip(const Scheduler& scheduler, Scheduler& target) {
  const std::string save = Encoded(scheduler);
  ASSERT_EQ(DecodeAll(save, target), absl::OkStatus());
  EXPECT_TRUE(Observe(target) == Observe(scheduler));
  EXPECT_TRUE(Encoded(target) == save);
}

// `count` different names of `bytes` bytes, in ascending order.
std::vector<std::string> LongNames(size_t count, size_t bytes = kMaxNameBytes) {
  std::vector<std::string> names;
  names.reserve(count);
  for (size_t i = 0; i < count; ++i)
    names.push_back(absl::StrCat(std::string(bytes - 3, 'n'), 100 + i));
  return names;
}

// Each has one of those keys, and the given other fields.
template <class Item>
std::vector<Item> WithLongKeys(size_t count, const auto&... fields) {
  std::vector<Item> items;
  for (const std::string& key : LongNames(count, kMaxLabelKeyBytes))
    items.push_back({key, fields...});
  return items;
}

TEST(RoundTripTest, ValuesAtEveryLimit) {
  const std::string name = LongNames(1).front();
  const std::string value(kMaxLabelValueBytes, '\xff');
  const auto expressions = WithLongKeys<LabelExpression>(kMaxLabels, LabelOperator::kNotIn,
                                                         std::vector(kMaxLabels, value));
  const std::vector<std::string> features(kMaxCpuFeatureBytes / 2, "x");
  const NodeSpec node = {.name = name,
                         .capacity = {kMaxAmount, kMaxAmount, kMaxAmount},
                         .others = WithLongKeys<NamedAmount>(kMaxOthers, kMaxAmount),
                         .devices = std::vector<DeviceSpec>(kMaxDevices, {name}),
                         .labels = WithLongKeys<Label>(kMaxNodeLabels, value),
                         .taints = WithLongKeys<Taint>(kMaxLabels, value),
                         .tenants = LongNames(kMaxNodeTenants)};
  Scheduler::VmRecord record = {
      .request = {.vm = {.resources = node.capacity,
                         .others = node.others,
                         .devices = {.count = kMaxDevices, .models = LongNames(kMaxDevices)},
                         .required = expressions,
                         .preferred = std::vector<Preference>(kMaxLabels, {expressions[0], 100}),
                         .tolerations = WithLongKeys<Toleration>(kMaxLabels, false, value),
                         .alternatives = {expressions}},
                  .tenant = name,
                  .node = name,
                  .until = UINT32_MAX,
                  .devices = UINT16_MAX,
                  .id = UINT64_MAX,
                  .name = std::string(200'000, '\0'),  // names have no limit
                  .labels = WithLongKeys<Label>(kMaxLabels, value)},
      .options = {.priority = INT32_MIN, .cpu_features = features}};

  Scheduler scheduler;
  absl::Status status =
      scheduler.SetCpuFeatures(scheduler.AddNode(node).value(), LongNames(900, 8));
  status.Update(
      scheduler.SetQuota(name, {.others = WithLongKeys<NamedTotal>(kMaxQuotaOthers, kNoLimit)}));
  for (const std::string& pool : LongNames(kMaxPoolsOfAVm)) {
    status.Update(scheduler.SetPool({pool, expressions, kMaxPoolCapacity, kMaxOvercommit}));
    record.request.vm.pools.push_back({pool, kMaxAmount});
  }
  for (const std::string& group : LongNames(kMaxGroupsOfAVm)) {
    record.request.groups.push_back(absl::StrCat(name, ":", group));
    const GroupRule rule = {.key = expressions[0].key, .max_skew = UINT32_MAX};
    status.Update(
        scheduler.DefineGroup(record.request.groups.back(), std::vector(kMaxGroupRules, rule)));
  }
  ASSERT_EQ(status, absl::OkStatus());

  Scheduler::VmRecord decoded;
  ASSERT_EQ(DecodeAll(Encoded(record), decoded), absl::OkStatus());
  EXPECT_TRUE(decoded == record);
  decoded.options.cpu_features = LongNames(900, 8);
  ASSERT_EQ(scheduler.Restore(decoded).status(), absl::OkStatus());
  Scheduler target;
  ExpectRoundTrip(scheduler, target);
}

// No record could restore such a membership.
TEST(RoundTripTest, ARequestCannotJoinTheImplicitGroupOfAPolicy) {
  Scheduler scheduler;
  ASSERT_TRUE(scheduler.AddNode({.name = "a", .capacity = {64'000, 65'536}}).ok());
  const Policy& policy = *std::ranges::find(kPolicies, Policy::Tenant::kTogether, &Policy::tenant);
  const VmSpec vm = {.resources = {1000, 1024}, .policy = std::string(policy.name)};
  ASSERT_TRUE(scheduler.Place({.vm = vm}).ok());
  const std::string group = absl::StrCat("default/", policy.name);
  ASSERT_TRUE(LedgerOf(scheduler).groups().Find(group).ok());
  EXPECT_EQ(scheduler.Place({.vm = vm, .groups = {group}}).status().code(),
            absl::StatusCode::kNotFound);
  EXPECT_TRUE(scheduler.ListGroups().empty());
}

// A record names only the policy, so the VM must be in the implicit group of its current one.
TEST(RoundTripTest, AVmThatChangesItsPolicyChangesItsImplicitGroup) {
  const auto list_groups = [](const Scheduler& scheduler) {
    const PlacedVm vm = scheduler.FindById(1).value();
    std::vector<std::string> names;
    names.reserve(vm.group_count);
    for (size_t i = 0; i < vm.group_count; ++i)
      names.emplace_back(LedgerOf(scheduler).groups().name(vm.groups[i]));
    return names;
  };
  Scheduler scheduler;
  ASSERT_TRUE(scheduler.AddNode({.name = "a", .capacity = {64'000, 65'536}}).ok());
  ASSERT_EQ(scheduler.DefineGroup("db", {{}}), absl::OkStatus());
  VmSpec spec = {.resources = {1000, 1024}};
  PlacedVm vm = scheduler.Place({.vm = spec, .tenant = "acme", .groups = {"db"}, .id = 1}).value();
  for (const char* policy :
       {"locality_aware", "locality_aware", "spread_across_failure_domains", ""}) {
    SCOPED_TRACE(policy);
    spec.policy = policy;
    ASSERT_FALSE(scheduler.Change(vm, {.resources = {99'000, 1024}, .policy = policy}).ok());
    ASSERT_EQ(scheduler.Change(vm, spec), absl::OkStatus());
    Scheduler target;
    ExpectRoundTrip(scheduler, target);
    EXPECT_EQ(list_groups(scheduler), list_groups(target));
  }
  EXPECT_FALSE(LedgerOf(scheduler).groups().Find("acme/locality_aware").ok());
}

// The changes that RandomCluster does not make. Many of them are refused.
class RandomOperator {
 public:
  RandomOperator(RandomCluster& random, Scheduler& scheduler)
      : random_(random), scheduler_(scheduler) {}

  // Returns the name of the change if it was made.
  std::string Change() {
    const NodeId node = Fleet::IdOfRow(random_.Below(scheduler_.fleet().rows()));
    std::optional<PlacedVm> vm = scheduler_.FindBySlot(random_.Below(30));
    if (!vm || !scheduler_.fleet().Contains(node)) return "";
    const auto named = [](const char* name, const absl::Status& status) {
      return status.ok() ? name : "";
    };
    switch (random_.Below(9)) {
      case 0:
        return named("reconfigure", scheduler_.ReconfigureNode(Reconfigured(node)));
      case 1:
        return named("quota", scheduler_.SetQuota(scheduler_.tenants().at(vm->tenant).name,
                                                  random_.Below(3) == 0 ? TenantQuota{.amounts = {}}
                                                                        : TenantQuota{}));
      case 2:
        return named("reserve", scheduler_.SetFailoverReserve(random_.Below(30)));
      case 3:
        return named("rules", scheduler_.SetGroupRules(absl::StrCat("g", random_.Below(18)),
                                                       {{.key = "zone"}}));
      case 4:
        return named("resize", scheduler_.Change(*vm, random_.Request().vm));
      case 5:
        return named(
            "options",
            scheduler_.SetOptions(*vm, {.is_preemptible = true,
                                        .cpu_features = SplitCpuFeatures(random_.CpuFeatures())}));
      case 6:
        return named("preempt", scheduler_.Preempt({random_.Request()}, 5).status());
      default:
        return Migrate(*vm);
    }
  }

 private:
  NodeSpec Reconfigured(NodeId node) {
    NodeSpec spec = scheduler_.fleet().spec(node);
    if (random_.Below(2) == 0) spec.capacity = {2000, 4096, spec.capacity.disk_gib / 8};
    if (random_.Below(2) == 0 && !spec.devices.empty()) spec.failed_devices ^= 1;
    if (random_.Below(4) == 0) spec.others.clear();
    for (NamedAmount& other : spec.others) other.amount = 1;
    if (random_.Below(4) == 0) {
      spec.cells.clear();
      spec.cell_resources.clear();
      spec.device_cells.clear();
    }
    return spec;
  }

  std::string Migrate(const PlacedVm& vm) {
    if (const std::optional<Move> move = scheduler_.FindMove(vm)) {
      EXPECT_EQ(scheduler_.ConfirmMove(*move).status(), absl::OkStatus());
      return "confirm";
    }
    const auto plan = scheduler_.PlanMigration(vm);
    return plan.ok() && scheduler_.BeginMoves(*plan).ok() ? "begin" : "";
  }

  RandomCluster& random_;
  Scheduler& scheduler_;
};

TEST(RoundTripTest, StatesAfterRandomChanges) {
  std::set<std::string> made;
  for (uint64_t seed = TestSeed(); seed < TestSeed() + SeedCount(100); ++seed) {
    SCOPED_TRACE(absl::StrCat("seed ", seed));
    RandomCluster random(seed, /*has_pools=*/seed % 3 != 0);
    Scheduler scheduler;
    random.Populate(scheduler, 16);
    RandomOperator other_changes(random, scheduler);
    Scheduler target;
    for (int step = 1; step <= 1000 && !HasFailure(); ++step) {
      random.Change(scheduler);
      random.Place(scheduler, random.Request()).IgnoreError();
      made.insert(other_changes.Change());
      if (step % 25 == 0) ExpectRoundTrip(scheduler, target);
      // The changes go on in a loaded scheduler.
      if (step == 500) ExpectRoundTrip(target, scheduler);
    }
  }
  EXPECT_EQ(made, (std::set<std::string>{"", "begin", "confirm", "options", "preempt", "quota",
                                         "reconfigure", "reserve", "resize", "rules"}));
}

}  // namespace
}  // namespace blixard::scheduler
