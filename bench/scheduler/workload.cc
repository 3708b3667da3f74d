#include "bench/scheduler/workload.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "scheduler/model/policies.h"

namespace blixard::bench {
namespace {

// vCPU (thousandths), memory (GiB) and number of VMs in sample bernoulli_0 of Microsoft's Azure
// packing trace 2020 (CC BY 4.0), without the VMs that exceed one server.
constexpr uint32_t kAzureHistogram[][3] = {
    {20, 7, 10},        {40, 8, 543},      {80, 16, 161},     {160, 32, 133},    {200, 2, 81},
    {220, 3, 221},      {320, 64, 2},      {320, 112, 10},    {400, 4, 712},     {600, 7, 51},
    {800, 8, 710},      {840, 7, 991},     {1200, 14, 23},    {1600, 16, 913},   {1680, 14, 403},
    {1680, 56, 13},     {2000, 8, 280},    {2000, 14, 7885},  {2000, 16, 681},   {2000, 32, 4392},
    {2000, 44, 13},     {2000, 56, 2},     {2000, 64, 298},   {2000, 112, 1},    {2000, 128, 1},
    {2000, 256, 1},     {2400, 28, 5},     {2400, 32, 492},   {3360, 28, 272},   {3360, 112, 6},
    {3600, 64, 320},    {4000, 16, 385},   {4000, 28, 9086},  {4000, 32, 152},   {4000, 56, 223},
    {4000, 64, 2672},   {4000, 88, 5},     {4000, 112, 2},    {4000, 128, 364},  {4000, 256, 5},
    {5280, 128, 56},    {6720, 56, 85},    {6720, 224, 2},    {8000, 32, 313},   {8000, 56, 5729},
    {8000, 64, 114},    {8000, 112, 689},  {8000, 128, 810},  {8000, 176, 11},   {8000, 224, 10},
    {8000, 256, 341},   {8000, 448, 1},    {8640, 192, 41},   {12800, 256, 4},   {16000, 64, 1500},
    {16000, 112, 4466}, {16000, 128, 169}, {16000, 224, 920}, {16000, 256, 912}, {16000, 320, 2},
    {16000, 352, 1},    {16000, 448, 1},   {16000, 512, 245}, {20000, 640, 14},  {32000, 128, 1222},
    {32000, 224, 700},  {32000, 256, 47},  {32000, 448, 759}, {32000, 512, 207}, {32000, 704, 1},
    {40000, 560, 47},   {48000, 384, 3},   {48000, 672, 158}, {48000, 768, 3}};

constexpr std::array kGpuModelNames = {"T4", "A10", "A100", "H100"};
constexpr std::array<uint32_t, 16> kDoublings = {0, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3, 4, 4, 4, 5};
constexpr size_t kNodesPerPool = 1000;
constexpr size_t kNetworks = 100;

bool HasGpus(size_t node) { return node / 40 % 4 == 0; }

}  // namespace

std::vector<Workload> AllWorkloads() {
  using enum scheduler::GroupRuleKind;
  constexpr uint64_t kHosts = kMixedNodes | kHostnames;
  std::vector<Workload> all = {
      {"sizes15"},
      {"azure", kAzureSizes},
      {"azure_zones", kAzureSizes | kZoneSelector},
      {"hosts_azure", kHosts | kAzureSizes},
      {"hosts_azure_zones", kHosts | kAzureSizes | kZoneSelector},
      {"easy", kOldestLeaves},
      {.name = "disks_1000_shapes", .disk_sizes = 67},
      {.name = "disks_10000_shapes", .disk_sizes = 667},
      {.name = "hosts_disks_1000_shapes", .features = kHosts, .disk_sizes = 67},
      {.name = "pools_1000_shapes", .pools = 67},
      {.name = "pools_10000_shapes", .pools = 667},
      {"lifetimes", kLifetimes},
      {.name = "apart_node", .rule = {{kApart}}},
      {.name = "apart_zone", .rule = {{kApart, "zone"}}},
      {.name = "together_rack", .features = kRacks, .rule = {{kTogether, "rack"}}},
      {.name = "few_together_rack",
       .features = kRacks | kFewMembers,
       .rule = {{kTogether, "rack"}}},
      {.name = "together_node", .rule = {{kTogether}}},
      {"full", kFullFleet},
      {"churn", kNodeChurn | kAzureSizes},
      {"churn_hosts", kNodeChurn | kAzureSizes | kHostnames},
      {.name = "churn_groups", .features = kNodeChurn, .rule = {{kApart}}},
      {"taints", kTaints},
      {"gpu_shares", kGpuShares},
      {"numa_cells", kNumaCells},
      {"any_memory", kHosts | kAnyMemory},
      {"one_zone", kAzureSizes | kOneZone},
      {"custom_score", kCustomScore},  // scores every node
      {"cached_plugin", kCachedPlugin},
      {"cached_plugin_distinct", kCachedPlugin | kDistinctScores},
      {.name = "spread_node_cordons", .features = kCordons | kOneGroup, .rule = {{kSpread}}},
      {.name = "spread_rack_cordons",
       .features = kCordons | kOneGroup | kRacks,
       .rule = {{kSpread, "rack"}}},
      {"overcommit", kOvercommit},
      {"extended", kGenerations | kExtended},
      {"numeric", kGenerations | kNumericLabel},
      {"reserved", kGenerations | kReserved},
      {"tenant_taints", kGenerations | kTenantTaints},
      {"updates", kGenerations | kNodeUpdates},
      {"gpus", kGenerations | kNumaCells | kGpuModels},
      {.name = "storage_pools", .features = kGenerations | kStoragePools, .disk_sizes = 67},
      {"cpu_models", kGenerations | kCpuModels},
      {"cell_resources", kGenerations | kNumaCells | kCellResources},
      {"local_gpus", kGenerations | kNumaCells | kGpuModels | kLocalGpus},
      {.name = "one_zone_best_fit",
       .features = kHosts | kAzureSizes | kOneZone,
       .policy = "least_available"},
      {.name = "one_zone_worst_fit",
       .features = kHosts | kAzureSizes | kOneZone,
       .policy = "most_available"},
      {.name = "hosts_cost", .features = kHosts | kRacks, .policy = "cost_optimized"},
      {.name = "hosts_spread",
       .features = kHosts | kRacks,
       .policy = "spread_across_failure_domains"},
  };
  for (const scheduler::Policy& policy : scheduler::kPolicies) {
    if (policy.name == scheduler::kManualPolicy) continue;
    Workload& workload = all.emplace_back();
    workload.name = workload.policy = std::string(policy.name);
    workload.features = kRacks | (policy.by_lifetime ? uint64_t{kLifetimes} : 0);
  }
  return all;
}

WorkloadGenerator::WorkloadGenerator(Workload workload, size_t nodes, memory::SplitMix random)
    : workload_(std::move(workload)), nodes_(nodes), random_(random) {
  if (workload_.Has(kAzureSizes)) {
    for (const auto& [vcpu, gib, vms] : kAzureHistogram)
      sizes_.resize(sizes_.size() + vms, {vcpu, gib << 10});
  } else {
    sizes_.resize(1024);
    for (scheduler::Resources& size : sizes_) {
      // Small VMs are more common.
      const uint32_t doublings =
          workload_.Has(kGenerations) ? kDoublings[Below(kDoublings.size())] : Below(1 + Below(5));
      size = {.vcpu_milli = 1000U << doublings, .memory_mib = 2048U << (doublings + Below(3))};
    }
  }
  request_.vm.policy = workload_.policy;
  if (workload_.Has(kZoneSelector) || workload_.Has(kOneZone))
    request_.vm.required.push_back({.key = "zone", .values = {"0"}});
  if (workload_.Has(kNumericLabel))
    request_.vm.required = {{"booted", scheduler::LabelOperator::kLess, {"0"}}};
  if (workload_.Has(kTenantTaints)) {
    request_.vm.tolerations = {{.key = "tenant"}};
    filler_.vm.tolerations = {{.any_value = true}};
  }
  if (workload_.pools > 0) request_.vm.required.push_back({.key = "pool", .values = {"0"}});
  if (workload_.Has(kTaints)) {
    request_.vm.tolerations = {{.key = "owner"}};
    filler_.vm.tolerations = {{.any_value = true}};
  }
}

scheduler::NodeSpec WorkloadGenerator::Node(size_t number) {
  scheduler::NodeSpec node = {.name = absl::StrCat("node-", number)};
  const bool is_mixed = workload_.Has(kMixedNodes);
  const uint32_t cores = 16 * (3 + Below(is_mixed ? 4 : 1));
  node.capacity = {
      .vcpu_milli = cores * 1000,
      .memory_mib = (cores << (workload_.Has(kAzureSizes) ? 14 : 13)) - Below(is_mixed ? 64 : 1),
      .disk_gib = workload_.disk_sizes > 0 ? 16'000U : 0};
  if (workload_.Has(kGenerations)) {
    const uint32_t size = std::array{32U, 48U, 64U, 96U, 128U}[GenerationOf(number)];
    node.capacity = {size * 1000, size * 6144 - 4 * Below(64)};
  }
  const auto label = [&](const char* key, const auto& value) {
    node.labels.push_back({key, absl::StrCat(value)});
  };
  label("zone", (workload_.Has(kOneZone) ? number : number * 3 / nodes_) % 3);
  if (workload_.Has(kHostnames)) label("hostname", node.name);
  if (workload_.Has(kRacks)) label("rack", number / 40);
  if (workload_.pools > 0) label("pool", number % workload_.pools);
  if (!workload_.policy.empty()) label("cost", number / 40 % 4);
  if (workload_.Has(kTaints)) node.taints = {{"owner", absl::StrCat(number % 5)}};
  if (workload_.Has(kNumericLabel)) label("booted", Below(10'000'000));
  if (workload_.Has(kStoragePools)) {
    label("storage", number / kNodesPerPool);
    label("network", number / 40 % kNetworks);
  }
  if (workload_.Has(kReserved) && number % 20 < 10) node.tenants = {absl::StrCat(number / 20)};
  if (workload_.Has(kTenantTaints) && number % 20 < 10)
    node.taints = {{"tenant", absl::StrCat(number / 20)}};
  AddHardware(number, node);
  node.cordoned = workload_.Has(kCordons) && number / 40 % 50 == 0;
  if (workload_.Has(kOvercommit) && number % 2 == 0) {
    node.capacity.vcpu_milli /= 4;
    node.overcommit.vcpu = 4000;
  }
  return node;
}

void WorkloadGenerator::AddHardware(size_t number, scheduler::NodeSpec& node) const {
  const uint32_t cores = node.capacity.vcpu_milli / 1000;
  if (workload_.Has(kGpuShares)) node.devices = {{"A100", 4}};
  if (workload_.Has(kNumaCells))
    node.cells.assign(2, {node.capacity.vcpu_milli / 2, node.capacity.memory_mib / 2});
  if (workload_.Has(kExtended)) node.others = {{"bandwidth", 100'000}, {"hugepages", cores * 3}};
  if (workload_.Has(kCellResources))
    node.cell_resources = {{"hugepages", {cores * 3 / 2, cores * 3 / 2}}};
  if (!workload_.Has(kGpuModels) || !HasGpus(number)) return;
  const uint32_t gpus = GenerationOf(number) < 2 ? 4 : 8;
  node.devices = {{kGpuModelNames[std::min(GenerationOf(number), 3U)], gpus}};
  for (uint32_t i = 0; workload_.Has(kLocalGpus) && i < gpus; ++i)
    node.device_cells.push_back(2 * i / gpus);
}

std::vector<scheduler::PoolSpec> WorkloadGenerator::Pools() const {
  std::vector<scheduler::PoolSpec> pools;
  if (!workload_.Has(kStoragePools)) return pools;
  for (size_t i = 0; i <= nodes_ / kNodesPerPool; ++i) {
    pools.push_back({.name = absl::StrCat("storage-", i),
                     .selector = {{.key = "storage", .values = {absl::StrCat(i)}}},
                     .capacity = kNodesPerPool * 600,
                     .is_default_storage = true});
  }
  for (size_t i = 0; i < kNetworks; ++i) {  // each reaches a tenth of the racks
    scheduler::LabelExpression racks = {.key = "network"};
    for (size_t j = 0; j < kNetworks / 10; ++j)
      racks.values.push_back(absl::StrCat((i + j) % kNetworks));
    pools.push_back({.name = absl::StrCat("network-", i), .selector = {racks}, .capacity = 65'000});
  }
  return pools;
}

std::vector<std::string> WorkloadGenerator::CpuFeatures(uint32_t generation) {
  std::vector<std::string> features;
  for (uint32_t i = generation / 3; i < 100 + 15 * generation; ++i)
    features.push_back(absl::StrCat("feature-", i));
  return features;
}

void WorkloadGenerator::DrawGpus(scheduler::VmSpec& vm) {
  const uint32_t cores = vm.resources.vcpu_milli / 1000;
  vm.devices = cores < 8 ? scheduler::DeviceWish{1, 125 * cores} : scheduler::DeviceWish{cores / 8};
  if (!workload_.Has(kLocalGpus)) return;
  vm.device_locality =
      Below(2) == 0 ? scheduler::DeviceLocality::kRequired : scheduler::DeviceLocality::kPreferred;
}

void WorkloadGenerator::DrawSize(size_t step, scheduler::PlaceRequest& request) {
  scheduler::VmSpec& vm = request.vm;
  vm.resources = sizes_[Below(sizes_.size())];
  if (workload_.disk_sizes > 0) vm.resources.disk_gib = 10 + Below(workload_.disk_sizes);
  if (workload_.Has(kAnyMemory)) vm.resources.memory_mib += Below(2048);
  if (workload_.Has(kGpuShares)) vm.devices = {.count = 1, .share = 125U << Below(3)};
  if (workload_.Has(kNumaCells)) vm.cells = vm.resources.vcpu_milli > 8000 ? 2 : 1;
  if (workload_.Has(kExtended))
    vm.others = {{"bandwidth", 1000}, {"hugepages", vm.resources.memory_mib / 1024}};
  if (workload_.Has(kCellResources)) vm.others = {{"hugepages", vm.resources.memory_mib / 1024}};
  if (workload_.Has(kGpuModels)) {
    vm.devices = {};
    vm.device_locality = scheduler::DeviceLocality::kAny;
  }
  if (workload_.Has(kLifetimes)) {  // log-uniform from a minute to 45 days; 100 steps per second
    request.until = static_cast<uint32_t>(step / 100) +
                    static_cast<uint32_t>(60 * std::exp2(16 * random_.NextUnit()));
  }
}

const scheduler::PlaceRequest& WorkloadGenerator::Filler(size_t node) {
  filler_.node = absl::StrCat("node-", node);
  DrawSize(0, filler_);
  if (workload_.Has(kNodeUpdates)) filler_.groups = {absl::StrCat(Below(nodes_ / 2))};
  if (workload_.Has(kGpuModels) && HasGpus(node)) DrawGpus(filler_.vm);
  if (workload_.Has(kReserved)) filler_.tenant = absl::StrCat(node / 20);
  return filler_;
}

const scheduler::PlaceRequest& WorkloadGenerator::Request(size_t step) {
  DrawSize(step, request_);
  if (workload_.Has(kZoneSelector)) request_.vm.required.front().values[0] = absl::StrCat(Below(3));
  if (workload_.Has(kTaints)) request_.vm.tolerations[0].value = absl::StrCat(Below(5));
  if (workload_.Has(kNumericLabel))
    request_.vm.required[0].values[0] = absl::StrCat(9'000'000 + step / 20);
  if (workload_.Has(kReserved)) request_.tenant = absl::StrCat(Below(nodes_ / 20));
  if (workload_.Has(kTenantTaints))
    request_.vm.tolerations[0].value = absl::StrCat(Below(nodes_ / 20));
  if (workload_.Has(kStoragePools))
    request_.vm.pools = {{absl::StrCat("network-", Below(kNetworks)), 1}};
  if (workload_.Has(kNodeUpdates)) request_.groups = {absl::StrCat(Below(nodes_ / 2))};
  if (workload_.Has(kGpuModels) && Below(4) == 0) {
    DrawGpus(request_.vm);
    if (Below(2) == 0) request_.vm.devices.models = {kGpuModelNames[Below(kGpuModelNames.size())]};
  }
  if (workload_.rule) {
    const bool is_member = !workload_.Has(kFewMembers) || step / 3 % 50 == 0;
    request_.groups.assign(is_member ? 1 : 0,
                           absl::StrCat(workload_.Has(kOneGroup) ? 0 : step / 3));
  }
  if (!workload_.policy.empty()) request_.tenant = absl::StrCat(Below(100));
  if (workload_.pools > 0) {
    request_.tenant = absl::StrCat(Below(workload_.pools));
    request_.vm.required.back().values[0] = request_.tenant;
  }
  return request_;
}

std::vector<scheduler::PlacedVm> FillFleet(const Workload& workload, WorkloadGenerator& generator,
                                           scheduler::Scheduler& scheduler) {
  std::vector<scheduler::PlacedVm> vms;
  for (size_t node = 0; node < scheduler.fleet().size(); ++node) {
    int refusals_left = workload.Has(kFullFleet) || generator.Below(5) > 0 ? 2 : 0;
    while (refusals_left > 0) {
      const absl::StatusOr<scheduler::PlacedVm> vm = scheduler.Place(generator.Filler(node));
      vm.ok() ? vms.push_back(*vm) : void(--refusals_left);
    }
  }
  return vms;
}

}  // namespace blixard::bench
