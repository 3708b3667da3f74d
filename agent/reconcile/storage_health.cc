#include "agent/reconcile/storage_health.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"

namespace blixard::agent {
namespace {

bool StallsGuests(const StorageStatus& storage, const std::vector<DefinedGuest>& guests) {
  return !storage.faults.empty() && std::ranges::any_of(guests, [&](const DefinedGuest& guest) {
    return !guest.is_stopped &&
           (guest.template_name.empty() || storage.faults.contains(guest.template_name));
  });
}

bool HasWorkingTemplate(const HostStatus& host, const StorageStatus& storage) {
  return host.templates && std::ranges::any_of(*host.templates, [&](const TemplateStatus& each) {
           return each.problem.empty() && !storage.faults.contains(each.name);
         });
}

}  // namespace

HostStatus AddStorageHealth(HostStatus host, const StorageStatus& storage,
                            const std::vector<DefinedGuest>& guests) {
  host.low_space = storage.low_space;
  const bool stalls_guests = StallsGuests(storage, guests);
  std::set<std::string> faults;  // templates can share one
  if (stalls_guests || !host.problem.empty() || !HasWorkingTemplate(host, storage)) {
    for (const auto& [name, fault] : storage.faults) faults.insert(fault);
  } else {
    for (TemplateStatus& each : *host.templates) {
      each.has_storage_fault = storage.faults.contains(each.name);
      if (each.has_storage_fault) each.problem = storage.faults.at(each.name);
    }
  }
  // The storage comes first, as the likely cause of the host's other problem.
  std::vector<std::string> problems(faults.begin(), faults.end());
  if (stalls_guests) problems.emplace_back("repair it, since the guests that use it are stalled");
  problems.push_back(storage.problem);
  problems.push_back(host.problem);
  std::erase(problems, "");
  host.problem = absl::StrJoin(problems, "; ");
  return host;
}

}  // namespace blixard::agent
