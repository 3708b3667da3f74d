// Validates the libvirt URIs at which hosts accept migrations.
//
// The source's libvirtd opens a URI that another node supplied. libvirt URIs can name a command to
// run or disable certificate checks, so only plain addresses pass.
#ifndef BLIXARD_AGENT_LIBVIRT_MIGRATION_URI_H_
#define BLIXARD_AGENT_LIBVIRT_MIGRATION_URI_H_

#include <string>

#include "absl/status/statusor.h"

namespace blixard::agent {

// Returns the scheme of qemu+{tls,ssh,tcp}://[USER@]HOST[:PORT]/{system,session} or of
// qemu+unix:///session?socket=PATH. Errors: kInvalidArgument.
absl::StatusOr<std::string> ParseMigrationScheme(const std::string& uri);

// The HOST of a valid URI, with brackets if it has them. Empty for qemu+unix.
std::string MigrationHostOf(const std::string& uri);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_LIBVIRT_MIGRATION_URI_H_
