// Whether a rollout's last step has worked: a returned host must still offer what its VMs needed,
// and must neither fail nor keep failing its guests.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RETURNED_HOSTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RETURNED_HOSTS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Adds the needs of the node's VMs to its workload record. Call it before each drain.
void RecordWorkload(Editor& editor, stored::Maintenance::Node& node);
// E.g. `lacks template "web"`. Empty if the node meets all of those needs.
std::string FindUnmetNeed(const Editor& editor, const stored::Maintenance::Node& node);

// The hosts that have returned last are on probation, unless an operator took them back unhealthy.
void BeginProbation(const Editor& editor, NodeId node, stored::Maintenance& rollout);
enum class Arrival : uint8_t { kStarted, kStartFailed, kReceived, kReceiveFailed, kCrashed };
void CountArrival(Editor& editor, NodeId node, Arrival arrival);

struct BrokenHost {
  NodeId node = kNoNode;
  std::string fault{};  // e.g. "has gone silent"
};
// Ends the probation of a host that has failed it. The running task then waits for the others.
std::optional<BrokenHost> TakeFailedProbation(const Editor& editor, stored::Maintenance& rollout);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RETURNED_HOSTS_H_
