// Lists the CPU features of a host and of its guests. libvirt describes a CPU as a model with
// exceptions, and models of the same name differ between its versions, so it is asked to expand
// them.
#ifndef BLIXARD_AGENT_LIBVIRT_CPU_FEATURES_H_
#define BLIXARD_AGENT_LIBVIRT_CPU_FEATURES_H_

#include <libvirt/libvirt.h>

#include <string>
#include <vector>

#include "agent/libvirt/xml.h"

namespace blixard::agent {

// Sorted. A CPU's vendor counts as a feature, e.g. "vendor.Intel".
using CpuFeatures = std::vector<std::string>;

struct HostCpu {
  std::string domain_type{};  // "kvm", or "qemu" on a host without it
  CpuFeatures features{};     // that guests of this type can have; empty: unknown
};

// Unknown if the driver or the architecture has no feature lists.
HostCpu ReadHostCpu(virConnect* connection);

// `domain` is the XML of a running guest. The result is a subset of the host's features, so that an
// identical host always qualifies. Empty if it is unknown.
CpuFeatures ReadGuestCpu(virConnect* connection, const XmlNode& domain, const HostCpu& host);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_CPU_FEATURES_H_
