// Pages of nodes, VMs, operations, events, tenants, groups and pools, worded as by blixardctl.
#ifndef BLIXARD_RPC_DASHBOARD_LISTINGS_H_
#define BLIXARD_RPC_DASHBOARD_LISTINGS_H_

#include "absl/status/status.h"
#include "rpc/dashboard/dashboard.pb.h"
#include "rpc/dashboard/parameters.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::dashboard {

// A listing scans all its objects for each page. Errors: kInvalidArgument.
using Listing = absl::Status(const scheduler::PlacementStateMachine& machine,
                             const Parameters& parameters, Response& response);

Listing ListOperations;  // unfinished ones, except for pending requests
Listing ListHistory;     // the operations that finished last; one page only
Listing ListSteps;
// Newest first, of everything, of the VM `vm` of `tenant`, or on `node`. One page only.
Listing ListEvents;
Listing ListTenants;
Listing ListGroups;
Listing ListPools;

// Filters: `q` is a part of the name, in either case, and for VMs may begin with "TENANT/"; `label`
// is a selector; `state`. `sort` names a column, with a leading "-" for descending order.
Listing ListNodes;       // also by `zone` and `rack`, the values of the labels `by` and `then`
Listing ListVms;         // also by `group`, whose tenant is `owner`
Listing ListPendingVms;  // only by `q`

// The response is empty if the object does not exist.
Listing ShowNode;  // by `name`, with a page of its VMs
Listing ShowVm;    // by `tenant` and `name`; placed or pending

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_LISTINGS_H_
