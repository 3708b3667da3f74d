// Reads the ownership marks beside a VM's disks, so that they hold whatever programs a template has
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

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_DISK_MARKS_H_
