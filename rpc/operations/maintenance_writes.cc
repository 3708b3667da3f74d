// Converts the requests of a rolling maintenance.
#include <algorithm>
#include <vector>

#include "rpc/operations/lifecycle_writes.h"
#include "rpc/service/specs.h"
#include "scheduler/model/labels.h"
#include "scheduler/model/names.h"
#include "scheduler/replicated/format/short_text.h"
#include "scheduler/replicated/format/spec_codec.h"

namespace blixard::rpc {

absl::Status Translate(const v1::StartMaintenanceRequest& message, LifecycleWrite& write) {
  if (!message.has_selector())
    return absl::InvalidArgumentError("selector is required; an empty one selects all nodes");
  auto& start = *write.command.mutable_start_maintenance();
  start.set_parallel(std::max(message.parallel(), 1U));
  start.set_skips_finished(message.skip_finished());
  start.set_domain_label(message.domain_label());
  start.set_runs_command(message.run_command());
  const scheduler::PoolSpec nodes = {.name = "nodes",
                                     .selector = ToExpressions(message.selector().expressions())};
  absl::Status valid = scheduler::ValidatePool(nodes);
  if (valid.ok()) scheduler::EncodePool(nodes, *start.mutable_selector());
  valid.Update(scheduler::CheckSpecSize("selector", start.selector().size()));
  if (!message.domain_label().empty())
    valid.Update(scheduler::ValidateLabels(
        "domain_label", std::vector<scheduler::Label>{{message.domain_label(), ""}}));
  valid.Update(TranslateFallback(message.fallback(), write));
  return valid;
}

absl::Status Translate(const v1::PauseMaintenanceRequest& message, LifecycleWrite& write) {
  using Event = scheduler::stored::LifecycleRequest::MaintenanceEvent;
  Event& event = *write.command.mutable_maintenance_event();
  event.set_kind(message.resume() ? Event::RESUME : Event::PAUSE);
  event.set_operation(message.id());
  return absl::OkStatus();
}

absl::Status Translate(const v1::ConfirmMaintenanceRequest& message, LifecycleWrite& write) {
  using Event = scheduler::stored::LifecycleRequest::MaintenanceEvent;
  write.name = message.node();
  Event& event = *write.command.mutable_maintenance_event();
  event.set_kind(message.failed() ? Event::CONFIRM_FAILURE : Event::CONFIRM);
  event.set_operation(message.id());
  event.set_message(scheduler::ShortenText(message.message()));
  return scheduler::ValidateName({.field = "node", .value = message.node()});
}

}  // namespace blixard::rpc
