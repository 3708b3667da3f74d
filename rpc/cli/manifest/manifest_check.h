// The checks of a manifest that need no cluster.
#ifndef BLIXARD_RPC_CLI_MANIFEST_MANIFEST_CHECK_H_
#define BLIXARD_RPC_CLI_MANIFEST_MANIFEST_CHECK_H_

#include <string>

#include "rpc/cli/manifest/manifest_reader.h"

namespace blixard::rpc::manifest {

// Adds every error to `reader`. If it has no error afterwards, names are valid and unique, and
// ToApi succeeds for every object. A `tenant` that is not empty is the default for VMs, and allows
// only its own VMs and groups.
void CheckManifest(ManifestReader& reader, const std::string& tenant);

}  // namespace blixard::rpc::manifest

#endif  // BLIXARD_RPC_CLI_MANIFEST_MANIFEST_CHECK_H_
