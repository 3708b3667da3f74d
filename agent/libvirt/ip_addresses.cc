#include "agent/libvirt/ip_addresses.h"

#include <cstdlib>
#include <fstream>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"

namespace blixard::agent {
namespace {

std::set<std::string> ReadLeases(virDomain* domain) {
  std::set<std::string> addresses;
  virDomainInterface** interfaces = nullptr;
  const int count =
      virDomainInterfaceAddresses(domain, &interfaces, VIR_DOMAIN_INTERFACE_ADDRESSES_SRC_LEASE, 0);
  for (int i = 0; i < count; ++i) {
    for (unsigned j = 0; j < interfaces[i]->naddrs; ++j)
      addresses.insert(interfaces[i]->addrs[j].addr);
    virDomainInterfaceFree(interfaces[i]);
  }
  std::free(static_cast<void*>(interfaces));
  return addresses;
}

// libvirt 9.0 has this source too, but fails with "wrong nlmsg len" on newer kernels.
std::set<std::string> ReadArpTable(const std::set<std::string>& macs) {
  std::set<std::string> addresses;
  std::ifstream table("/proc/net/arp");
  for (std::string line; std::getline(table, line);) {
    // IP address, type, flags, MAC address, mask and device. An entry without flags has expired.
    const std::vector<std::string> fields = absl::StrSplit(line, ' ', absl::SkipEmpty());
    if (fields.size() > 3 && fields[2] != "0x0" && macs.contains(fields[3]))
      addresses.insert(fields[0]);
  }
  return addresses;
}

}  // namespace

std::vector<std::string> ReadIpAddresses(virDomain* domain, const XmlNode& definition) {
  std::set<std::string> macs;
  for (const XmlNode& mac : definition.Select("devices/interface/mac/@address"))
    macs.insert(mac.Text());
  std::set<std::string> addresses;
  if (definition.Has("devices/interface[@type = 'network']")) addresses = ReadLeases(domain);
  if (addresses.empty() && !macs.empty()) addresses = ReadArpTable(macs);
  return {addresses.begin(), addresses.end()};
}

}  // namespace blixard::agent
