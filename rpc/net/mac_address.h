// The MAC addresses of VMs. The agent and the service must agree on them, in every version.
#ifndef BLIXARD_RPC_NET_MAC_ADDRESS_H_
#define BLIXARD_RPC_NET_MAC_ADDRESS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace blixard::rpc {

// A locally administered address that starts with the two bytes of `prefix`, or with 52 if that is
// 0.
std::string MacAddressOfVm(uint64_t vm_id, uint32_t prefix);

// "0a:1b", or "none" for 0.
std::string FormatMacPrefix(uint32_t prefix);
std::optional<uint32_t> ParseMacPrefix(absl::string_view text);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_MAC_ADDRESS_H_
