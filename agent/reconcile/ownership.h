// Decides from its mark whether a guest is the assigned VM's (docs/ownership.md).
#ifndef BLIXARD_AGENT_RECONCILE_OWNERSHIP_H_
#define BLIXARD_AGENT_RECONCILE_OWNERSHIP_H_

#include <string>

#include "agent/reconcile/assignment.h"
#include "agent/reconcile/hypervisor.h"

namespace blixard::agent {

// Whether the mark is the cluster's owner ID, or an inherited one.
bool IsOwnMark(const Assignment& assignment, const std::string& mark);

// Says why a guest with the VM's ID must be left alone, and what to do. Empty if it is the VM's.
std::string ExplainForeignGuest(const Assignment& assignment, const Guest& guest);

// Whether the VM's own guest lacks its mark, and can get it without delaying a stop or a migration.
bool IsMarkDue(const Assignment& assignment, const Guest& guest);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_OWNERSHIP_H_
