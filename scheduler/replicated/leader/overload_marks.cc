#include "scheduler/replicated/leader/overload_marks.h"

#include <algorithm>
#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "scheduler/replicated/format/lifecycle.pb.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/store/lifecycle_table.h"

namespace blixard::scheduler {
namespace {

constexpr int kMaxOverloadChanges = 64;  // of one request

// Empty if the node is no problem. A node whose guests still get all that they demand is one only
// if the balancer would relieve it and cannot.
std::string ExplainOverload(const LifecycleTable& table, const OverloadFindings& findings,
                            const Overload& overload) {
  const bool is_marked = !table.node(overload.node).overload().empty();
  if (!overload.is_lasting && !is_marked) return "";
  const stored::Settings::BalancerMode mode = table.settings().balancer_mode();
  if (mode == stored::Settings::OFF) return overload.is_severe ? "the balancer is off" : "";
  if (findings.plan == nullptr) {
    return overload.is_severe || is_marked
               ? absl::StrCat("the balancer waits: ",
                              findings.waiting_for.substr(0, kMaxStatusMessageBytes))
               : "";
  }
  const auto& all = findings.plan->stuck_nodes;
  const auto stuck = std::ranges::lower_bound(all, overload.node, {}, &StuckNode::node);
  if (stuck != all.end() && stuck->node == overload.node)
    return overload.is_severe || !stuck->is_mild ? stuck->reason : "";
  if (mode == stored::Settings::RECOMMEND) return "the balancer only recommends moves";
  // Planned moves may fail, or be too few, in every round.
  return overload.is_severe || is_marked ? "the balancer is moving VMs off it" : "";
}

}  // namespace

// The texts have no measurements, so a lasting overload is logged once.
std::vector<std::string> ListOverloadChanges(const PlannedState& state,
                                             const OverloadFindings& findings, raft::Term term) {
  const LifecycleTable& table = state.lifecycle();
  std::map<NodeId, std::string> wanted;
  for (const uint64_t id : table.index().overloaded) {
    const NodeId node{static_cast<uint32_t>(id)};
    if (!findings.awaiting_samples.contains(node)) wanted.try_emplace(node);
  }
  for (const Overload& overload : findings.overloads) {
    const std::string reason = ExplainOverload(table, findings, overload);
    if (reason.empty()) continue;
    wanted[overload.node] = absl::StrCat(
        overload.is_of_memory ? "its memory use" : "its CPU demand", " stays high: ", reason);
  }
  std::erase_if(wanted,
                [&](const auto& each) { return each.second == table.node(each.first).overload(); });
  std::vector<std::string> bodies;
  stored::LifecycleRequest request;
  stored::LifecycleRequest::Reconcile& reconcile = *request.mutable_reconcile();
  reconcile.set_term(term.value);
  for (const auto& [node, text] : wanted) {
    stored::LifecycleRequest::Reconcile::Overload& change = *reconcile.add_overloads();
    change.set_node(static_cast<uint32_t>(node));
    change.set_registration(
        static_cast<uint64_t>(state.ledger().fleet().room(Fleet::RowOf(node)).registration));
    change.set_reason(text);
    if (reconcile.overloads_size() < kMaxOverloadChanges && node != wanted.rbegin()->first)
      continue;
    bodies.push_back(request.SerializeAsString());
    reconcile.clear_overloads();
  }
  return bodies;
}

}  // namespace blixard::scheduler
