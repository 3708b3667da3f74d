// The state of nodes: incarnations, reports, leases and fences.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_NODES_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_NODES_H_

#include "absl/strings/string_view.h"
#include "scheduler/replicated/lifecycle/editor/editor.h"

namespace blixard::scheduler::lifecycle {

// Starts a new incarnation, which invalidates all earlier ones and any fence aimed at them.
// Returns it, or 0 if the node is bound to another host.
Result Join(Editor& editor, NodeId node, absl::string_view migration_address);
Result Report(Editor& editor, NodeId node, const stored::LifecycleRequest::Report& report);
// The owner's report on the guest's current start, stop or migration.
Result Confirm(Editor& editor, PlacedVmRecord guest,
               const stored::LifecycleRequest::Confirm& confirm);
// A fence must name the node's current incarnation. Fence returns the recovery's ID.
Result CheckFence(const Editor& editor, NodeId node, uint64_t incarnation);
uint64_t Fence(Editor& editor, NodeId node, const stored::LifecycleRequest::Fence& fence);
Result Unfence(Editor& editor, NodeId node);
void UpdateLease(Editor& editor, const stored::LifecycleRequest::Reconcile::Lease& lease);

// Marks the VMs of a fenced node as down, and lifts the fence once the node has joined again and
// confirmed that it runs nothing.
void AdvanceFence(Editor& editor, NodeId node);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_CONTROLLERS_NODES_H_
