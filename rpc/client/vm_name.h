// The name of a VM as it is printed. Passed back to blixardctl, it means the same VM.
#ifndef BLIXARD_RPC_CLIENT_VM_NAME_H_
#define BLIXARD_RPC_CLIENT_VM_NAME_H_

#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// "blue/web-1". Omits the default tenant if the bare name implies it and does not look like a flag.
std::string VmName(absl::string_view tenant, absl::string_view name);

// Sets the tenant that a bare name implies, for the whole process. Empty: the default one.
void SetImpliedTenant(absl::string_view tenant);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_VM_NAME_H_
