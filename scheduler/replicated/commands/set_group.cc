// Defines a placement group, or removes it if the request has no rules.

#include "absl/status/status.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/store/definitions.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {

OutcomeCode commands::SetGroup(const CommandContext& context) {
  const Request& request = context.request;
  const absl::Status status = SetEncodedGroup(context.state.ledger(), request.name, request.body);
  if (!status.ok()) return CodeOf(status);

  stored::Definition& record = *context.decision.add_definitions();
  record.set_kind(stored::Definition::GROUP);
  SetText(request.name, record.mutable_name());
  SetText(request.body, record.mutable_value());
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
