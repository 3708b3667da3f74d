#include "scheduler/replicated/leader/decision_writer.h"

#include <cstdint>

#include "absl/status/statusor.h"
#include "scheduler/replicated/commands/commands.h"
#include "scheduler/replicated/format/entry_codec.h"
#include "scheduler/replicated/format/records.pb.h"
#include "scheduler/replicated/store/record_fields.h"

namespace blixard::scheduler {
namespace {

// Upper bounds on what the records of a decision add to the size of its request.
constexpr size_t kMaxDecisionOverhead = 384;
constexpr size_t kMaxVmOverhead = 96;

void LogRequest(const Command& request, stored::Decision& decision) {
  decision.set_op(static_cast<uint32_t>(request.op));
  decision.set_client_id(request.request_id.client_id);
  decision.set_sequence(request.request_id.sequence);
  decision.set_repeat_seconds(request.terms.repeat_seconds);
  decision.set_answered_through(request.terms.answered_through.value);
  decision.set_fingerprint(request.fingerprint);
  SetText(request.name, decision.mutable_name());
}

}  // namespace

struct DecisionWriter::Buffers {
  stored::Decision decision;
  VmBatchReader batch;
};

DecisionWriter::DecisionWriter(PlannedState& state, const PlanBudget& budget, size_t max_remembered)
    : state_(state),
      budget_(budget),
      max_remembered_(max_remembered),
      buffers_(std::make_unique<Buffers>()) {}

DecisionWriter::~DecisionWriter() = default;

size_t DecisionWriter::Plan(absl::Span<const absl::string_view> requests, memory::Buffer& payload) {
  stored::EntryHeader header;
  header.set_time(static_cast<uint32_t>(state_.time().value));
  header.set_generation(state_.AdvanceGeneration());
  BeginEntry(header, payload);
  stored::Decision& decision = buffers_->decision;
  size_t taken = 0;
  for (const absl::string_view bytes : requests) {
    const absl::StatusOr<Request> request = DecodeRequest(bytes);
    const size_t needed = request.ok() ? MaxDecisionBytes(*request) : kMaxDecisionOverhead;
    if (taken > 0 && (payload.size() + needed > payload.capacity() || !budget_.AdmitsRequest()))
      break;
    decision.Clear();
    decision.set_code(static_cast<uint32_t>(OutcomeCode::kInvalid));
    if (request.ok()) Decide(*request, bytes);
    AppendDecision(decision, payload);
    ++taken;
  }
  return taken;
}

size_t DecisionWriter::MaxDecisionBytes(const Request& request) {
  const commands::Row* command = commands::Find(request.op, state_.level());
  const bool is_batch = request.op == RequestOp::kPlaceVms && buffers_->batch.Open(request.body);
  return EncodedRequestBytes(request) + kMaxDecisionOverhead +
         (command ? command->extra_bytes : 0) +
         (is_batch ? buffers_->batch.size() * kMaxVmOverhead : 0);
}

void DecisionWriter::Decide(const Request& request, absl::string_view bytes) {
  stored::Decision& decision = buffers_->decision;
  const commands::Row* command = commands::Find(request.op, state_.level());
  if (command == nullptr) return;
  Command identity = ToCommand(request);
  identity.fingerprint = FingerprintOf(identity);
  if (state_.Recall(identity)) return SetText(bytes, decision.mutable_retry());
  if (!state_.HasRoom(max_remembered_))
    return decision.set_code(static_cast<uint32_t>(OutcomeCode::kBusy));

  const auto is_cancelled = [this] { return budget_.IsExhausted(); };
  const OutcomeCode code = command->run({request, state_, decision, buffers_->batch, is_cancelled});
  decision.set_code(static_cast<uint32_t>(code));
  if (code == OutcomeCode::kInvalid) return;
  LogRequest(identity, decision);
  state_.Record(identity, OutcomeOf(decision));
}

}  // namespace blixard::scheduler
