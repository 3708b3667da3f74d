// Whom a call comes from, as a certificate or a token says.
#ifndef BLIXARD_RPC_SERVICE_ROLE_H_
#define BLIXARD_RPC_SERVICE_ROLE_H_

#include <memory>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

enum class Role {
  kNone,      // neither says one: may ask for health and for the list of services
  kNode,      // calls the Nodes service for one node
  kTenant,    // reads and changes the VMs of one tenant
  kViewer,    // reads
  kOperator,  // reads and changes everything
  kReplica    // belongs to the cluster: sends it messages, and reads
};
absl::string_view NameOf(Role role);

struct Caller {
  Role role = Role::kNone;
  std::string tenant = {};  // of kTenant: whose VMs alone it has to do with
  std::string name = {};    // for logs; may be empty
  std::string node = {};    // of kNode
};

// A Caller that borrows its strings, so that authorizing a call does not allocate. They point into
// `owner`, or without one into the certificate or role name that the view was made from.
struct CallerView {
  Role role = Role::kNone;
  absl::string_view tenant = {};
  absl::string_view name = {};
  std::shared_ptr<const Caller> owner = nullptr;
  absl::string_view node = {};
};

// What clients may be: "viewer", "operator", "tenant:NAME" or "node:NAME". None: another word.
std::optional<CallerView> CallerWithRole(absl::string_view role);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVICE_ROLE_H_
