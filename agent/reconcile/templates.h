// The operator's templates and their programs, as reconciliation needs them.
#ifndef BLIXARD_AGENT_RECONCILE_TEMPLATES_H_
#define BLIXARD_AGENT_RECONCILE_TEMPLATES_H_

#include <stop_token>
#include <vector>

#include "absl/status/status.h"
#include "agent/reconcile/assignment.h"

namespace blixard::agent {

// Thread-safe.
class Templates {
 public:
  virtual ~Templates() = default;

  // By name. Cheap enough to poll.
  virtual std::vector<TemplateStatus> List() = 0;
  virtual bool HasPrepare(const Assignment& assignment) const = 0;
  // Both block until the program has ended, has timed out or was killed on request of `stop`.
  virtual absl::Status Prepare(const Assignment& assignment, const std::stop_token& stop) = 0;
  virtual absl::Status Release(const Assignment& assignment, const std::stop_token& stop) = 0;
};

}  // namespace blixard::agent

#endif  // BLIXARD_AGENT_RECONCILE_TEMPLATES_H_
