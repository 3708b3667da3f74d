#include "rpc/monitoring/problem_list.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

using v1::Problem;

// After a held restore, the subjects are the operator's work list.
int MaxSubjectsOf(Problem::Kind kind) {
  return kind >= Problem::UNCONFIRMED_NODE && kind <= Problem::ADOPTABLE_GUEST ? 1000 : 100;
}

// Those that end in a space are followed by their count.
absl::string_view SummaryOf(Problem::Kind kind) {
  switch (kind) {
    case Problem::MASS_FAILURE:
      return "A mass failure has paused automatic fencing and recovery";
    case Problem::DUPLICATED_VM:
      return "VMs of which two copies have run: ";
    case Problem::SILENT_NODE:
      return "Silent nodes: ";
    case Problem::UNHEARD_NODE:
      return "Unheard nodes: ";
    case Problem::REFUSED_NODE:
      return "Nodes that are not fenced because a replica refuses their agent: ";
    case Problem::DETECTION_PAUSED:
      return "Automatic fencing waits, because the cluster cannot tell a dead host from a refused "
             "one";
    case Problem::EXPIRING_CERTIFICATE:
      return "Certificates that expire soon or have expired: ";
    case Problem::FENCED_NODE:
      return "Fenced nodes: ";
    case Problem::UNHEALTHY_NODE:
      return "Unhealthy nodes: ";
    case Problem::UNREPORTED_NODE:
      return "Nodes that have not reported since the restore: ";
    case Problem::OVERFULL_NODE:
      return "Overfull nodes: ";
    case Problem::OVERLOADED_NODE:
      return "Nodes that stay overloaded: ";
    case Problem::LOW_STORAGE_SPACE:
      return "Nodes whose storage is almost full: ";
    case Problem::UNUSABLE_TEMPLATE:
      return "Nodes that cannot use a template: ";
    case Problem::OVERFULL_POOL:
      return "Overfull pools: ";
    case Problem::FAILED_VM:
      return "Failed VMs: ";
    case Problem::PAUSED_VM:
      return "Paused VMs: ";
    case Problem::BLOCKED_VM:
      return "Blocked VMs: ";
    case Problem::VIOLATED_GROUP:
      return "Groups that violate a rule: ";
    case Problem::BLOCKED_OPERATION:
      return "Blocked operations: ";
    case Problem::EXHAUSTED_RESERVE:
      return "Less than the failover reserve is free";
    case Problem::FENCING_PAUSED:
      return "An operator has paused automatic fencing";
    case Problem::UNKNOWN_GUESTS:
      return "Nodes that run unknown guests: ";
    case Problem::STOPPED_UNKNOWN_GUESTS:
      return "Nodes that have stopped unknown guests: ";
    case Problem::CONTESTED_NODE:
      return "Nodes that refuse a changed or second host: ";
    case Problem::UNCONFIRMED_NODE:
      return "Unconfirmed nodes, which are not fenced automatically: ";
    case Problem::UNCONFIRMED_VM:
      return "Unconfirmed VMs, which are not started, stopped or moved: ";
    case Problem::ADOPTABLE_GUEST:
      return "Guests that can be adopted: ";
    case Problem::DOWN_VM:
      return "VMs that should run and do not: ";
    case Problem::MISPLACED_VM:
      return "VMs whose node violates a required constraint: ";
    case Problem::UNRECOVERABLE_VM:
      return "VMs that cannot be recovered, because their disks are on a local file system: ";
    case Problem::FAILED_MAINTENANCE:
      return "Nodes that a rolling maintenance has left out of service: ";
    case Problem::FENCE_AWAITS_QUORUM:
      return "Nodes whose automatic fence would cost the quorum: ";
    case Problem::FAILED_FENCE:
      return "Nodes for which the fence command fails: ";
    case Problem::NODE_FENCING_PAUSED:
      return "Nodes whose automatic fencing is paused: ";
    case Problem::UNABSORBED_LOSS:
      return "Nodes whose loss the failover reserve would not absorb: ";
    default:
      return "Other problems: ";
  }
}

}  // namespace

void ProblemList::Add(Problem::Kind kind, absl::string_view name, absl::string_view message,
                      absl::string_view tenant) {
  Problem& problem = problems_[kind];
  problem.set_count(problem.count() + 1);
  if (name.empty() || problem.subjects_size() == MaxSubjectsOf(kind)) return;
  Problem::Subject& subject = *problem.add_subjects();
  subject.set_tenant(std::string(tenant));
  subject.set_name(std::string(name));
  subject.set_message(ValidText(message));
}

void ProblemList::CopyTo(v1::ListProblemsResponse& response) const {
  for (const auto& [kind, found] : problems_) {
    const absl::string_view summary = SummaryOf(kind);
    Problem& problem = *(IsNotice(kind) ? response.add_notices() : response.add_problems()) = found;
    problem.set_kind(kind);
    problem.set_summary(
        absl::StrCat(summary, summary.back() == ' ' ? absl::StrCat(problem.count()) : "", "."));
  }
}

}  // namespace blixard::rpc
