// Makes the CPU topology and NUMA cells of a template's guest agree with the VM's size.
#ifndef BLIXARD_AGENT_LIBVIRT_GUEST_TOPOLOGY_H_
#define BLIXARD_AGENT_LIBVIRT_GUEST_TOPOLOGY_H_

#include <cstdint>

#include "absl/status/status.h"
#include "agent/libvirt/xml.h"

namespace blixard::agent {

// Changes nothing that agrees already. libvirt would refuse another number of vCPUs, and would take
// the memory from the cells. Errors: kInvalidArgument if memory devices leave too little for those.
// Each cell gets whole pages.
absl::Status FitGuestTopology(const XmlNode& domain, uint64_t vcpus, uint64_t memory_mib,
                              uint64_t page_mib = 1);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_GUEST_TOPOLOGY_H_
