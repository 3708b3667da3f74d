// Finds the IP addresses of a running domain.
#ifndef BLIXARD_AGENT_LIBVIRT_IP_ADDRESSES_H_
#define BLIXARD_AGENT_LIBVIRT_IP_ADDRESSES_H_

#include <string>
#include <vector>

#include "agent/libvirt/connection.h"
#include "agent/libvirt/xml.h"

namespace blixard::agent {

// Sorted. They come from the DHCP leases of libvirt's networks, or else from the host's ARP table.
// The guest's own agent is not asked, since a tenant could make that call hang.
std::vector<std::string> ReadIpAddresses(virDomain* domain, const XmlNode& definition);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_IP_ADDRESSES_H_
