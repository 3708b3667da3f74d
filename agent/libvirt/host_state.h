// Finds what only a domain's host knows about it, and a new definition from the template would
// lose.
#ifndef BLIXARD_AGENT_LIBVIRT_HOST_STATE_H_
#define BLIXARD_AGENT_LIBVIRT_HOST_STATE_H_

#include <string>

#include "agent/libvirt/xml.h"

namespace blixard::agent {

// Notes in the agent's metadata element what later calls compare the domain with.
void RecordBaseline(const XmlNode& domain, const XmlNode& metadata);

// Names a writable disk of the definition that the agent did not give it, as "vda: SOURCE". It is
// empty if there is none. Disks that `instance`, the current template, has do not count. Agents
// of 0.2.0 recorded no disks, so without either, only an overlay counts. Those of 0.3.0 recorded
// no servers, so only `instance` can show that one has changed.
std::string FindChangedDisk(const XmlNode& domain, const XmlNode* instance = nullptr);

// Whether libvirt keeps this state in its default directory, and the template did not declare that
// to be shared.
bool HasLocalFirmware(const XmlNode& domain);
bool HasLocalTpm(const XmlNode& domain);

// E.g. "firmware variables", or empty.
std::string DescribeLocalState(const XmlNode& domain);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_HOST_STATE_H_
