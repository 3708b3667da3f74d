// Predicts the refusals of a live migration, so that dry runs and drains know of them. libvirt has
// no call that only checks.
#ifndef BLIXARD_AGENT_LIBVIRT_MIGRATION_BLOCKER_H_
#define BLIXARD_AGENT_LIBVIRT_MIGRATION_BLOCKER_H_

#include <libvirt/libvirt.h>

#include <string>

#include "agent/libvirt/xml.h"

namespace blixard::agent {

// Both take the XML of a running domain. They return a reason of at most 128 bytes, or nothing.
std::string FindUnmigratableDevice(const XmlNode& xml);
// Also considers its snapshots, and the file systems of its disks.
std::string FindMigrationBlocker(virDomain* domain, const XmlNode& xml);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_MIGRATION_BLOCKER_H_
