// The one way that operations change the cluster. Each method changes the planned state and appends
// the matching step to the decision, which replicas apply without deciding anything again.
#ifndef BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_H_
#define BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "scheduler/operations/preemptible_index.h"
#include "scheduler/replicated/commands/command_context.h"
#include "scheduler/replicated/format/lifecycle_limits.h"
#include "scheduler/replicated/lifecycle/pending_queue.h"

namespace blixard::scheduler::lifecycle {

// A placed VM, with a copy of its record.
struct Guest {
  KnownVm vm{};
  stored::VmRecord record{};

  uint64_t id() const { return static_cast<uint64_t>(vm.id); }
  VmKey key() const { return {record.tenant(), record.name()}; }
};

// The outcome of a request. Unless the code is kOk, nothing has changed.
struct Result {
  OutcomeCode code = OutcomeCode::kOk;
  std::string message{};
  uint64_t id = 0;  // of the operation or incarnation

  bool ok() const { return code == OutcomeCode::kOk; }
};

template <class... Parts>
Result Refuse(OutcomeCode code, const Parts&... message) {
  return {.code = code, .message = absl::StrCat(message...)};
}

// What the leader derives from the records. None of it is replicated.
struct LeaderCaches {
  static constexpr uint64_t kNever = UINT64_MAX;

  PendingQueue queue{};
  std::set<uint64_t> preemptors{};  // requests that wait for their victims, outside the queue
  std::optional<PreemptibleIndex> preemptible{};  // built at the first preemption
  uint64_t wake_at = 0;                           // when the controllers must run next
  std::optional<uint64_t> next_operation{};  // where an unfinished pass over the operations resumes
};

// Lives for one command. No transaction may be open while it makes a change.
class Editor {
 public:
  Editor(const CommandContext& context, LeaderCaches& caches);
  ~Editor();

  const CommandContext& context() const { return context_; }
  PlannedState& state() const { return context_.state; }
  const LifecycleTable& table() const { return state().lifecycle(); }
  const LifecycleIndexes& index() const { return table().index(); }
  const Fleet& fleet() const { return context_.fleet(); }
  LeaderCaches& caches() const { return caches_; }
  uint64_t now() const { return state().time().value; }
  // E.g. `node "a"`, for messages.
  std::string Describe(NodeId node) const;

  std::optional<Guest> FindGuest(const VmKey& key) const;
  Guest GuestWithRecord(uint64_t id) const;
  std::vector<Guest> GuestsOn(NodeId node) const;  // by ID

  // Controllers stop between actions once this is true, and continue in the next decision.
  bool IsFull() const;
  void WakeAt(uint64_t time) const { caches_.wake_at = std::min(caches_.wake_at, time); }

  uint64_t NextId() { return ++last_id_; }

  // Storing an unchanged record logs nothing.
  void Put(const Guest& guest);
  void Put(NodeId id, const stored::NodeRecord& node);
  void Put(uint64_t id, const stored::Hold& hold);  // also books it
  void Put(uint64_t id, const stored::Operation& operation);
  void Put(uint64_t id, const stored::PlannedMove& move);
  void Put(uint64_t id, const stored::Submission& submission);
  void Put(uint64_t id, const stored::Policy& policy);
  void Put(const stored::ClusterRecord& cluster);
  void Erase(RecordKind kind, uint64_t id);
  // Replaces or erases a hold that the caller has released from the ledger.
  void PutReleased(uint64_t id, const std::optional<stored::Hold>& hold);

  // Adds a VM that the ledger has booked. Without an ID, it gets the next one.
  Guest AddVm(absl::string_view tenant, const NewVm& vm, VmPlacement placement);
  // The caller stores the guest's record afterwards.
  void MoveVm(Guest& guest, const Holding& to);
  void RemoveVm(const Guest& guest);

  // Updates the preemptible index, if there is one.
  void IndexGuest(const Guest& guest) const;

 private:
  template <class Value>
  void Store(uint64_t id, Value* (stored::Record::*field)(), const Value& value);
  void Log(RecordKind kind, uint64_t id, SharedRecord record);
  void Log(const Guest& guest, stored::Vm& record);
  uint32_t NumberOf(absl::string_view text);

  const CommandContext& context_;
  LeaderCaches& caches_;
  uint64_t last_id_;
  size_t bytes_ = 0;
  absl::flat_hash_map<std::string, uint32_t> texts_;
};

}  // namespace blixard::scheduler::lifecycle

#endif  // BLIXARD_SCHEDULER_REPLICATED_LIFECYCLE_EDITOR_H_
