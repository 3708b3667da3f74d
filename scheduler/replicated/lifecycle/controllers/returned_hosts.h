// Whether a rollout's last step has worked: a returned host must still offer what its VMs needed,
// and must not keep failing to start or receive guests.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RETURNED_HOSTS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RETURNED_HOSTS_H_

#include <cstdint>
#include <string>

#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Adds the needs of the node's VMs to its workload record. Call it before each drain.
void RecordWorkload(Editor& editor, stored::Maintenance::Node& node);
// E.g. `lacks template "web"`. Empty if the node meets all of those needs.
std::string FindUnmetNeed(const Editor& editor, const stored::Maintenance::Node& node);

// A host is on probation from its return until it has both started and received a guest.
void BeginProbation(NodeId node, stored::Maintenance& rollout);
enum class Arrival : uint8_t { kStarted, kStartFailed, kReceived, kReceiveFailed };
void CountArrival(Editor& editor, NodeId node, Arrival arrival);
// Ends the probation of a host that has failed it, and returns that host or kNoNode.
NodeId TakeFailedProbation(stored::Maintenance& rollout);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_RETURNED_HOSTS_H_
