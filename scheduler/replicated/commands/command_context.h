// What a command works with. Commands run only on the leader: each validates its request against
// the planned state, changes that state, and records the change in the decision for the log.
#ifndef BLIXARD_SCHEDULER_REPLICATED_COMMANDS_COMMAND_CONTEXT_H_
#define BLIXARD_SCHEDULER_REPLICATED_COMMANDS_COMMAND_CONTEXT_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "scheduler/model/refusal.h"
#include "scheduler/planners/place.h"
#include "scheduler/replicated/commands/planned_state.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/format/request.h"
#include "scheduler/replicated/format/vm_batch.h"

namespace blixard::scheduler {

struct CommandContext {
  const Request& request;
  PlannedState& state;
  stored::Decision& decision;
  VmBatchReader& batch;  // reused buffer
  absl::FunctionRef<bool()> is_cancelled;

  const Fleet& fleet() const { return state.ledger().fleet(); }

  // Returns the number under which records of the decision refer to `text`.
  uint32_t AddText(absl::string_view text) const;
  // Each fills in a record, and names its object in the outcome.
  void Log(NodeId node, stored::Node& record) const;
  void Log(absl::string_view name, const VmPlacement& vm, stored::Vm& record) const;
  // Records why no node fits, unless the decision has such counts already.
  void LogReasons(const Refusal& refusal) const;
  void LogDefinition(stored::Definition::Kind kind, absl::string_view name,
                     absl::string_view value) const;
  // Returns the error `code`. The client sees "cannot ACTION NAME: `cause`", cut to
  // kMaxMessageBytes; a retry gets the code's generic message.
  OutcomeCode Fail(OutcomeCode code, absl::string_view cause) const;
};

OutcomeCode CodeOf(Decision::Verdict verdict);

}  // namespace blixard::scheduler

#endif  // BLIXARD_SCHEDULER_REPLICATED_COMMANDS_COMMAND_CONTEXT_H_
