// Turns RegisterHost into a write that changes nothing but the node's hardware.
#ifndef BLIXARD_RPC_OPERATIONS_HOST_REGISTRATION_H_
#define BLIXARD_RPC_OPERATIONS_HOST_REGISTRATION_H_

#include <optional>

#include "absl/status/status.h"
#include "rpc/proto/operations.pb.h"
#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// kInvalidArgument if the huge pages do not match the cells or the memory.
absl::Status CheckHugePages(const v1::RegisterHostRequest& host);

// These need a host that passes that check.
v1::RegisterNodeRequest ToRegistration(const v1::RegisterHostRequest& host);

// The patch is conditional on the version of `node`. Returns nullopt if the hardware is unchanged.
std::optional<v1::PatchNodeRequest> ToHardwarePatch(const v1::RegisterHostRequest& host,
                                                    const v1::Node& node);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_OPERATIONS_HOST_REGISTRATION_H_
