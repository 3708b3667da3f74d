// The ownership marks of a VM's disks, which hold whatever programs a template has
// (docs/ownership.md).
#ifndef BLIXARD_AGENT_DISK_MARKS_H_
#define BLIXARD_AGENT_DISK_MARKS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "agent/reconcile/assignment.h"

namespace blixard::agent {

// Looks for ID.owner in the directory of each of `files`. Errors: kAlreadyExists for another
// cluster's mark; kUnavailable if a mark cannot be read within `timeout`.
absl::Status CheckDiskMarks(const Assignment& assignment, const std::vector<std::string>& files,
                            absl::Duration timeout);

// For disks that no program marks, such as block devices. Atomically writes the owner ID to
// DIRECTORY/ID.cluster unless that exists, and then checks it as above. A missing directory is an
// error. kAlreadyExists also if there is no mark, but one of `new_files` exists. Both functions do
// nothing if `directory` is empty.
absl::Status ClaimDisks(const Assignment& assignment, const std::string& directory,
                        const std::vector<std::string>& new_files, absl::Duration timeout);
// Removes that mark, once ClaimDisks and the release have succeeded.
absl::Status RemoveDiskClaim(VmId vm, const std::string& directory, absl::Duration timeout);

// kAlreadyExists, which names it, if a release has left one of `files`; kUnavailable as above.
absl::Status CheckDisksAreGone(const std::vector<std::string>& files, absl::Duration timeout);

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_DISK_MARKS_H_
