// Why nodes reject a VM.
#ifndef BLIXARD_SCHEDULER_MODEL_REFUSAL_H_
#define BLIXARD_SCHEDULER_MODEL_REFUSAL_H_

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "scheduler/model/demand.h"
#include "scheduler/model/types.h"

namespace blixard::scheduler {

// The nodes that were rejected by one named filter, or because of one pool.
struct FilterCount {
  std::string name{};
  uint32_t nodes = 0;
  Misfit reason = Misfit::kFilter;

  friend bool operator==(const FilterCount&, const FilterCount&) = default;
};

// Why no node took a VM: each node counts once, under the first reason that applies.
struct Refusal {
  uint32_t nodes = 0;
  std::array<uint32_t, kMisfits> reasons{};  // by Misfit
  NodeId nearest = kNoNode;  // the node that lacks least of an amount, where that is all it lacks
  double lacks = 0;          // as a share of what is wanted
  std::vector<FilterCount> filters{};  // the named part of `reasons`, most nodes first
};

// What one node lacks for a VM. Wanted and available are those of an amount: thousandths of vCPUs,
// MiB, GiB, of a named resource, or NUMA cells or devices with room; 0 for other reasons.
struct NodeVerdict {
  NodeId node = kNoNode;
  Misfit misfit = Misfit::kNone;
  int64_t wanted = 0;
  int64_t available = 0;
  std::string filter{};  // the named filter, the pool or the missing CPU feature, if any
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_MODEL_REFUSAL_H_
