// Words what a change of a VM's disk size does. Not public API.
#ifndef BLIXARD_RPC_CLIENT_DISK_TEXT_H_
#define BLIXARD_RPC_CLIENT_DISK_TEXT_H_

#include <cstdint>
#include <string>

#include "rpc/proto/placement.pb.h"

namespace blixard::rpc {

// The warning for a size below the reported one, without the VM's name. Otherwise empty.
std::string ExplainDiskResize(const v1::Vm& live, uint32_t disk_gib);

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_CLIENT_DISK_TEXT_H_
