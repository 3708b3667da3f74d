// Converts between the objects of a manifest and those of the API. The result of FromApi is
// canonical: it omits defaults and sorts sets, so equal objects have equal attributes.
#ifndef BLIXARD_RPC_CLI_MANIFEST_OBJECTS_H_
#define BLIXARD_RPC_CLI_MANIFEST_OBJECTS_H_

#include "absl/status/statusor.h"
#include "rpc/cli/manifest/manifest.pb.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"
#include "scheduler/replicated/format/manifest_owner.h"

namespace blixard::rpc::manifest {

using scheduler::kOwnerLabel;  // FromApi omits it

// These check the syntax. An error has a line for each invalid key, which starts with the key.
// A node without a size has no capacity.
absl::StatusOr<v1::Node> ToApi(const Node& node);
absl::StatusOr<v1::Pool> ToApi(const Pool& pool);
absl::StatusOr<v1::TenantAmounts> ToApi(const Tenant::Quota& quota);
absl::StatusOr<v1::Group> ToApi(const Group& group);
absl::StatusOr<v1::Vm> ToApi(const Vm& vm);

// Without state, and without what matters only for a VM's creation.
Node FromApi(const v1::Node& node);
Pool FromApi(const v1::Pool& pool);
Tenant::Quota FromApi(const v1::TenantAmounts& quota);
Group FromApi(const v1::Group& group);
Vm FromApi(const v1::Vm& vm);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_OBJECTS_H_
