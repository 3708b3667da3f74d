#include "scheduler/replicated/format/request_record.h"

#include <glog/logging.h>
#include <xxhash.h>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/resources_codec.h"

namespace blixard::scheduler {
namespace {

bool IsRecorded(OutcomeCode code) {
  const bool by_id = code >= OutcomeCode::kBusy && code <= OutcomeCode::kIdAnswered;
  return code >= OutcomeCode::kOk && code <= kLastOutcomeCode && !by_id &&
         code != OutcomeCode::kInvalid;
}

bool IsKnownOp(CommandOp op) { return op <= CommandOp::kDeleteVm || HasBody(op); }

// As a request of the op has it.
bool IsNameOf(CommandOp op, absl::string_view name) {
  if (op == EarlierRequest::kUnknownOp) return name.empty();
  return op == CommandOp::kPlaceVms ? name.size() <= kMaxBatchVms / 8 : IsValidName(name);
}

void PutOp(CommandOp op, memory::ByteWriter& out) { out.Put(static_cast<uint8_t>(op)); }

}  // namespace

bool IsValidRecord(const RequestRecord& record) {
  return IsKnownOp(record.request.op) && IsRecorded(record.outcome.code) &&
         IsNameOf(record.request.op, record.request.name);
}

RecordBytes EncodeRecord(const RequestRecord& record) {
  RecordBytes encoded;
  memory::ByteWriter out(absl::MakeSpan(encoded.bytes));
  const Outcome& outcome = record.outcome;
  PutOp(record.request.op, out);
  out.Put(static_cast<uint8_t>(outcome.code));
  if (outcome.code == OutcomeCode::kOk) {
    out.Put(static_cast<uint32_t>(outcome.node_id));
    out.Put(static_cast<uint64_t>(outcome.vm_id));
  } else if (outcome.code == OutcomeCode::kNoFit) {
    out.Put(outcome.no_fit.nodes);
    out.Put(outcome.no_fit.lack_vcpu);
    out.Put(outcome.no_fit.lack_memory);
    out.Put(outcome.no_fit.lack_disk);
  }
  out.PutView(record.request.name);
  encoded.size = out.position();
  return encoded;
}

absl::StatusOr<RequestRecord> DecodeRecord(absl::string_view bytes) {
  memory::ByteReader in(bytes);
  RequestRecord record;
  record.request.op = CommandOp{in.Get<uint8_t>()};
  Outcome& outcome = record.outcome;
  outcome.code = OutcomeCode{in.Get<uint8_t>()};
  if (outcome.code == OutcomeCode::kOk) {
    outcome.node_id = NodeId{in.Get<uint32_t>()};
    outcome.vm_id = VmId{in.Get<uint64_t>()};
  } else if (outcome.code == OutcomeCode::kNoFit) {
    outcome.no_fit.nodes = in.Get<uint32_t>();
    outcome.no_fit.lack_vcpu = in.Get<uint32_t>();
    outcome.no_fit.lack_memory = in.Get<uint32_t>();
    outcome.no_fit.lack_disk = in.Get<uint32_t>();
  }
  record.request.name = in.rest();
  if (in.ok() && IsValidRecord(record)) return record;
  return absl::DataLossError(absl::StrCat(
      "request record: want a known op, the outcome of a request and its name, got op ",
      static_cast<int>(record.request.op), ", outcome ", static_cast<int>(outcome.code), " and ",
      bytes.size(), " bytes"));
}

RecordBytes EncodeReuse(const EarlierRequest& earlier) {
  RecordBytes encoded;
  memory::ByteWriter out(absl::MakeSpan(encoded.bytes));
  const auto outcome = EncodeOutcome({.code = OutcomeCode::kIdReused});
  out.PutView({outcome.data(), outcome.size()});
  PutOp(earlier.op, out);
  if (earlier.op != CommandOp::kPlaceVms) out.PutView(earlier.name);
  encoded.size = out.position();
  return encoded;
}

std::optional<EarlierRequest> FindEarlierRequest(absl::string_view outcome) {
  if (outcome.size() <= kOutcomeBytes ||
      OutcomeCode{static_cast<uint8_t>(outcome.front())} != OutcomeCode::kIdReused) {
    return std::nullopt;
  }
  return EarlierRequest{.op = CommandOp{static_cast<uint8_t>(outcome[kOutcomeBytes])},
                        .name = outcome.substr(kOutcomeBytes + 1)};
}

uint64_t FingerprintOf(const Command& command) {
  if (command.fingerprint != 0) return command.fingerprint;
  std::array<char, 1 + kResourcesBytes + 2 * (1 + kMaxNameBytes)> bytes;
  memory::ByteWriter out(absl::MakeSpan(bytes));
  PutOp(command.op, out);
  if (command.op == CommandOp::kRegisterNode || command.op == CommandOp::kCreateVm) {
    PutResources(command.resources, out);
  }
  out.PutText(command.name);
  if (HasBody(command.op)) {
    PutResources(command.resources, out);
    out.PutText(command.tenant);
  }
  uint64_t hash = XXH3_64bits(out.written().data(), out.written().size());
  if (HasBody(command.op)) {
    hash = XXH3_64bits_withSeed(command.body.data(), command.body.size(), hash);
  }
  return hash == 0 ? 1 : hash;
}

KnownRequest ReadKnown(const raft::RememberedRequests& requests,
                       raft::RememberedRequests::Row row) {
  RecordBytes bytes;
  const absl::StatusOr<RequestRecord> record =
      DecodeRecord(requests.CopyOutcome(row, absl::MakeSpan(bytes.bytes)));
  CHECK(record.ok()) << record.status();
  return {.fingerprint = requests.fingerprint(row), .outcome = record->outcome};
}

std::optional<Outcome> RecallOutcome(const Command& command,
                                     const std::optional<raft::ClientNote>& client,
                                     const std::optional<KnownRequest>& request) {
  if (client && command.request_id.sequence <= client->answered_through.value) {
    return Outcome{.code = OutcomeCode::kIdAnswered};
  }
  if (!request) return std::nullopt;
  const bool same = request->fingerprint == 0 || request->fingerprint == FingerprintOf(command);
  return same ? request->outcome : Outcome{.code = OutcomeCode::kIdReused};
}

raft::RequestId ToRaft(const RequestId& id) {
  return {.client = raft::ClientId{id.client_id}, .sequence = {id.sequence}};
}

}  // namespace blixard::scheduler
