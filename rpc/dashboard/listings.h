// Pages of nodes, VMs, operations and tenants, in the messages of the gRPC API.
#ifndef BLIXARD_RPC_DASHBOARD_LISTINGS_H_
#define BLIXARD_RPC_DASHBOARD_LISTINGS_H_

#include "absl/status/status.h"
#include "rpc/dashboard/dashboard.pb.h"
#include "rpc/dashboard/parameters.h"
#include "scheduler/replicated/machine/placement_state_machine.h"

namespace blixard::dashboard {

inline constexpr int kPageRows = 50;

// Listings take the parameter `page`, which is absent or an earlier response's next_page. Errors:
// kInvalidArgument, and kNotFound for a single object.
using Listing = absl::Status(const scheduler::PlacementStateMachine& machine,
                             const Parameters& parameters, Response& response);

Listing ShowNode;  // by `name`, with a page of its VMs
Listing ShowVm;    // by `tenant` and `name`; placed or pending

Listing ListPendingVms;  // a gang is never split, so a page can be longer than kPageRows
Listing ListOperations;  // unfinished ones, except for pending requests
Listing ListHistory;     // the operations that finished last; one page only
// Newest first, of everything, of the VM `vm` of `tenant`, or on `node`. One page only.
Listing ListEvents;
Listing ListMigrations;
Listing ListTenants;
Listing ListGroups;
Listing ListPools;  // in the pages of the gRPC API

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_LISTINGS_H_
