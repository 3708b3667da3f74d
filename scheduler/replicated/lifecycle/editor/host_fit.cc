#include "scheduler/replicated/lifecycle/editor/host_fit.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/operations/trial.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler::lifecycle {
namespace {

using Host = stored::HostRecord;

// Tenants choose the names of templates.
constexpr size_t kMaxCachedNeeds = 256;

uint32_t CapabilitiesToStart(const stored::GuestConfig& config) {
  return (config.user_data() != 0 ? Host::PROGRAMS : 0) |
         (config.mac_prefix() != 0 ? Host::MAC_PREFIX : 0);
}

// A VM that has never run has no disks yet if its template has a prepare program.
template <class Record>
HostNeeds ComputeNeeds(const LifecycleTable& table, const Record& vm) {
  const std::string& template_name = vm.options().template_name();
  const stored::GuestConfig& config = vm.config();
  const bool lacks_disks =
      config.never_ran() && table.index().preparing_hosts.contains(template_name);
  const bool has_policy = config.restart_policy() != stored::GuestConfig::ALWAYS;
  return {.template_name = template_name,
          .capabilities = CapabilitiesToStart(config) | (lacks_disks ? Host::PROGRAMS : 0) |
                          (has_policy ? Host::RESTART_POLICY : 0),
          .tenant = vm.tenant()};
}

absl::string_view SpellTenant(absl::string_view key) { return key.empty() ? kDefaultTenant : key; }

bool Permits(const Host::Template& offered, absl::string_view tenant) {
  return offered.tenants().empty() ||
         std::binary_search(offered.tenants().begin(), offered.tenants().end(),
                            SpellTenant(tenant));
}

std::string FindLackingTemplate(const Host& host, const HostNeeds& needs) {
  const std::string& name = needs.template_name;
  const auto found = std::ranges::find(host.templates(), name, &Host::Template::name);
  if (found == host.templates().end())
    return host.more_templates() ? "" : absl::StrCat("lacks template \"", name, "\"");
  if (!found->problem().empty())
    return absl::StrCat("cannot use template \"", name, "\": ", found->problem());
  if (needs.tenant && !Permits(*found, *needs.tenant)) {
    return absl::StrCat("does not permit tenant \"", SpellTenant(*needs.tenant),
                        "\" to use template \"", name, "\"");
  }
  if ((needs.capabilities & Host::PROGRAMS) != 0 && !found->prepares())
    return absl::StrCat("lacks a prepare program for template \"", name, "\"");
  return "";
}

}  // namespace

HostNeeds NeedsOf(const LifecycleTable& table, const VmRef& vm) {
  HostNeeds needs;
  if (vm.record != nullptr) {
    needs = ComputeNeeds(table, *vm.record);
  } else if (vm.submission != nullptr) {
    needs = ComputeNeeds(table, *vm.submission);
  }
  if (vm.spec != nullptr && vm.spec->huge_page_mib != 0) needs.capabilities |= Host::HUGE_PAGES;
  return needs;
}

HostNeeds NeedsToStart(const stored::VmRecord& vm) {
  return {.capabilities = CapabilitiesToStart(vm.config())};
}

HostNeeds NeedsToRestart(const stored::VmRecord& vm) {
  return {.template_name = vm.options().template_name(),
          .capabilities = CapabilitiesToStart(vm.config()),
          .tenant = vm.tenant()};
}

std::string FindLack(const LifecycleTable& table, NodeId node, const HostNeeds& needs) {
  if (needs.empty()) return "";
  // An owner can read the MAC address and follow a restart policy, but gets no user data.
  if (!HasAgent(table.node(node)))
    return (needs.capabilities & Host::PROGRAMS) != 0 ? "has no agent to run a prepare program"
                                                      : "";
  const uint32_t lacking = needs.capabilities & ~table.host(node).capabilities();
  if (lacking != 0) {
    return absl::StrCat("needs a newer agent for ",
                        (lacking & Host::PROGRAMS) != 0     ? "prepare programs"
                        : (lacking & Host::MAC_PREFIX) != 0 ? "MAC prefixes"
                        : (lacking & Host::HUGE_PAGES) != 0 ? "huge pages"
                                                            : "restart policies");
  }
  if (needs.template_name.empty() || !table.Has(RecordKind::kHost, static_cast<uint32_t>(node)))
    return "";
  return FindLackingTemplate(table.host(node), needs);
}

std::string FindObstacle(const LifecycleTable& table, NodeId node, const HostNeeds& needs) {
  const stored::NodeRecord& record = table.node(node);
  return StateOf(record) == NodeState::kUnhealthy
             ? absl::StrCat("is unhealthy: ", ProblemOf(record))
             : FindLack(table, node, needs);
}

bool IsForbiddenEverywhere(const LifecycleTable& table, const stored::Submission& request) {
  const std::string& name = request.options().template_name();
  if (!table.index().restricting_hosts.contains(name)) return false;
  bool is_permitted = false;
  table.records().Scan(RecordKind::kNode, 0, [&](const stored::Record& record) {
    if (!HasAgent(record.node())) return true;
    const NodeId node{static_cast<uint32_t>(record.id())};
    const Host& host = table.host(node);
    const auto found = std::ranges::find(host.templates(), name, &Host::Template::name);
    is_permitted = found != host.templates().end()
                       ? Permits(*found, request.tenant())
                       : host.more_templates() || !HasHostStatus(table, node);
    return !is_permitted;
  });
  return !is_permitted;
}

bool IsLastResort(const LifecycleTable& table, NodeId node, const std::string& template_name) {
  return !HasAgent(table.node(node)) && table.index().offering_hosts.contains(template_name);
}

std::string FindMacConflict(const LifecycleTable& table, const std::string& template_name,
                            size_t added) {
  const auto& macs = table.index().literal_macs;
  if (macs.empty()) return "";
  for (auto own = macs.lower_bound({template_name, ""});
       own != macs.end() && own->first.first == template_name; ++own) {
    const std::string& mac = own->first.second;
    const bool is_taken = std::ranges::any_of(macs, [&](const auto& other) {
      return other.first.second == mac && table.index().vms_by_template.contains(other.first.first);
    });
    if (!is_taken && added <= 1) continue;
    return absl::StrCat("template \"", template_name, "\" has the literal MAC address ", mac,
                        is_taken ? ", which another VM has" : ", which only one VM can have",
                        "; use a template with ${mac}");
  }
  return "";
}

UnfitRows::Rows UnfitRows::Find(const LifecycleTable& table, const Fleet& fleet, HostNeeds needs) {
  if (needs.empty() || (needs.capabilities == 0 && table.index().hosts == 0)) return nullptr;
  // All tenants share one result unless a host tells them apart.
  if (!table.index().restricting_hosts.contains(needs.template_name)) needs.tenant.reset();
  if (const auto cached = rows_.find(needs); cached != rows_.end()) return cached->second;
  if (rows_.size() >= kMaxCachedNeeds) rows_.clear();
  Bitmaps unfit;
  for (size_t row = 0; row < fleet.rows(); ++row) {
    if (!fleet.room(row).is_node()) continue;
    const std::string lack = FindLack(table, Fleet::IdOfRow(row), needs);
    // The agent's own words follow the colon, and may differ on every node.
    if (!lack.empty()) Exclude(unfit.by_lack[lack.substr(0, lack.find(": "))], row);
    if (lack.empty() && IsLastResort(table, Fleet::IdOfRow(row), needs.template_name))
      Exclude(unfit.last_resorts, row);
  }
  const bool all_fit = unfit.by_lack.empty() && unfit.last_resorts.empty();
  return rows_[needs] = all_fit ? nullptr : std::make_shared<Bitmaps>(std::move(unfit));
}

}  // namespace blixard::scheduler::lifecycle
