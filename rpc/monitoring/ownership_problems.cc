// The problems of a node whose host or guests the cluster cannot account for.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/types/span.h"
#include "rpc/monitoring/problem_checks.h"
#include "scheduler/replicated/store/ownership.h"

namespace blixard::rpc {
namespace {

std::string ListGuestIds(absl::Span<const uint64_t> ids) {
  constexpr size_t kMaxIds = 10;
  return absl::StrCat("VM IDs ", absl::StrJoin(ids.subspan(0, kMaxIds), ", "),
                      ids.size() > kMaxIds ? ", ..." : "");
}

// An agent that has joined withholds its report while it cannot tell a guest's state, and says why.
std::string ExplainMissingReport(const scheduler::ClusterState& state, scheduler::NodeId node) {
  if (state.lifecycle().node(node).report_sequence() == 0) return "";
  for (const uint32_t slot : state.vms().SlotsOn(node)) {
    const auto& vm = state.lifecycle().vm(static_cast<uint64_t>(state.vms().at(slot).placement.id));
    if (scheduler::NodeId{vm.message_node()} == node && !vm.options().template_name().empty())
      return absl::StrCat("VM ", vm.tenant(), vm.tenant().empty() ? "" : "/", vm.name(), ": ",
                          vm.message());
  }
  return "";
}

std::string ExplainRefusedHost(const scheduler::stored::NodeRecord& node, absl::string_view name) {
  const bool has_same_id = node.refused_host_id() == node.host_id();
  if (has_same_id && !scheduler::HasRefusedClone(node)) {
    return absl::StrCat("host ", node.host_id(),
                        " is refused, because its network cards have changed; if it is the same "
                        "host, run blixardctl node rebind ",
                        name, "; if it is a clone, rename it");
  }
  return absl::StrCat("host ", node.refused_host_id(), has_same_id ? " on other hardware" : "",
                      " is refused; rename it, or if it replaces ",
                      has_same_id ? "the original" : "host " + node.host_id(),
                      ", run blixardctl node rebind ", name);
}

}  // namespace

void AddOwnershipProblems(const scheduler::ClusterState& state, scheduler::NodeId node,
                          ProblemList& list) {
  const scheduler::LifecycleTable& table = state.lifecycle();
  const scheduler::stored::NodeRecord& record = table.node(node);
  const absl::string_view name = state.ledger().fleet().name(node);
  if (table.unreported_nodes().contains(static_cast<uint64_t>(node)))
    list.Add(v1::Problem::UNREPORTED_NODE, name, ExplainMissingReport(state, node));
  if (!record.unknown_vms().empty())
    list.Add(v1::Problem::UNKNOWN_GUESTS, name, ListGuestIds(record.unknown_vms()));
  std::vector<uint64_t> stopped;
  for (const scheduler::stored::UnknownGuest& guest : record.unknown_guests()) {
    if (guest.stopped() && IsUnaccounted(table, guest)) stopped.push_back(guest.vm());
  }
  if (!stopped.empty()) list.Add(v1::Problem::STOPPED_UNKNOWN_GUESTS, name, ListGuestIds(stopped));
  if (!scheduler::FindRefusedHost(record, state.EstimateTime().value).empty()) {
    list.Add(v1::Problem::CONTESTED_NODE, name, ExplainRefusedHost(record, name));
  }
}

}  // namespace blixard::rpc
