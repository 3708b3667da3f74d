// Decides whether a storage fault affects a whole node, or only some of its templates.
#ifndef BLIXARD_AGENT_RECONCILE_STORAGE_HEALTH_H_
#define BLIXARD_AGENT_RECONCILE_STORAGE_HEALTH_H_

#include <vector>

#include "agent/reconcile/hypervisor.h"
#include "agent/reconcile/report.h"
#include "agent/reconcile/templates.h"

namespace blixard::agent {

// Returns `host` with the problems that StorageStatus describes. A running guest whose template is
// unknown counts as a user of all storage.
HostStatus AddStorageHealth(HostStatus host, const StorageStatus& storage,
                            const std::vector<DefinedGuest>& guests);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_STORAGE_HEALTH_H_
