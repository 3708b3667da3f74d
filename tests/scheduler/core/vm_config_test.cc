#include "scheduler/core/vm_config.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "memory_optimization/allocation_tracker.h"
#include "memory_optimization/expect_allocations.h"
#include "scheduler/core/scheduler.h"

namespace blixard::scheduler {
namespace {

TEST(VmConfigTest, TheNextTenantSeesNothingOfTheLast) {
  VmConfig* last = nullptr;
  {
    memory::Pooled<VmConfig> config = AcquireVmConfig();
    last = config.get();
    config->name = "the last tenant's virtual machine";
    config->resources = {.vcpu_milli = 4000, .memory_mib = 1024, .disk_gib = 10};
  }
  const memory::Pooled<VmConfig> config = AcquireVmConfig();
  EXPECT_EQ(config.get(), last);
  EXPECT_TRUE(config->name.empty());
  EXPECT_EQ(config->resources, Resources{});
}

// Fills every kind of element with values that differ from the defaults.
void FillAsOneTenant(VmConfig& config) {
  const std::string text = "a-secret-of-more-than-fifteen-bytes";
  const LabelExpression match = {.key = text, .op = LabelOperator::kNotIn, .values = {text, text}};
  config.groups = {text};
  config.labels = {{text, text}};
  config.SetSpec({.others = {{.name = text, .amount = 2}},
                  .required = {match},
                  .preferred = {{.expression = match, .weight = 9}},
                  .tolerations = {{text, true, text, TaintEffect::kPreferNoSchedule}},
                  .alternatives = {{match}}});
}

TEST(VmConfigTest, ResizeAddsOnlyDefaultElements) {
  VmConfig config;
  FillAsOneTenant(config);
  config.Reset();
  const auto is_default = [&config]<class T>(std::vector<T>& elements) {
    config.Resize(elements, 3);
    return elements == std::vector<T>(3);
  };
  EXPECT_TRUE(is_default(config.labels));
  EXPECT_TRUE(is_default(config.spec.others));
  EXPECT_TRUE(is_default(config.spec.alternatives));
  EXPECT_TRUE(is_default(config.spec.required));
  EXPECT_TRUE(is_default(config.spec.preferred));
  EXPECT_TRUE(is_default(config.spec.tolerations));
  EXPECT_TRUE(is_default(config.groups));
}

TEST(VmConfigTest, ResizeKeepsTheElementsThatStay) {
  VmConfig config;
  config.groups = {"first", "second"};
  config.Resize(config.groups, 1);
  config.Resize(config.groups, 2);
  EXPECT_EQ(config.groups, (std::vector<std::string>{"first", ""}));
}

// Each string must return to its own place, or a long value would meet a short one's capacity.
TEST(VmConfigTest, RefillingClearedElementsAllocatesNothing) {
  const std::vector<LabelExpression> matches = {
      {.key = "zone", .values = {std::string(100, 'a')}},
      {.key = std::string(50, 'k'), .values = {"b", std::string(200, 'c'), "d"}}};
  VmConfig config;
  const auto request = [&] {
    config.Resize(config.spec.required, matches.size());
    for (size_t i = 0; i < matches.size(); ++i) {
      config.spec.required[i].key = matches[i].key;
      config.Assign(config.spec.required[i].values, matches[i].values);
    }
    EXPECT_TRUE(config.spec.required == matches);
    config.Reset();
    config.Assign(config.spec.required, matches);
    config.Reset();
  };
  request();
  request();
  EXPECT_ALLOCATIONS(0, for (int i = 0; i < 100; ++i) request());
}

TEST(VmConfigTest, SteadyTrafficAllocatesNothing) {
  std::vector<memory::Pooled<VmConfig>> held(100);
  const auto wave = [&] {
    for (auto& config : held) {
      config = AcquireVmConfig();
      config->name.assign("vm-with-a-name-of-more-than-fifteen-bytes");
    }
    for (auto& config : held) config.Reset();
  };
  wave();
  wave();
  EXPECT_ALLOCATIONS(0, for (int i = 0; i < 100; ++i) wave());
}

TEST(VmConfigTest, AlternativesOfVaryingShapeAllocateNothing) {
  const LabelExpression zone = {.key = "topology.kubernetes.io/zone",
                                .values = {"a-value-of-more-than-fifteen-bytes"}};
  const std::vector<VmSpec> specs = {{.alternatives = {{zone, zone}, {zone}}},
                                     {.required = {zone}, .alternatives = {{zone}}}};
  VmConfig config;
  const auto wave = [&] {
    for (const VmSpec& spec : specs) {
      config.SetSpec(spec);
      EXPECT_TRUE(config.spec == spec);
      config.Reset();
    }
  };
  for (int i = 0; i < 4; ++i) wave();
  EXPECT_ALLOCATIONS(0, for (int i = 0; i < 100; ++i) wave());
}

TEST(VmConfigTest, BeyondTheBudgetTheGuardIsEmpty) {
  std::vector<memory::Pooled<VmConfig>> held(kVmConfigBudget.Total());
  for (auto& config : held) config = AcquireVmConfig();
  EXPECT_TRUE(held.back());
  EXPECT_FALSE(AcquireVmConfig());
  held.pop_back();
  EXPECT_TRUE(AcquireVmConfig());
}

TEST(VmConfigTest, ResetFreesAnOversizedFieldAndKeepsASmallOne) {
  using Text = const std::string&;
  const std::vector<std::function<void(VmConfig&, Text)>> fills = {
      [](VmConfig& c, Text text) { c.name = text; },
      [](VmConfig& c, Text text) { c.tenant = text; },
      [](VmConfig& c, Text text) { c.node = text; },
      [](VmConfig& c, Text text) { c.groups = {text}; },
      [](VmConfig& c, Text text) { c.labels = {{"key", text}}; },
      [](VmConfig& c, Text text) { c.labels.reserve(text.size()); },
      [](VmConfig& c, Text text) { c.spec.policy = text; },
      [](VmConfig& c, Text text) { c.spec.storage_pool = text; },
      [](VmConfig& c, Text text) { c.spec.others = {{.name = text}}; },
      [](VmConfig& c, Text text) { c.spec.pools.reserve(text.size()); },
      [](VmConfig& c, Text text) { c.spec.devices.models.reserve(text.size()); },
      [](VmConfig& c, Text text) { c.spec.required = {{.key = "key", .values = {text}}}; },
      [](VmConfig& c, Text text) { c.spec.preferred = {{.expression = {.key = text}}}; },
      [](VmConfig& c, Text text) { c.spec.tolerations = {{.value = text}}; },
      [](VmConfig& c, Text text) { c.spec.alternatives = {{{.key = text}}}; }};
  for (size_t i = 0; i < fills.size(); ++i) {
    for (const size_t size : {100, 200'000}) {
      memory::AllocationTracker tracker("reset");
      VmConfig config;
      fills[i](config, std::string(size, 'x'));
      config.Reset();
      const auto report = tracker.Finish();
      EXPECT_EQ(report.allocations > report.frees, size == 100) << "field " << i << ", " << size;
    }
  }
}

TEST(VmConfigTest, SpareElementsDoNotAccumulate) {
  VmConfig config;
  for (int i = 0; i < 5000; ++i) {
    config.labels.push_back({"key", "value"});  // unlike Resize, this takes no spare element
    config.Reset();
  }
  EXPECT_LE(std::get<std::vector<Label>>(config.spare.lists).size(), 2048U);
}

TEST(VmConfigTest, PlacingANamedRequestAllocatesNothing) {
  Scheduler scheduler;
  ASSERT_TRUE(scheduler.AddNode({.name = "a", .capacity = {8000, 8192}}).ok());
  const PlaceRequest request = {.vm = {.resources = {1000, 1024}},
                                .name = "a-name-of-more-than-fifteen-bytes",
                                .labels = {{"app", "web"}}};
  const auto wave = [&] {
    for (int i = 0; i < 2000; ++i) scheduler.Remove(scheduler.Place(request).value());
  };
  wave();
  EXPECT_ALLOCATIONS(0, wave());
}

TEST(VmConfigTest, PlacingPooledConfigsAllocatesNothing) {
  const std::string text = "a-text-of-more-than-fifteen-bytes";
  const std::vector<Label> labels = {{text, text}, {"z", ""}};
  Scheduler scheduler;
  ASSERT_TRUE(scheduler.AddNode({.name = "a", .capacity = {64000, 65536}, .labels = labels}).ok());
  ASSERT_TRUE(scheduler.SetPool({.name = text, .is_default_storage = true}).ok());
  ASSERT_TRUE(scheduler.DefineGroup(text, {{.kind = GroupRuleKind::kTogether}}).ok());
  ASSERT_TRUE(
      scheduler.AddPlugin({.name = "any", .filter = [](auto&, auto&) { return true; }}).ok());
  const std::vector<VmSpec> specs = {{}, {.required = {{.key = text, .values = {text}}}}};
  std::vector<PlacedVm> vms(7);
  uint64_t id = 0;
  const auto wave = [&] {
    for (PlacedVm& vm : vms) {
      const memory::Pooled<VmConfig> config = AcquireVmConfig();
      config->SetSpec(specs[++id % 2]);
      config->resources = {1000, 1024, 10};
      config->name = config->tenant = text;
      config->Assign(config->groups, absl::MakeSpan(&text, 1));
      config->Assign(config->labels, absl::MakeSpan(labels).first(id % 3));
      vm = scheduler.PlaceConfig(*config, {.id = id}).value();
    }
    for (const PlacedVm& vm : vms) scheduler.Remove(vm);
  };
  for (int i = 0; i < 300; ++i) wave();
  EXPECT_ALLOCATIONS(0, for (int i = 0; i < 300; ++i) wave());
}

TEST(VmConfigTest, PlaceConfigUsesEveryField) {
  Scheduler scheduler;
  ASSERT_TRUE(scheduler.AddNode({.name = "a", .capacity = {8000, 8192}}).ok());
  const NodeId b = scheduler.AddNode({.name = "b", .capacity = {8000, 8192}}).value();
  ASSERT_TRUE(scheduler.DefineGroup("db", {{.kind = GroupRuleKind::kApart}}).ok());
  const std::string longest(kMaxLabelValueBytes, 'v');
  VmConfig config = {.name = "db-1",
                     .resources = {1000, 1024},
                     .tenant = "shop",
                     .groups = {"db"},
                     .labels = {{"a", longest}, {"b", ""}},
                     .node = "b",
                     .lifetime_s = 60};
  const PlacedVm vm = scheduler.PlaceConfig(config, {.id = 7, .now_s = 100}).value();
  EXPECT_EQ(vm.node(), b);
  EXPECT_EQ(vm.until, 160U);
  EXPECT_EQ(scheduler.spec(vm).resources, config.resources);
  EXPECT_TRUE(absl::IsAlreadyExists(scheduler.PlaceConfig(config, {.id = 7}).status()));
  EXPECT_TRUE(absl::IsResourceExhausted(scheduler.PlaceConfig(config).status()));  // the group
  config.Reset();

  std::string seen;
  const auto record = [&](const PluginRequest& request, const PluginNode&) {
    seen = absl::StrCat(request.tenant, "/", request.name);
    for (const auto& [key, value] : request.labels) absl::StrAppend(&seen, " ", key, "=", value);
    return true;
  };
  ASSERT_TRUE(scheduler.AddPlugin({.name = "record", .filter = record}).ok());
  ASSERT_TRUE(scheduler.PlanMigration(vm).ok());
  EXPECT_EQ(seen, "shop/db-1 a=" + longest + " b=");

  scheduler.Remove(vm);
  config.resources = {1000, 1024};
  const PlacedVm next = scheduler.PlaceConfig(config, {.now_s = 100}).value();
  ASSERT_EQ(next.slot, vm.slot);
  EXPECT_EQ(next.until, 0U);
  ASSERT_TRUE(scheduler.PlanMigration(next).ok());
  EXPECT_EQ(seen, "default/");
}

TEST(VmConfigTest, TheMemoryLimitAllocatesNothingAfterASummaryAndAStop) {
  Scheduler scheduler;
  ASSERT_TRUE(
      scheduler.AddNode({.name = "a", .capacity = {8000, 8192}, .overcommit = {.memory = 2000}})
          .ok());
  const PlacedVm idle = scheduler.PlaceConfig({.name = "vm", .resources = {1000, 8192}}).value();
  ASSERT_TRUE(scheduler.RecordLoad(idle, 0, {.memory_mib = 1}).ok());
  const VmConfig config = {.name = "vm", .resources = {1000, 1024}};
  const auto churn = [&] {
    for (int i = 0; i < 2000; ++i) scheduler.Remove(scheduler.PlaceConfig(config).value());
  };
  ASSERT_TRUE(scheduler.SetPlacementLoad(LoadOptions{}).ok());
  churn();
  ASSERT_TRUE(scheduler.SetPlacementLoad(LoadOptions{}).ok());
  ASSERT_TRUE(scheduler.SetOptions(idle, {.is_stopped = true}).ok());
  EXPECT_ALLOCATIONS(0, { churn(); });
}

TEST(VmConfigTest, PlaceConfigNeedsOneSize) {
  Scheduler scheduler;
  ASSERT_TRUE(scheduler.AddNode({.name = "a", .capacity = {8000, 8192}}).ok());
  VmConfig config;
  EXPECT_TRUE(absl::IsInvalidArgument(scheduler.PlaceConfig(config).status()));
  config.spec.resources = {1000, 1024};
  EXPECT_TRUE(scheduler.PlaceConfig(config).ok());
  config.resources = {2000, 1024};
  EXPECT_TRUE(absl::IsInvalidArgument(scheduler.PlaceConfig(config).status()));
  config.resources = config.spec.resources;
  config.lifetime_s = UINT32_MAX;
  EXPECT_EQ(scheduler.PlaceConfig(config, {.now_s = 5}).value().until, UINT32_MAX);
}

}  // namespace
}  // namespace blixard::scheduler
