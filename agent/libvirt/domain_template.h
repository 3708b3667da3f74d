// Loads the operator's domain templates, which docs/agent.md describes.
#ifndef BLIXARD_AGENT_LIBVIRT_DOMAIN_TEMPLATE_H_
#define BLIXARD_AGENT_LIBVIRT_DOMAIN_TEMPLATE_H_

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/libvirt/xml.h"
#include "agent/reconcile/assignment.h"

namespace blixard::agent {

// Reads DIRECTORY/NAME.xml (up to 1 MiB) and expands its variables, which no tenant
// chooses. Errors: kNotFound; kPermissionDenied if it does not list the VM's tenant;
// kInvalidArgument, including for a writable disk or firmware store that all VMs of the template
// would share.
absl::StatusOr<XmlDocument> LoadTemplate(const std::string& directory,
                                         const Assignment& assignment);

// Says why no VM could use the template. Only libvirt can tell whether it accepts the result.
absl::Status CheckTemplate(const std::string& directory, const std::string& name);

// The paths of the VM's own disks and firmware variables. The template need only be well-formed,
// since a VM that may no longer use it still has them.
absl::StatusOr<std::vector<std::string>> ListVmFiles(const std::string& directory,
                                                     const Assignment& assignment);

// The directories that hold those files for all VMs: each absolute path, cut at the last slash
// before its first variable. Empty if the template is not well-formed.
std::set<std::string> ListVmDirectories(const std::string& directory, const std::string& name);

// The directory in <marks>, or empty. As above, the template need only be well-formed.
absl::StatusOr<std::string> FindMarkDirectory(const std::string& directory,
                                              const std::string& name);

// Whether its VMs have disks of their own, and it has no <marks>.
bool LacksMarkDirectory(const std::string& directory, const std::string& name);

// The MAC addresses that all VMs of the template would share, as libvirt prints them.
std::vector<std::string> ListLiteralMacs(const std::string& directory, const std::string& name);

// The tenants that may use the template. Empty if all may, or if it is not well-formed.
std::vector<std::string> ListTemplateTenants(const std::string& directory, const std::string& name);

// Whether any template backs its guests with huge pages on its own.
bool AnyTemplateHasHugePages(const std::string& directory);

// Tenants choose the name, so it must not lead out of the directory.
bool IsValidTemplateName(const std::string& name);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_DOMAIN_TEMPLATE_H_
