#include "scheduler/replicated/lifecycle/editor/rehearsal.h"

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/lifecycle/editor/host_fit.h"

namespace blixard::scheduler::lifecycle {

std::string FindRehearsalHazard(const LifecycleTable& table, const Claimant& claimant,
                                const std::string& template_name) {
  if (!IsRehearsal(table) || claimant.vm >= table.cluster().owner().first_rehearsal_vm()) return "";
  for (const stored::HostRecord::Template& each : table.host(claimant.node).templates()) {
    if (each.name() != template_name || !each.outdated()) continue;
    return absl::StrCat("has outdated programs for template \"", template_name,
                        "\", with which a rehearsal would use the original's disks; replace them");
  }
  // An agent would use a template that is being installed before it has reported its programs.
  HostNeeds needs = {.template_name = template_name};
  if (claimant.config.prepared()) needs.capabilities = stored::HostRecord::PROGRAMS;
  return FindLack(table, claimant.node, needs);
}

}  // namespace blixard::scheduler::lifecycle
