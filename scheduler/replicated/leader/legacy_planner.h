// Plans the entries of feature levels 0 and 1.
//
// These entries name only the node, and every replica derives the rest by the released rules in
// legacy/. So the leader runs the same rules, and uses the current scheduler only to choose nodes.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LEADER_LEGACY_PLANNER_H_
#define BLIXARD_SCHEDULER_REPLICATED_LEADER_LEGACY_PLANNER_H_

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "memory_optimization/buffer_pool.h"
#include "scheduler/replicated/format/command.h"
#include "scheduler/replicated/leader/plan_budget.h"
#include "scheduler/replicated/legacy/bodies.h"
#include "scheduler/replicated/planned/planned_state.h"
#include "scheduler/search/engine.h"

namespace blixard::scheduler {

// Adds what the templates in legacy/judge.h require of a state.
class LegacyPlanner : public PlannedState {
 public:
  using PlannedState::PlannedState;

  // As raft::Planner::Plan, after BeginEntry.
  size_t Plan(absl::Span<const absl::string_view> requests, const PlanBudget& budget,
              size_t max_remembered, memory::Buffer& payload);

  SharedNeeds NeedsOf(const VmKey& key) const { return FindVm(key).value().needs; }
  static std::string PlacedBefore(const RequestId& /*id*/) { return ""; }
  VmDecision DecisionOn(const Command& command, size_t position, const NewVm& vm,
                        const Claim& claim);
  NodeReasons ReasonsOf(const Command& /*command*/) const {
    return VmDecisions::GetReasons(decisions_);
  }

  absl::StatusOr<NodeId> AddNode(const NodeSpec& node) { return ledger().AddNode(node); }
  NodeId AddNode(absl::string_view name, const Resources& capacity) {
    return AddNode({.name = std::string(name), .capacity = capacity}).value();
  }
  absl::Status UpdateNode(const NodeSpec& node) { return ledger().UpdateNode(node); }
  void RemoveNode(NodeId node) { CHECK(ledger().RemoveNode(node).ok()); }
  absl::Status SetGroup(absl::string_view name, absl::string_view rules) {
    return SetEncodedGroup(ledger(), name, rules);
  }
  absl::Status SetQuota(absl::string_view tenant, absl::string_view quota) {
    return SetEncodedQuota(ledger(), tenant, quota);
  }
  absl::StatusOr<Claim> Resolve(const VmRequest& request) { return ledger().Resolve(request); }
  void Drop(const Claim& claim) { ledger().Drop(claim); }
  void PutVm(const VmKey& key, const Claim& claim, const NewVm& vm, VmPlacement placement);
  void CreateVm(const VmKey& key, const VmPlacement& placement);
  Ledger::Changed ResizeVm(const VmKey& key, const Claim& from, const Claim& to);
  void RelabelVm(const VmKey& key, absl::string_view labels) { SetLabels(FindVm(key)->id, labels); }
  static uint64_t MarkChanges() { return 0; }
  static void UndoChanges(uint64_t /*mark*/) {}

 private:
  Command Decide(absl::string_view bytes, size_t max_remembered);
  NodeId Choose(Claim claim, const NewVm& vm);
  NodeReasons Explain(Claim claim, const NewVm& vm);

  BodyScratch scratch_;
  // Of the current batch.
  std::string decisions_;
  std::optional<WorkBudget> work_;
  const PlanBudget* time_ = nullptr;
};

inline LegacyPlanner& Legacy(LegacyPlanner& state) { return state; }

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_LEADER_LEGACY_PLANNER_H_
