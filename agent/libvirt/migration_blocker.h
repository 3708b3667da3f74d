// Finds what keeps a guest from moving, so that dry runs and drains know of it. libvirt has no call
// that only checks a migration.
#ifndef BLIXARD_AGENT_LIBVIRT_MIGRATION_BLOCKER_H_
#define BLIXARD_AGENT_LIBVIRT_MIGRATION_BLOCKER_H_

#include <libvirt/libvirt.h>

#include <optional>
#include <string>

#include "agent/libvirt/xml.h"

namespace blixard::agent {

// Returns the target, such as "vda", of a QEMU or KVM domain's writable disk on a local file
// system. Empty if there is none, and nullopt if a missing or inaccessible file leaves that open.
std::optional<std::string> FindLocalDisk(const XmlNode& xml);

// Both take the XML of a running domain. They return a reason of at most 128 bytes, or nothing.
std::string FindUnmigratableDevice(const XmlNode& xml);
// Also considers its snapshots, and the file systems of its disks.
std::string FindMigrationBlocker(virDomain* domain, const XmlNode& xml);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_MIGRATION_BLOCKER_H_
