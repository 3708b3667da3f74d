// Loads the operator's domain templates, which docs/agent.md describes.
#ifndef BLIXARD_AGENT_LIBVIRT_DOMAIN_TEMPLATE_H_
#define BLIXARD_AGENT_LIBVIRT_DOMAIN_TEMPLATE_H_

#include <string>

#include "absl/status/statusor.h"
#include "agent/libvirt/xml.h"
#include "agent/reconcile/assignment.h"

namespace blixard::agent {

// Reads DIRECTORY/NAME.xml (up to 1 MiB) and expands its variables, which derive only from the VM
// ID. Errors: kNotFound; kPermissionDenied if it does not list the VM's tenant; kInvalidArgument,
// including for a writable disk that all VMs of the template would share.
absl::StatusOr<XmlDocument> LoadTemplate(const std::string& directory,
                                         const Assignment& assignment);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_DOMAIN_TEMPLATE_H_
