// Ownership and error handling for libvirt's C API.
#ifndef BLIXARD_AGENT_LIBVIRT_CONNECTION_H_
#define BLIXARD_AGENT_LIBVIRT_CONNECTION_H_

#include <libvirt/libvirt.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/libvirt/domain_xml.h"
#include "agent/libvirt/xml.h"

namespace blixard::agent {

struct LibvirtDeleter {
  void operator()(virConnect* connection) const { virConnectClose(connection); }
  void operator()(virDomain* domain) const { virDomainFree(domain); }
};
using Connection = std::unique_ptr<virConnect, LibvirtDeleter>;
using Domain = std::unique_ptr<virDomain, LibvirtDeleter>;  // keeps its connection open

// This thread's last libvirt error, as "cannot ACTION: ...". kNotFound means that libvirt responded
// and has no such domain; every other error is kUnavailable.
absl::Status LastError(const char* action);
// Convert the results of libvirt calls. TakeString frees `text`.
absl::Status ToStatus(int result, const char* action);
absl::StatusOr<std::string> TakeString(char* text, const char* action);

absl::StatusOr<Connection> Connect(const std::string& uri);
absl::StatusOr<std::vector<Domain>> ListDomains(virConnect* connection, unsigned flags);
absl::StatusOr<XmlDocument> ReadXml(virDomain* domain, unsigned flags);

// kNotFound if the domain is gone or does not belong to an agent.
absl::StatusOr<Ownership> ReadOwnership(virDomain* domain);
// Adds the mark to an agent's definition and to its running guest, which it does not disturb.
absl::Status MarkDomain(virDomain* domain, const std::string& owner_id);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_CONNECTION_H_
