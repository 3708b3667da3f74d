// The devices through which users reach a guest: its network interfaces and its console.
#ifndef BLIXARD_AGENT_LIBVIRT_GUEST_DEVICES_H_
#define BLIXARD_AGENT_LIBVIRT_GUEST_DEVICES_H_

#include <string>

#include "agent/libvirt/xml.h"

namespace blixard::agent {

// Gives each interface without an address the VM's `mac_address`, with the interface's position
// added to the third byte. libvirt would pick another one at each start. Guests depend on the
// result, so it must never change.
void AddMacAddresses(const XmlNode& domain, const std::string& mac_address);

// A shell command for the domain's host that leads to its serial console, or else to its display.
// Empty if it has neither.
std::string ConsoleCommand(const XmlNode& domain, const std::string& libvirt_uri);

// The file that gets the output of the serial console, or empty.
std::string FindBootLog(const XmlNode& domain);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_GUEST_DEVICES_H_
