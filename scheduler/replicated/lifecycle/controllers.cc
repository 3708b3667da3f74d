#include "scheduler/replicated/lifecycle/controllers.h"

#include "scheduler/replicated/lifecycle/requests.h"
#include "scheduler/replicated/lifecycle/side_effects.h"

namespace blixard::scheduler::lifecycle {

namespace {

bool IsIdle(const LifecycleIndexes& index) {
  return index.active.empty() && index.pending_names.empty() && index.fenced.empty() &&
         index.restarts_by_time.empty();
}

}  // namespace

Controllers::Controllers(const PlannedState& state) : state_(state) {}

Controllers::~Controllers() = default;

void Controllers::Reset(raft::Term term) {
  term_ = term;
  caches_.reset();
}

void Controllers::RebuildCaches() {
  caches_ = std::make_unique<LeaderCaches>();
  copies_ = state_.copies();
  const LifecycleTable& table = state_.lifecycle();
  table.records().Scan(RecordKind::kSubmission, 0, [&](const stored::Record& record) {
    if (table.operation(record.id()).kind() != stored::Operation::PLACE) return true;
    if (IdsOf(table.index().holds_by_operation, record.id()).empty()) {
      caches_->queue.Add(record.id(), record.submission());
    } else {
      caches_->preemptors.insert(record.id());
    }
    return true;
  });
}

OutcomeCode Controllers::Run(const commands::Row& command, const CommandContext& context) {
  const bool is_ordinary = command.op != RequestOp::kLifecycle;
  if (is_ordinary && state_.lifecycle().records().empty()) return command.run(context);
  if (!has_caches()) RebuildCaches();
  Editor editor(context, *caches_);
  if (is_ordinary) return RunWithSideEffects(editor, *command.run);
  const Result result = RunRequest(editor, term_);
  context.decision.set_vm_id(result.id);
  return result.ok() ? result.code : context.Fail(result.code, result.message);
}

size_t Controllers::side_effect_bytes() const {
  return state_.lifecycle().records().empty() ? 0 : kMaxSideEffectBytes;
}

bool Controllers::HasWork(raft::LogTime now) const {
  if (IsIdle(state_.lifecycle().index())) return false;
  return HasBacklog(now) || caches_->queue.HasWork();
}

bool Controllers::HasBacklog(raft::LogTime now) const {
  if (IsIdle(state_.lifecycle().index())) return false;
  return !has_caches() || caches_->wake_at <= now.value || caches_->next_operation ||
         caches_->queue.IsInRound();
}

}  // namespace blixard::scheduler::lifecycle
