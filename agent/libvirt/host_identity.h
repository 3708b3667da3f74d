// Identifies the host that an agent manages.
//
// libvirt's host UUID does not qualify. Without SMBIOS it changes at each start of libvirtd, and
// the agent must be able to join while libvirtd is down.
#ifndef BLIXARD_AGENT_LIBVIRT_HOST_IDENTITY_H_
#define BLIXARD_AGENT_LIBVIRT_HOST_IDENTITY_H_

#include <cstdint>
#include <string>
#include <vector>

namespace blixard::agent {

struct HostIdSource {
  std::string libvirt_uri{};
  std::string machine_id_file = "/etc/machine-id";
};

// A keyed hash of the machine ID, which machine-id(5) says not to expose. For any libvirt but the
// machine's system instance, a slash and a hash of its address follow. Empty without a machine ID.
// Nodes are bound to the result, so it must never change between releases.
std::string ReadHostId(const HostIdSource& source);

// The lowest 16 permanent addresses of the network cards in `directory`, which is /sys/class/net.
// Unlike the machine ID, a disk image does not carry them. The SMBIOS UUID would need root.
std::vector<uint64_t> ReadHardwareIds(const std::string& directory);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_HOST_IDENTITY_H_
