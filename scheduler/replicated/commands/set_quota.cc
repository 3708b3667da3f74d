// Replaces a tenant's quota.

#include "absl/status/status.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/store/definitions.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {

OutcomeCode commands::SetQuota(const CommandContext& context) {
  const Request& request = context.request;
  const absl::Status status = SetEncodedQuota(context.state.ledger(), request.name, request.body);
  if (!status.ok()) return CodeOf(status);

  stored::Definition& record = *context.decision.add_definitions();
  record.set_kind(stored::Definition::QUOTA);
  SetText(request.name, record.mutable_name());
  SetText(request.body, record.mutable_value());
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
