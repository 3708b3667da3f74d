// The differences between a held restore and the hosts, each with the command that settles it.
#include <cstdint>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "rpc/monitoring/problem_checks.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/lifecycle/editor/unconfirmed.h"
#include "scheduler/replicated/lifecycle/planning/next_step.h"
#include "scheduler/replicated/store/lifecycle_table.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::rpc {
namespace {

// The name comes from the host, and an operator will paste the command into a shell.
std::string NameToAdopt(const scheduler::stored::UnknownGuest& guest) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(guest.name(), absl::MaxSplits('/', 1));
  const bool is_valid = scheduler::IsValidName(parts.first) &&
                        scheduler::IsValidName(parts.second) && !parts.first.starts_with('-');
  return is_valid ? guest.name() : "TENANT/NAME";
}

std::string AdviseAdoption(const scheduler::stored::UnknownGuest& guest, absl::string_view node) {
  return absl::StrCat("not recorded, found ", guest.stopped() ? "stopped" : "running",
                      "; run blixardctl vm adopt ", NameToAdopt(guest), " --node ", node, " --id ",
                      guest.vm(), guest.vcpu_milli() == 0 ? " --vcpu VCPUS --memory-gib GIB" : "",
                      guest.template_name().empty() ? " --template TEMPLATE" : "");
}

// The request of a preempted VM cannot be cancelled, and the VMs of a gang cannot be deleted.
std::string AdviseOnRequest(const scheduler::stored::Operation& request,
                            const scheduler::stored::Record& record) {
  const std::string command =
      record.submission().vm() == 0
          ? absl::StrCat("operation cancel ", record.id())
          : absl::StrCat("vm delete ", request.tenant(), request.tenant().empty() ? "" : "/",
                         request.subject(), " --keep-disks");
  return absl::StrCat("recorded as pending; run blixardctl ", command,
                      " if it was placed or cancelled since, and then cluster release-restored");
}

}  // namespace

void AddRestoreProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                        ProblemList& list) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  const scheduler::Fleet& fleet = state.ledger().fleet();
  const scheduler::stored::NodeRecord& record = table.node(node);
  const absl::string_view name = fleet.name(node);
  const bool is_absent =
      !record.fenced() && (record.awaits_report() || scheduler::IsOverdue(record));
  if (is_absent && scheduler::lifecycle::IsNodeUnconfirmed(table, node)) {
    list.Add(v1::Problem::UNCONFIRMED_NODE, name,
             absl::StrCat(
                 "recorded with an agent, which does not report; start that if its host answers; ",
                 AdviseOnFailedHost(fleet, table, node, scheduler::lifecycle::MassFailure::kNo)));
  }
  for (const uint64_t id : scheduler::IdsOf(table.index().unconfirmed_by_node, node)) {
    list.Add(v1::Problem::UNCONFIRMED_VM, table.vm(id).name(),
             scheduler::lifecycle::ExplainUnconfirmed(table, fleet, id), table.vm(id).tenant());
  }
  if (!table.cluster().has_last_kept_registration()) return;
  for (const scheduler::stored::UnknownGuest& guest : record.unknown_guests()) {
    if (!table.Has(scheduler::RecordKind::kVm, guest.vm()) &&
        !scheduler::IsForeignMark(table, guest.owner_id()))
      list.Add(v1::Problem::ADOPTABLE_GUEST, name, AdviseAdoption(guest, name));
  }
}

void AddHeldRequests(const scheduler::ClusterState& state, ProblemList& list) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  table.records().Scan(scheduler::RecordKind::kSubmission, 0,
                       [&](const scheduler::stored::Record& record) {
                         if (!scheduler::lifecycle::IsRequestHeld(table, record.id())) return false;
                         const scheduler::stored::Operation& request = table.operation(record.id());
                         if (request.kind() != scheduler::stored::Operation::PLACE) return true;
                         list.Add(v1::Problem::UNCONFIRMED_VM, request.subject(),
                                  AdviseOnRequest(request, record), request.tenant());
                         return true;
                       });
}

}  // namespace blixard::rpc
