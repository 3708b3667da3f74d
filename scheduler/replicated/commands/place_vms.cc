// Places a batch of VMs, or the single VM of a CreateVm that has only a size.

#include <glog/logging.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "memory_optimization/scratch.h"
#include "scheduler/model/policies.h"
#include "scheduler/planners/batch.h"
#include "scheduler/planners/explain.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/commands/group_binding.h"
#include "scheduler/replicated/store/spec_cache.h"

namespace blixard::scheduler {
namespace {

// Validates each VM for the batch planner, and logs what that decides.
class LoggedBatch final : public Batch {
 public:
  // `read` returns the next VM, from context.batch if there is a `body`.
  LoggedBatch(const CommandContext& context, absl::FunctionRef<NewVm()> read,
              absl::string_view body = {})
      : context_(context),
        state_(context.state),
        read_(read),
        body_(body),
        tenant_(context.AddText(context.request.tenant)) {}

  std::optional<VmToPlace> Next(Transaction& transaction) override {
    vm_ = read_();
    if (state_.IsNameTaken(key())) return Refuse(OutcomeCode::kAlreadyExists);
    if (state_.vm_count() >= state_.limits().max_vms) return Refuse(OutcomeCode::kLimitReached);
    const NodeId node = vm_.node.empty() ? kNoNode : context_.fleet().Find(vm_.node);
    if (node == kNoNode && !vm_.node.empty()) return Refuse(OutcomeCode::kNotFound);
    decoded_ = state_.specs().Decode(vm_.resources, vm_.needs);
    if (!decoded_ || (node == kNoNode && decoded_->config().spec.policy == kManualPolicy)) {
      return Refuse(OutcomeCode::kInvalid);
    }
    const uint32_t until = ExpectedEnd(state_.time(), decoded_->config().lifetime_s);
    absl::StatusOr<Claim> claim =
        transaction.Resolve(decoded_->For(context_.request.tenant, until));
    if (absl::IsNotFound(claim.status())) return Refuse(OutcomeCode::kNoGroup);
    if (!claim.ok()) return Refuse(CodeOf(claim.status()));
    claim->legacy_rules = state_.level() < 2;  // a dry run predicts the legacy planner
    return VmToPlace{.claim = *claim,
                     .node = node,
                     .is_running = vm_.runs,
                     .devices = vm_.devices,
                     .cells = vm_.cells};
  }

  void OnDecision(Transaction& transaction, const VmToPlace& vm,
                  const Decision& decision) override {
    if (decision.is_placed()) return Add(transaction, vm.claim, decision.holding);
    has_deferred_ |= decision.verdict == Decision::Verdict::kDeferred;
    Misfit reason = decision.misfit;
    // Only the first refusal is reported in full. The others need just one reason.
    const bool is_first = context_.decision.nodes_by_reason().empty();
    if (decision.verdict == Decision::Verdict::kNoFit && (is_first || reason == Misfit::kNone)) {
      const Refusal refusal =
          CountReasons(state_.engine(), vm.claim, is_first ? Nearest::kFind : Nearest::kSkip);
      context_.LogReasons(refusal);
      if (reason == Misfit::kNone) reason = MostCommonReason(refusal);
    }
    Refuse(CodeOf(decision.verdict), reason);
  }

  bool Restart() override {
    if (body_.empty() || state_.level() < 2) return false;
    context_.decision.clear_added_vms();
    context_.decision.clear_refusals();
    context_.decision.clear_nodes_by_reason();
    context_.decision.clear_nearest_node();
    has_deferred_ = false;
    return context_.batch.Open(body_);
  }

  bool has_deferred() const { return has_deferred_; }
  bool IsCancelled() const override { return context_.is_cancelled(); }

 private:
  VmKey key() const { return {context_.request.tenant, vm_.name}; }

  void Add(Transaction& transaction, const Claim& claim, const Holding& holding) {
    const VmPlacement placement = {.id = state_.next_vm_id(),
                                   .node = holding.node,
                                   .resources = claim.demand.resources,
                                   .until = claim.until,
                                   .devices = holding.devices,
                                   .cells = holding.cells};
    state_.AddVm(key(), {placement, 0, decoded_->needs(), decoded_->config().lifetime_s});
    transaction.OnRollback([&state = state_, key = key()] { state.UndoAddVm(key); });
    stored::Vm& record = *context_.decision.add_added_vms();
    context_.Log(vm_.name, placement, record);
    record.set_tenant(tenant_);
    record.set_adopted(vm_.runs);
    record.set_needs(context_.batch.NumberOf(vm_.needs));
    if (!vm_.labels.empty()) record.set_labels(context_.batch.NumberOf(vm_.labels));
  }

  std::nullopt_t Refuse(OutcomeCode code, Misfit reason = Misfit::kNone) {
    stored::Decision& decision = context_.decision;
    const int position = decision.added_vms_size() + decision.refusals_size();
    stored::Refusal& refusal = *decision.add_refusals();
    refusal.set_position(position);
    refusal.set_code(static_cast<uint32_t>(code));
    refusal.set_reason(static_cast<uint32_t>(reason));
    return std::nullopt;
  }

  const CommandContext& context_;
  PlannedState& state_;
  const absl::FunctionRef<NewVm()> read_;
  const absl::string_view body_;
  const uint32_t tenant_;
  bool has_deferred_ = false;
  NewVm vm_;
  std::optional<DecodedVm> decoded_;
};

// Validates the encoding and finds the texts, which keep their numbers in the log.
bool ReadThrough(absl::string_view body, VmBatchReader& reader) {
  if (!reader.Open(body)) return false;
  for (size_t i = 0; i < reader.size(); ++i) {
    if (!reader.Next()) return false;
  }
  return true;
}

// After a rollback, gives `code` to every VM that has no refusal of its own.
void RefuseRest(size_t vms, OutcomeCode code, stored::Decision& decision) {
  decision.clear_added_vms();
  decision.clear_texts();
  decision.clear_vm_id();
  int own = decision.refusals_size();
  while (decision.refusals_size() < static_cast<int>(vms))
    decision.add_refusals()->set_code(static_cast<uint32_t>(code));
  while (own-- > 0)
    decision.mutable_refusals()->SwapElements(own, decision.refusals(own).position());
  for (int i = 0; i < decision.refusals_size(); ++i) decision.mutable_refusals(i)->set_position(i);
}

}  // namespace

OutcomeCode commands::CreateVm(const CommandContext& context) {
  const auto read = [&] {
    return NewVm{.name = context.request.name, .resources = context.request.resources};
  };
  LoggedBatch batch(context, read);
  PlanBatch(context.state.engine(), {.vms = 1}, batch);
  const auto& refusals = context.decision.refusals();
  return refusals.empty() ? OutcomeCode::kOk : static_cast<OutcomeCode>(refusals[0].code());
}

OutcomeCode commands::PlaceVms(const CommandContext& context) {
  VmBatchReader& reader = context.batch;
  absl::string_view body = context.request.body;
  if (!ReadThrough(body, reader)) return OutcomeCode::kInvalid;
  const memory::Scratch<std::string> bound;
  if (context.state.owned_groups().Count(context.request.tenant) > 0) {
    reader.Open(body);
    const absl::Status status = BindBatch(context.state, context.request.tenant, reader, *bound);
    if (!status.ok()) return context.Fail(OutcomeCode::kBadArgument, status.message());
    body = *bound;
    CHECK(ReadThrough(body, reader));
  }
  for (const absl::string_view text : reader.texts()) context.AddText(text);
  reader.Open(body);

  const VmId first = context.state.next_vm_id();
  const auto read = [&] { return *reader.Next(); };
  LoggedBatch batch(context, read, body);
  const BatchEnd end = PlanBatch(context.state.engine(),
                                 {.vms = reader.size(), .at_least = reader.at_least()}, batch);
  context.decision.clear_node_id();
  context.decision.set_vm_id(static_cast<uint64_t>(first));
  if (end != BatchEnd::kCommitted) {
    RefuseRest(reader.size(),
               end == BatchEnd::kDeferred ? OutcomeCode::kConflict : OutcomeCode::kNoFit,
               context.decision);
  }
  if (end == BatchEnd::kTooFewFit) return OutcomeCode::kNoFit;
  if (batch.has_deferred()) context.decision.set_node_id(static_cast<uint32_t>(kDeferredBatch));
  if (end == BatchEnd::kGaveUp) context.decision.set_node_id(static_cast<uint32_t>(kSearchGaveUp));
  return OutcomeCode::kOk;
}

}  // namespace blixard::scheduler
