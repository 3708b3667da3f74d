// The one writer of the planned state. Each method changes that state, records the change in the
// decision, which replicas apply without deciding anything again, and wakes whatever waits for it.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_EDITOR_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_EDITOR_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/planners/explain.h"
#include "scheduler/planners/place.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/replicated/lifecycle/editor/controller_state.h"
#include "scheduler/replicated/lifecycle/editor/event_recorder.h"
#include "scheduler/replicated/lifecycle/editor/vm_ref.h"
#include "scheduler/replicated/planned/planned_state.h"

namespace blixard::scheduler::lifecycle {

// A placed VM, with a copy of its record.
struct PlacedVmRecord {
  KnownVm vm{};
  stored::VmRecord record{};

  uint64_t id() const { return static_cast<uint64_t>(vm.id); }
  VmKey key() const { return {record.tenant(), record.name()}; }
  VmRef ref() const {
    return {.spec = vm.needs ? &vm.needs->vm : nullptr,
            .record = &record,
            .id = id(),
            .node = vm.node,
            .name = record.name()};
  }
};

// The outcome of a command. Unless the code is kOk, nothing has changed.
struct Result {
  OutcomeCode code = OutcomeCode::kOk;
  // Cut to kMaxMessageBytes, and not remembered for retries. Empty: the code's generic message.
  // Except for RequestOp::kLifecycle, the client sees it after "cannot ACTION NAME: ".
  std::string message{};
  uint64_t id = 0;  // of the operation or incarnation; of several operations, the highest
  BatchStop batch_stop = BatchStop::kNone;
  uint32_t retry_seconds = 0;  // as in Outcome
  VmId first_vm = kNoVm;       // likewise

  bool ok() const { return code == OutcomeCode::kOk; }
};

template <class... Parts>
Result Refuse(OutcomeCode code, const Parts&... message) {
  return {.code = code, .message = absl::StrCat(message...)};
}

// For a VM that is being migrated or preempted, which ends by itself.
template <class... Parts>
Result RefuseForNow(const Parts&... message) {
  return {
      .code = OutcomeCode::kUnsuitable, .message = absl::StrCat(message...), .retry_seconds = 5};
}

// For a search that CommandContext::is_cancelled has ended, and that so says nothing about room.
inline Result RefuseOutOfTime() {
  return Refuse(OutcomeCode::kBusy, "the leader ran out of time while planning it");
}

inline constexpr absl::string_view kInvalidTransition =
    "an internal check refused a change of a VM's state; see the leader's log";

OutcomeCode CodeOf(Decision::Verdict verdict);
using scheduler::CodeOf;

// What one command works with. All of it outlives the editor.
struct CommandContext {
  const Request& request;
  PlannedState& state;
  ControllerState& controller_state;
  stored::Decision& decision;
  VmBatchReader& batch;  // reused buffer
  absl::FunctionRef<bool()> is_cancelled;
};

// Lives for one command. It allocates nothing to create or delete a VM that has no record.
class Editor {
 public:
  // `command` is the body of a RequestOp::kLifecycle, and otherwise empty.
  Editor(const CommandContext& context, const stored::LifecycleRequest& command);
  Editor(const Editor&) = delete;
  Editor& operator=(const Editor&) = delete;
  ~Editor();

  const CommandContext& context() const { return context_; }
  const Request& request() const { return context_.request; }
  const stored::LifecycleRequest& command() const { return command_; }
  // To read, and to try changes within a transaction.
  PlannedState& state() const { return context_.state; }
  const LifecycleTable& table() const { return state().lifecycle(); }
  const LifecycleIndexes& index() const { return table().index(); }
  const Fleet& fleet() const { return state().ledger().fleet(); }
  ControllerState& controller_state() const { return context_.controller_state; }
  Agenda& agenda() const { return controller_state().agenda; }
  uint64_t now() const { return state().time().value; }
  int64_t ReadWallClock() const { return recorder_.ReadClock(); }

  // E.g. `node "a"`, for messages.
  std::string Describe(NodeId node) const;

  std::optional<PlacedVmRecord> FindPlacedVm(const VmKey& key) const;
  PlacedVmRecord VmWithRecord(uint64_t id) const;
  std::vector<PlacedVmRecord> VmsOn(NodeId node) const;  // by ID
  // The record of its disks, stored or derived, after `report`; nullopt if they are not tracked.
  std::optional<stored::Disks> FindDisks(const PlacedVmRecord& guest,
                                         const stored::DiskReport& report = {}) const;
  // Makes the running task depend on the guest and its node.
  void WaitFor(const PlacedVmRecord& guest) const;

  // Controllers stop between actions once this is true, and continue in the next decision.
  bool IsFull() const;
  // Counts the changes so far, apart from the progress of operations.
  uint64_t changes() const { return changes_; }
  uint64_t NextId() { return ++last_id_; }

  // Runs `edit`, and returns its result. If a VM's change fails its check (vm_transitions.h), this
  // rolls all of `edit` back, outdates the controller state and returns a refusal instead. Every
  // Put, MoveVm and RemoveVm of a VM must be within such a call. `edit` may make only the changes
  // that a dry run can roll back. Calls nest.
  Result Atomically(absl::FunctionRef<Result()> edit);
  // The same for a controller's task, which is suspended if it is refused.
  void RunTask(const Task& task, absl::FunctionRef<void()> work);

  // The change that a request asks for (editor_objects.cc). A decision has one of these, or any
  // number of CreateVm or Cordon, and replicas apply it before all steps. Each names its object in
  // the outcome. Errors are the ledger's.
  absl::Status AddNode(const NodeSpec& node, absl::string_view traits);
  absl::Status UpdateNode(NodeId id, const NodeSpec& node);
  void Cordon(NodeId id);
  void RemoveNode(NodeId id);
  // Empty `rules` delete the group.
  absl::Status SetGroup(const std::string& name, absl::string_view rules);
  absl::Status ReplaceRules(const std::string& name, const std::vector<GroupRule>& rules);
  absl::Status SetQuota(absl::string_view tenant, absl::string_view quota);
  // An empty `pool` deletes it. A dry run can roll this back.
  absl::Status SetPool(absl::string_view name, absl::string_view pool);

  // Adds a VM that `transaction` has booked. The numbers are those of the decision's texts.
  struct VmTextNumbers {
    uint32_t tenant = 0;
    uint32_t needs = 0;
    uint32_t labels = 0;
  };
  void CreateVm(Transaction& transaction, const NewVm& vm, const KnownVm& placed,
                const VmTextNumbers& texts);
  // Stores the request's VM, which the caller has booked again. Absent texts stay as they are.
  struct NewTexts {
    std::optional<absl::string_view> needs{};
    std::optional<absl::string_view> labels{};
  };
  void UpdateVm(const KnownVm& vm, const NewTexts& texts);
  void DeleteVm(const KnownVm& vm);  // the request's

  // Returns the number under which records of the decision refer to `text`.
  uint32_t AddText(absl::string_view text);
  // Records why no node fits, unless the decision has such counts already.
  void LogReasons(const Refusal& refusal);

  // The steps of operations. Storing an unchanged record logs nothing.
  void Put(const PlacedVmRecord& guest);
  void Put(NodeId id, const stored::NodeRecord& node);
  void Put(NodeId id, const stored::HostRecord& host);
  void Put(uint64_t id, const stored::UserData& user_data);
  void Put(uint64_t id, const stored::Hold& hold);    // also books it
  void Put(uint64_t vm, const stored::Disks& disks);  // likewise
  void Put(uint64_t id, const stored::Operation& operation);
  void Put(uint64_t id, const stored::PlannedMove& move);
  void Put(uint64_t id, const stored::Submission& submission);
  void Put(uint64_t id, const stored::Policy& policy);
  void Put(uint64_t id, const stored::MaintenanceOrder& order);
  void Put(const stored::ClusterRecord& cluster);
  // Unlike Cordon, this can be part of any decision.
  void PutCordon(NodeId id, bool cordoned);
  // Returns the value for VmRecord::cpu. The caller must store a VM with it.
  uint64_t InternCpu(const std::string& features);
  void Erase(RecordKind kind, uint64_t id);
  // Checks no transition, and records no event. Only a hold (restore.h) calls it directly.
  void Store(stored::Record record);
  // Replaces or erases a hold that the caller has released from the ledger.
  void PutReleased(uint64_t id, const std::optional<stored::Hold>& hold);

  // Adds a VM that the ledger has booked. Without an ID, it gets the next one.
  PlacedVmRecord AddVm(absl::string_view tenant, const NewVm& vm, VmPlacement placement);
  // The caller stores the guest's record afterwards.
  void MoveVm(PlacedVmRecord& guest, const Holding& to);
  void RemoveVm(const PlacedVmRecord& guest);
  // Gives a VM that no host has heard of the next ID, with the record `guest.record`.
  void RenumberVm(const PlacedVmRecord& guest, const NewVm& vm);

  // The decoded needs of a new VM, with the storage pool that it joins.
  SharedNeeds NeedsInPool(const NewVm& vm) const;

  // A kill is an event that no change of a record shows.
  void RecordKill(uint64_t id, const stored::VmRecord& vm, absl::string_view message) {
    recorder_.OnKill(id, vm, message);
  }

  // Updates the preemptible index, if there is one.
  void IndexVm(const PlacedVmRecord& guest) const;

 private:
  // Takes the result of a check (editor_checks.cc).
  void Enforce(const PlacedVmRecord& guest, absl::string_view broken_rule);

  template <class Value>
  void Store(uint64_t id, Value* (stored::Record::*field)(), const Value& value);
  void Log(RecordKind kind, uint64_t id, SharedRecord record);
  void Log(const PlacedVmRecord& guest, stored::Vm& record);
  void UpdateDisks(const PlacedVmRecord& guest);
  void EndQuotaCharges(NodeId node);
  void StoreEvents();
  uint32_t NumberOf(absl::string_view text);

  void LogObject(NodeId id, stored::Node& record);
  void LogObject(absl::string_view name, const VmPlacement& vm, stored::Vm& record);
  void LogChangedNode(NodeId id);
  void SetCordoned(NodeId id, bool cordoned);
  void EncodeNode(NodeId id, stored::Node& record) const;
  void EncodeChange(NodeId id, stored::Node& record);
  stored::Definition& LogDefinition(stored::Definition::Kind kind, absl::string_view name,
                                    absl::string_view value);

  const CommandContext& context_;
  const stored::LifecycleRequest& command_;
  EventRecorder recorder_;
  uint64_t last_id_;
  size_t bytes_ = 0;  // of the steps
  uint64_t changes_ = 0;
  std::string* violation_ = nullptr;  // the first one within the innermost Atomically
  absl::flat_hash_map<std::string, uint32_t> texts_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_EDITOR_H_
