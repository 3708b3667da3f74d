// Reads the decisions that this daemon wrote before it recorded the scheduler's changes. They stay
// in existing logs. A new daemon does not need this file.
#ifndef CLUSTER_DAEMON_OLD_DECISIONS_H_
#define CLUSTER_DAEMON_OLD_DECISIONS_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "scheduler/core/scheduler.h"

// Books the decision, and returns its response. An error changes nothing.
absl::StatusOr<absl::string_view> ApplyOldDecision(absl::string_view decision,
                                                   blixard::scheduler::Scheduler& scheduler,
                                                   blixard::scheduler::Scheduler::OnVm on_vm);

#endif  // CLUSTER_DAEMON_OLD_DECISIONS_H_
