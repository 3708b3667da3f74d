#include "agent/reconcile/ownership.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace blixard::agent {

bool IsOwnMark(const Assignment& assignment, const std::string& mark) {
  return mark == assignment.owner_id || std::ranges::contains(assignment.inherited_owner_ids, mark);
}

std::string ExplainForeignGuest(const Assignment& assignment, const Guest& guest) {
  if (guest.state == GuestState::kAbsent || !guest.owner_id) return "";
  const std::string& mark = *guest.owner_id;
  if (mark.empty() ? assignment.claims_domain : IsOwnMark(assignment, mark)) return "";
  const bool may_be_restored = !mark.empty() && assignment.claims_domain;
  return absl::StrCat("the host's domain with VM ID ", Number(assignment.vm),
                      " belongs to another cluster", mark.empty() ? "" : ", with owner ID " + mark,
                      may_be_restored ? "; if this cluster was restored to replace it, run "
                                        "blixardctl cluster owner --inherit " +
                                            mark
                                      : "",
                      !may_be_restored && assignment.never_ran
                          ? "; delete the VM and create it again, which gives it another ID"
                          : "");
}

bool IsMarkDue(const Assignment& assignment, const Guest& guest) {
  if (assignment.owner_id.empty() || guest.owner_id != "") return false;
  return (assignment.action == Action::kRun && guest.state == GuestState::kRunning) ||
         (assignment.action == Action::kStop && guest.state == GuestState::kStopped);
}

}  // namespace blixard::agent
