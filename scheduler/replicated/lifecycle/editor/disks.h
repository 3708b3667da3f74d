// The rules for the record of a VM's disks: where they are, which nodes reach them, and what they
// book. The editor keeps the record in step with its VM, and deletion.h takes over from there.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_DISKS_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_DISKS_H_

#include <cstdint>
#include <string>

#include "scheduler/replicated/lifecycle/editor/vm_ref.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/state/fleet.h"

namespace blixard::scheduler::lifecycle {

// The larger of the requested and the reported size.
uint32_t BookedGibOf(const stored::Disks& disks);

// Whether the cluster tracks the disks of a placed VM.
bool HasDisks(const LifecycleTable& table, const VmRef& vm);
// The record of a placed VM as it should be, after `report`. Without a stored one, it books
// nothing.
stored::Disks DisksOf(const LifecycleTable& table, const Fleet& fleet, const VmRef& vm,
                      uint32_t requested_gib, const stored::DiskReport& report = {});
// For a VM that is about to be deleted: the record takes over what the VM has booked.
void BookWithoutVm(const Fleet& fleet, stored::Disks& disks);
// For a VM that is about to be preempted. Its request books its pools, but no quota.
void BookWhilePreempted(stored::Disks& disks);
void MarkKept(const stored::Deletion& deletion, stored::Disks& disks);

// Whether a prepare program will make disks for the request's VMs, even if they ask for none.
bool MakesDisks(const LifecycleTable& table, const stored::Submission& request);

// Whether an agent has found the disks on a local file system, and neither a pool, the VM's
// constraints nor a prepare program says where they are.
bool AreUndeclaredLocal(const Fleet& fleet, const stored::Disks& disks);
// Whether only one host reaches the disks, whether or not that is declared.
bool AreLocal(const Fleet& fleet, const stored::Disks& disks);
// The same for a placed VM, whose disks need not have a record.
bool HasLocalDisks(const LifecycleTable& table, const Fleet& fleet, const VmRef& vm);
// The reason why such a VM cannot leave its node.
std::string ExplainLocalDisks(const Fleet& fleet, const stored::Disks& disks);
// Records that the present host of the VM's node has the disks.
void SetDiskHost(const LifecycleTable& table, stored::Disks& disks);
// The node of that host. kNoNode if there is none, or the node was removed or has another host.
NodeId FindDiskHost(const LifecycleTable& table, const Fleet& fleet, const stored::Disks& disks);

// Why the VM must not run on the node, which its storage pool no longer selects; otherwise empty.
std::string ExplainUnreachedDisks(const Fleet& fleet, NodeId node, const stored::Disks& disks);

// Continues the node's name if it has another cluster's guest with the VM's ID; otherwise empty.
// That guest holds the VM back like a copy, since both may have the same disks. But it must be
// neither removed nor taken for the VM.
std::string DescribeForeignGuest(const LifecycleTable& table, NodeId node, uint64_t vm);

enum class DiskReach : uint8_t {
  kNone,
  kAssumed,  // the node may try to release them, but would also succeed if it never had them
  kKnown,    // finding none there means that they are gone
};
DiskReach FindDiskReach(const LifecycleTable& table, const Fleet& fleet, NodeId node,
                        const stored::Disks& disks);

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_DISKS_H_
