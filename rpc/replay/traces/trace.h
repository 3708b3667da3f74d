// What a public trace of VM requests says, in one shape whichever file it came from: the nodes it
// names, if any, and the VMs with their sizes and times. Plain values; readers and generators fill
// them, replay tools and benchmarks consume them.
#ifndef BLIXARD_RPC_REPLAY_TRACES_TRACE_H_
#define BLIXARD_RPC_REPLAY_TRACES_TRACE_H_

#include <limits>
#include <string>
#include <vector>

#include "scheduler/model/resources.h"

namespace blixard::rpc::traces {

// Departure of a VM that outlives its trace.
inline constexpr double kNever = std::numeric_limits<double>::infinity();

// One VM that somebody asked for. Invariant of every reader and generator: the name is valid and
// unique in its trace, vCPU and memory are above 0, departs_days > arrives_days.
struct VmArrival {
  std::string name;
  scheduler::Resources resources;
  double arrives_days = 0;  // since the trace begins; negative = it was alive before
  double departs_days = kNever;
};

struct NodeSpec {
  std::string name;
  scheduler::Resources capacity;
};

struct Trace {
  std::vector<NodeSpec> nodes;  // empty when the source lists requests only
  std::vector<VmArrival> vms;   // in the order of the source
};

}  // namespace blixard::rpc::traces

#endif  // BLIXARD_RPC_REPLAY_TRACES_TRACE_H_
