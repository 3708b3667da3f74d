// The commands that bind a node to another host, and that inherit owner IDs.

#include <cstdint>
#include <set>
#include <string>

#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/lifecycle/controllers/identities.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::scheduler::commands {

Result RebindNode(Editor& editor, NodeId node) {
  const std::string& host = editor.command().rebind();
  stored::NodeRecord record = editor.table().node(node);
  if (!HasAgent(record)) {
    return Refuse(OutcomeCode::kUnsuitable, editor.Describe(node),
                  " has no agent; it is bound to the first host that joins");
  }
  // The former host may still send heartbeats, which must not make the new one its clone.
  if (record.refused_host_id() == host && HasRefusedClone(record)) {
    record.set_boot_id(*record.clone_boot_ids().rbegin());
    record.mutable_clone_boot_ids()->RemoveLast();
  } else if (record.refused_host_id() == host || record.host_id() != host) {
    record.clear_boot_id();
    record.clear_clone_boot_ids();
  }
  if (record.host_id() != host) record.clear_hardware_ids();
  record.set_host_id(host);
  if (record.refused_host_id() == host) {
    *record.mutable_hardware_ids() = record.refused_hardware_ids();
    record.clear_refused_host_id();
  }
  editor.Put(node, record);
  return {};
}

Result InheritOwners(Editor& editor) {
  const Body::InheritOwners& request = editor.command().inherit_owners();
  const stored::Owner& owner = editor.table().cluster().owner();
  std::set<std::string> ids(owner.inherited_ids().begin(), owner.inherited_ids().end());
  for (const std::string& id : request.ids()) {
    if (!IsValidOwnerId(id)) {
      return Refuse(OutcomeCode::kBadArgument, "owner ID: want 16 digits of 0-9 a-f, got \"",
                    id.substr(0, kMaxNameBytes), "\"");
    }
    if (request.remove() && ids.erase(id) == 0)
      return Refuse(OutcomeCode::kNotFound, "owner ID ", id, " is not inherited");
    if (!request.remove() && id != owner.id()) ids.insert(id);
  }
  if (ids.size() > kMaxInheritedOwners) {
    return Refuse(OutcomeCode::kBadArgument, "a cluster may inherit at most ", kMaxInheritedOwners,
                  " owner IDs");
  }
  if (static_cast<uint64_t>(editor.state().next_vm_id()) < kVmIdsSkippedByRestore) {
    return Refuse(OutcomeCode::kUnsuitable,
                  "cannot inherit an owner ID: the cluster was not restored from a backup, so its "
                  "VMs would take the disks of other VMs with the same IDs");
  }
  lifecycle::EnsureOwner(editor);
  stored::ClusterRecord cluster = editor.table().cluster();
  cluster.mutable_owner()->mutable_inherited_ids()->Assign(ids.begin(), ids.end());
  editor.Put(cluster);
  return {};
}

}  // namespace blixard::scheduler::commands
