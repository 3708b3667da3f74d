// The parts of a domain's XML that the agent owns: identity, size, huge pages, NUMA cells, GPUs and
// metadata.
#ifndef BLIXARD_AGENT_LIBVIRT_DOMAIN_XML_H_
#define BLIXARD_AGENT_LIBVIRT_DOMAIN_XML_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/libvirt/xml.h"
#include "agent/reconcile/assignment.h"
#include "agent/reconcile/host.h"

namespace blixard::agent {

std::string DomainName(VmId vm);

// The prefix that a UUID of the agent's was made with, or 0.
uint32_t MacPrefixOf(const std::string& uuid);

struct Ownership {
  VmId vm{};
  uint64_t generation = 0;
  std::string owner_id{};  // of its cluster; empty: unmarked
};

// Nullopt unless the metadata element matches the domain's name: a clone has the metadata, too.
std::optional<Ownership> FindOwnership(const XmlNode& metadata, const std::string& domain_name);

// Completes a template. Errors: kUnimplemented for a GPU share; kFailedPrecondition for a cell or
// GPU that the host lacks.
absl::Status ApplyAssignment(const XmlNode& domain, const Assignment& assignment, const Host& host);

// Binds the memory to `cells`, and unpins the vCPUs. The source of a migration uses this with the
// target's cells, since only the target knows their CPUs.
void BindToCells(const XmlNode& domain, const std::vector<uint32_t>& cells);

// For each vCPU, the comma-separated host CPUs that it may use. Empty if the VM has no cells.
absl::StatusOr<std::vector<std::string>> ComputeVcpuPins(const Assignment& assignment,
                                                         const Host& host);

// kUnimplemented, naming the difference, if the running domain needs a restart to match.
absl::Status CheckUnchanged(const XmlNode& domain, const Assignment& assignment);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_DOMAIN_XML_H_
