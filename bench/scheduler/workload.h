// Synthetic fleets and request streams, modelled on real clusters.
#ifndef BLIXARD_BENCH_SCHEDULER_WORKLOAD_H_
#define BLIXARD_BENCH_SCHEDULER_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "memory_optimization/split_mix.h"
#include "scheduler/core/scheduler.h"

namespace blixard::bench {

// Without features: identical nodes in three zones, and 15 VM sizes.
enum Feature : uint64_t {
  kAzureSizes = 1 << 0,
  kZoneSelector = 1 << 1,
  kMixedNodes = 1 << 2,  // four models, whose memory also differs by a few MiB
  kHostnames = 1 << 3,   // a unique label per node
  kRacks = 1 << 4,       // of 40 nodes
  kLifetimes = 1 << 5,
  kFullFleet = 1 << 6,  // no empty nodes, and each step also requests a VM that cannot fit
  kNodeChurn = 1 << 7,  // a node is replaced every 100 steps
  kOldestLeaves = 1 << 8,
  kTaints = 1 << 9,  // five values, of which each VM tolerates one
  kGpuShares = 1 << 10,
  kNumaCells = 1 << 11,
  kAnyMemory = 1 << 12,     // sizes in MiB steps
  kOneZone = 1 << 13,       // all VMs select the same zone, which is interleaved with the others
  kCustomScore = 1 << 14,   // penalizes nine nodes in ten
  kCordons = 1 << 15,       // one rack in fifty is cordoned
  kOneGroup = 1 << 16,      // all new VMs join the same group
  kOvercommit = 1 << 17,    // every other node has a quarter of the cores, overcommitted four times
  kFewMembers = 1 << 18,    // only one VM in 50 is in a group
  kCachedPlugin = 1 << 19,  // the same score as kCustomScore, from a plug-in with a cache key
  kDistinctScores = 1 << 20,  // that plug-in gives each node a score of its own
  kGenerations = 1 << 21,     // five node sizes, from 32 to 128 cores, in the order of their age
  kExtended = 1 << 22,        // plentiful bandwidth and scarce huge pages
  kNumericLabel = 1 << 23,    // VMs select `booted < T`, with a new T every 20 requests
  kReserved = 1 << 24,        // half of the nodes are reserved, ten for each tenant
  kTenantTaints = 1 << 25,    // the same with a taint for each tenant
  kNodeUpdates = 1 << 26,     // one per ten placements, beside 50,000 groups
  kGpuModels =
      1 << 27,  // every fourth rack has GPUs, of four models; a quarter of the VMs want some
  kStoragePools =
      1 << 28,           // a default pool per 1,000 nodes, of which some fill up, and 100 networks
  kCpuModels = 1 << 29,  // a set of CPU features per generation; steps find a migration's target
  kCellResources = 1 << 30,        // huge pages per NUMA cell
  kLocalGpus = uint64_t{1} << 31,  // VMs require or prefer GPUs on their cells
};

struct Workload {
  std::string name;
  uint64_t features = 0;
  uint32_t disk_sizes = 0;
  uint32_t pools = 0;                          // tenants that each select their own nodes
  std::optional<scheduler::GroupRule> rule{};  // of groups of three VMs
  std::string policy{};                        // used by 100 tenants

  bool Has(Feature feature) const { return (features & feature) != 0; }
};

std::vector<Workload> AllWorkloads();

class WorkloadGenerator {
 public:
  WorkloadGenerator(Workload workload, size_t nodes, memory::SplitMix random);

  uint32_t Below(size_t bound) {
    return static_cast<uint32_t>((random_.Next() >> 32) * bound >> 32);
  }
  // Nodes are numbered zone by zone and rack by rack.
  scheduler::NodeSpec Node(size_t number);
  // The result is valid until the next call. `Filler` has a size but no selector, group or policy.
  const scheduler::PlaceRequest& Filler(size_t node);
  const scheduler::PlaceRequest& Request(size_t step);

  std::vector<scheduler::PoolSpec> Pools() const;
  // 0 to 4. Newer generations have more features, but also lack one.
  uint32_t GenerationOf(size_t node) const {
    return static_cast<uint32_t>(node % nodes_ * 5 / nodes_);
  }
  static std::vector<std::string> CpuFeatures(uint32_t generation);

 private:
  void AddHardware(size_t number, scheduler::NodeSpec& node) const;
  void DrawSize(size_t step, scheduler::PlaceRequest& request);
  void DrawGpus(scheduler::VmSpec& vm);

  const Workload workload_;
  const size_t nodes_;
  memory::SplitMix random_;
  std::vector<scheduler::Resources> sizes_;  // repeated by frequency
  scheduler::PlaceRequest filler_{};
  scheduler::PlaceRequest request_{};
};

// Fills four nodes in five, or all with kFullFleet, each until it has refused two VMs.
std::vector<scheduler::PlacedVm> FillFleet(const Workload& workload, WorkloadGenerator& generator,
                                           scheduler::Scheduler& scheduler);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SCHEDULER_WORKLOAD_H_
