// The measure of overload: a replay of the last day with the VMs where they are now.
//
// A node's score is its cores times the mean square of its load above the threshold, times 1,000.
// Half of the mean is over the day as it was, with more weight on the present. The other half is
// over the day shifted towards the present level, which shows what the usual bursts would add now.
// The square makes a high peak worse than a long, mild excess, and VMs that peak together score
// higher on one node than apart. Taking one core off a node gains about the same whatever its size.
#ifndef BLIXARD_SCHEDULER_OPERATIONS_NODE_LOADS_H_
#define BLIXARD_SCHEDULER_OPERATIONS_NODE_LOADS_H_

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "scheduler/model/load.h"
#include "scheduler/operations/resident_vm.h"
#include "scheduler/search/load_penalty.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler {

// The load of one or more VMs. What is not measured lies between nothing and what is booked.
struct Load {
  // A stopped VM has none.
  static Load Of(const ResidentVm& vm, uint32_t now);
  static Load Unknown(const Resources& size);
  void Add(const Load& other, float sign = 1);

  LoadHistory::Series cores{};
  float mean_cores = 0;
  float trend = 0;  // in cores: the shift of the second replay
  float memory_mib = 0;
  float unknown_cores = 0;
  float unknown_memory_mib = 0;
  float booked_memory_mib = 0;
};

// Copyable. Not thread-safe.
class NodeLoad {
 public:
  NodeLoad(const Fleet& fleet, size_t row, const LoadOptions& options);

  Load& load() { return load_; }
  const Load& load() const { return load_; }

  // A move must be worthwhile whatever the unknown load is. So it counts as idle on the source, and
  // as busy on the target.
  struct Score {
    float cpu = 0;
    float memory = 0;
    float shortage_mib = 0;  // the memory use past 100 %, which outweighs any total

    float total() const { return cpu + memory; }
  };
  Score ComputeLeastScore() const;
  Score ComputeLeastScoreWithout(const Load& leaving) const;
  Score ComputeHighestScore() const;
  Score ComputeHighestScoreWith(const Load& arriving) const;

  // What is left if all unknown memory is in use. Negative: the node may run out.
  float spare_memory_mib() const {
    return memory_mib_ - load_.memory_mib - load_.unknown_memory_mib;
  }
  bool IsRunningOutOfMemory() const;
  // In cores squared: the variance of the part of its demand that changes within half an hour.
  float ComputeBurstVariance() const;
  bool overcommits_memory() const { return overcommits_memory_; }

  // These are shares of the node's physical amounts.
  float threshold() const { return threshold_; }
  float mean_cpu() const { return (load_.mean_cores + load_.unknown_cores) / cores_; }
  float ComputeLowestCpu(size_t latest_intervals) const;
  float ComputePeakCpu() const;
  float memory() const { return load_.memory_mib / memory_mib_; }

 private:
  // The score of the node's load, plus `sign` times `other`, plus the constants.
  struct Constants {
    float cores = 0;
    float memory_mib = 0;
  };
  Score ComputeScore(const Load& other, float sign, const Constants& added) const;

  Load load_;
  float cores_;
  float memory_mib_;
  float threshold_;
  bool overcommits_memory_;
};

// By row. Bookings of no listed VM count as unknown load. `visit` gets each VM's load. O(VMs).
using VisitLoad = absl::FunctionRef<void(const ResidentVm&, const Load&)>;
std::vector<NodeLoad> SumNodeLoads(
    const Fleet& fleet, absl::Span<const ResidentVm> vms, const LoadOptions& options,
    VisitLoad visit = [](const ResidentVm&, const Load&) {});

// By node ID: those whose latest samples are above a threshold.
struct Overload {
  NodeId node = kNoNode;
  bool is_of_memory = false;  // otherwise of CPU only
  bool is_lasting = false;    // for three intervals, or of memory, which has no history
  bool is_severe = false;     // likewise, and past all of its cores or 95 % of its memory
};
std::vector<Overload> FindOverloads(absl::Span<const NodeLoad> nodes);

// For PolicyState::load. A node or VM counts with the level that the same weighted replay exceeds
// for a twentieth of the time.
std::shared_ptr<LoadSummary> SummarizeLoad(const Fleet& fleet, absl::Span<const ResidentVm> vms,
                                           const LoadOptions& options);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_OPERATIONS_NODE_LOADS_H_
