// The tables of nodes and VMs, filtered and sorted, and the details of one node or VM.
#ifndef BLIXARD_RPC_DASHBOARD_OBJECT_TABLES_H_
#define BLIXARD_RPC_DASHBOARD_OBJECT_TABLES_H_

#include "rpc/dashboard/listings.h"

namespace blixard::dashboard {

// Filters: `q` is a part of the name, in either case, and for VMs may begin with "TENANT/"; `label`
// is a selector; `state`. `sort` names a column, with a leading "-" for descending order.
Listing ListNodes;       // also by `zone` and `rack`, the values of the labels `by` and `then`
Listing ListVms;         // also by `group`, whose tenant is `owner`
Listing ListPendingVms;  // only by `q`

// The response is empty if the object does not exist.
Listing ShowNode;  // by `name`, with a page of its VMs
Listing ShowVm;    // by `tenant` and `name`; placed or pending

}  // namespace blixard::dashboard

#endif  // BLIXARD_RPC_DASHBOARD_OBJECT_TABLES_H_
