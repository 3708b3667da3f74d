// The applied state plus everything this leader has planned and not yet seen applied: its own copy
// of the ledger, and what is in flight laid over the applied VMs and requests. Judge (judge.h) runs
// on it as it does on ClusterState; where that reads what a leader decided, this one decides.
//
// Used by the planning thread only; what it asks of the applied state it asks under that one's
// lock, one question at a time. That is enough although entries are applied meanwhile: what is in
// flight for a key always includes the last planned change of it, and a key with nothing in flight
// does not change.
#ifndef BLIXARD_SCHEDULER_REPLICATED_PLANNED_STATE_H_
#define BLIXARD_SCHEDULER_REPLICATED_PLANNED_STATE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "raft/core/types.h"
#include "raft/runtime/log_clock.h"
#include "raft/runtime/repeat_terms.h"
#include "scheduler/core/scheduler.h"
#include "scheduler/model/names.h"
#include "scheduler/model/resources.h"
#include "scheduler/model/types.h"
#include "scheduler/replicated/cluster_state.h"
#include "scheduler/replicated/command.h"
#include "scheduler/replicated/inflight_map.h"
#include "scheduler/replicated/known_needs.h"
#include "scheduler/replicated/outcome.h"
#include "scheduler/replicated/placement_state_machine.h"
#include "scheduler/replicated/plan_budget.h"
#include "scheduler/replicated/request.h"
#include "scheduler/replicated/request_record.h"
#include "scheduler/replicated/vm_batch.h"
#include "scheduler/replicated/vm_key.h"
#include "scheduler/replicated/vm_table.h"
#include "scheduler/state/ledger.h"

namespace blixard::scheduler {

class PlannedState {
 public:
  // `applied` must outlive it. `scores` speak against nodes beside what requests say.
  explicit PlannedState(const PlacementStateMachine& applied, std::vector<CustomScore> scores = {});

  // Becomes what is applied, with nothing in flight.
  void CopyApplied();

  // What follows goes into the entry at `index`; forgets what has been applied. Indexes rise
  // (CHECKed).
  void BeginEntry(raft::LogIndex index);

  // Whether the group was raised to feature level 1, as BeginEntry found it. What was in flight
  // then was planned by the older rules and is applied by the newer ones, under which more is
  // remembered: a request that only the older had forgotten holds room in this plan until the term
  // ends.
  bool raised() const { return raised_; }

  // Of what is applied; then that of the entry, which replicas will have when they apply it.
  raft::LogTime time() const { return time_; }
  void AdvanceTo(raft::LogTime time) { time_ = std::max(time_, time); }

  // Whether one more request may be remembered: there are fewer, with what is in flight, or some
  // are over and make room. Only when raised.
  bool HasRoom(size_t max_remembered) const;

  // Forgets everything planned. CopyApplied() comes next.
  void Clear();

  // What Judge asks.
  std::optional<Outcome> Recall(const Command& command) const;
  std::optional<Outcome> FindOutcome(const RequestId& id) const;
  std::optional<KnownVm> FindVm(const VmKey& key) const;
  const Ledger& ledger() const { return scheduler_->ledger(); }
  size_t vm_count() const { return vm_count_; }
  VmId next_vm_id() const { return next_vm_id_; }
  RegistrationId last_known_by_row() const { return last_known_by_row_; }
  const ClusterLimits& limits() const { return limits_; }
  KnownNeeds& known_needs() { return known_needs_; }
  static SharedNeeds NeedsOf(const KnownVm& vm) { return vm.needs; }
  static std::string PlacedBefore(const RequestId& /*id*/) { return ""; }  // nobody is told here

  // The node that is best for a VM, or why there is none.
  absl::StatusOr<Scheduler::Choice> Choose(const VmRequest& request) {
    return scheduler_->Find(request);
  }
  // The decisions on the VMs of a batch, one after the other; then all of them.
  // Once `budget` is exhausted the remaining VMs are deferred. It outlives the batch.
  void BeginBatch(size_t vms, const PlanBudget* budget = nullptr) {
    VmDecisions::Reset(vms, decisions_);
    budget_ = budget;
    has_searched_ = false;
  }
  VmDecision DecisionOn(const Command& command, size_t position, const NewVm& vm,
                        const Claim& claim);
  NodeReasons ReasonsOf(const Command& /*command*/) const {
    return VmDecisions::GetReasons(decisions_);
  }
  absl::string_view decisions() const { return decisions_; }

  // What Execute does.
  absl::StatusOr<NodeId> AddNode(const NodeSpec& node) { return scheduler_->AddNode(node); }
  NodeId AddNode(absl::string_view name, const Resources& capacity);
  absl::Status UpdateNode(const NodeSpec& node) { return scheduler_->UpdateNode(node); }
  void RemoveNode(NodeId node);
  absl::Status SetGroup(absl::string_view name, absl::string_view rules);
  absl::Status SetQuota(absl::string_view tenant, absl::string_view quota);
  absl::StatusOr<Claim> Resolve(const VmRequest& request) {
    return scheduler_->ledger().Resolve(request);
  }
  void Drop(const Claim& claim) { scheduler_->ledger().Drop(claim); }
  void PutVm(const VmKey& key, const Claim& claim, const NewVm& vm, VmPlacement placement);
  void EraseVm(const VmKey& key, const Claim& claim, const VmPlacement& placement);
  Ledger::Changed ResizeVm(const VmKey& key, const Claim& from, const Claim& to, const NewVm& vm);
  static void RelabelVm(const VmKey& /*key*/, absl::string_view /*labels*/) {}  // decides nothing
  void CreateVm(const VmKey& key, const VmPlacement& placement);
  void Record(const Command& command, const Outcome& outcome, absl::string_view details = {});
  static uint64_t MarkChanges() { return 0; }
  static void UndoChanges(uint64_t /*mark*/) {}

  // Names and requests in flight.
  size_t inflight() const { return vms_.size() + requests_.size(); }

 private:
  struct VmName {
    InlineName tenant{};
    InlineName name{};

    friend bool operator==(const VmName&, const VmName&) = default;
  };
  static uint32_t HashOf(const VmKey& key);
  void SetVm(const VmKey& key, const std::optional<KnownVm>& vm);

  // A request in flight, or what is known of a client, which stands under the number 0.
  struct PlannedRequest {
    uint64_t position = 0;  // in the table below level 1
    KnownRequest known{};
    raft::ClientNote client{};
    raft::KeepingTime keep{};
  };

  raft::LogIndex LookAtRequests();  // and how far that is applied
  const PlannedRequest* FindInflight(const RequestId& id) const;
  std::optional<KnownRequest> FindKnown(const RequestId& id) const;
  std::optional<raft::ClientNote> FindClient(uint64_t client_id) const;
  std::optional<Outcome> FindInTable(const RequestId& id) const;
  bool IsForgotten(uint64_t position) const;  // by the time this entry is applied

  const PlacementStateMachine& applied_;
  ClusterLimits limits_;
  const std::vector<CustomScore> scores_;
  raft::LogIndex index_;                // of the entry being planned
  std::optional<Scheduler> scheduler_;  // never empty
  mutable KnownNeeds known_needs_;
  std::string decisions_;     // of the batch being planned; keeps its room
  mutable std::string text_;  // the same
  const PlanBudget* budget_ = nullptr;
  bool has_searched_ = false;  // every batch gets one search, so retries make progress
  size_t vm_count_ = 0;
  VmId next_vm_id_{1};
  uint64_t next_position_ = 0;  // of the request table, below level 1
  bool raised_ = false;
  RegistrationId last_known_by_row_ = kNoRegistration;
  raft::LogTime time_;
  size_t remembered_ = 0;                            // in what is applied, as BeginEntry found it
  InflightMap<VmName, std::optional<KnownVm>> vms_;  // no value: deleted
  InflightMap<RequestId, PlannedRequest> requests_;
};

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_PLANNED_STATE_H_
