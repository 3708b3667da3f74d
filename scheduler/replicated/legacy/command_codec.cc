#include "scheduler/replicated/legacy/command_codec.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/resources_codec.h"
#include "scheduler/replicated/format/terms_codec.h"
#include "scheduler/replicated/format/vm_batch.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {
namespace {

constexpr absl::string_view kMagic = "BXC";
constexpr size_t kCountOffset = 4;

bool IsRequest(CommandOp op) {
  return (op >= CommandOp::kRegisterNode && op <= CommandOp::kDeleteVm) || HasBody(op);
}

bool HasResources(CommandOp op) {
  return op == CommandOp::kRegisterNode || op == CommandOp::kCreateVm || op == CommandOp::kAddNode;
}

// As many as its batch has VMs.
bool HasDecisions(const Command& command) {
  if (command.op != CommandOp::kPlaceVms) return command.decisions.empty();
  memory::ByteReader batch(command.body);
  return command.decisions.size() == DecisionsBytes(batch.Get<uint16_t>());
}

bool IsValid(const Command& command, CommandFormat format) {
  if (command.op > CommandOp::kSetQuota) return false;
  if (!IsRequest(command.op)) {
    return command.op == CommandOp::kInvalid || command.op == CommandOp::kCompareDigest ||
           (command.op == CommandOp::kRefused && format == CommandFormat::kTimed);
  }
  if (HasBody(command.op) &&
      (format != CommandFormat::kTimed || !IsTenantKey(command.tenant) || !HasDecisions(command))) {
    return false;
  }
  const bool named =
      command.op == CommandOp::kPlaceVms ? command.name.empty() : IsValidName(command.name);
  return command.request_id.client_id != 0 && command.request_id.sequence != 0 &&
         command.terms.AreValidFor({command.request_id.sequence}) && named &&
         (!HasResources(command.op) || IsValidResources(command.resources)) &&
         (command.node == kNoNode) == (command.registration == kNoRegistration);
}

size_t DecisionBytes(const Command& command) { return 4 + (command.node == kNoNode ? 16 : 8); }

void PutDecision(const Command& command, memory::ByteWriter& out) {
  out.Put(static_cast<uint32_t>(command.node));
  if (command.node != kNoNode) return out.Put(static_cast<uint64_t>(command.registration));
  out.Put(command.no_fit.nodes);
  out.Put(command.no_fit.lack_vcpu);
  out.Put(command.no_fit.lack_memory);
  out.Put(command.no_fit.lack_disk);
}

void GetDecision(memory::ByteReader& in, Command& command) {
  command.node = NodeId{in.Get<uint32_t>()};
  if (command.node != kNoNode) {
    command.registration = RegistrationId{in.Get<uint64_t>()};
    return;
  }
  command.no_fit.nodes = in.Get<uint32_t>();
  command.no_fit.lack_vcpu = in.Get<uint32_t>();
  command.no_fit.lack_memory = in.Get<uint32_t>();
  command.no_fit.lack_disk = in.Get<uint32_t>();
}

void PutCheckpoint(const Checkpoint& checkpoint, memory::ByteWriter& out) {
  out.Put(checkpoint.index.value);
  out.Put(checkpoint.digest.high);
  out.Put(checkpoint.digest.low);
}

Checkpoint GetCheckpoint(memory::ByteReader& in) {
  Checkpoint checkpoint;
  checkpoint.index.value = in.Get<uint64_t>();
  checkpoint.digest.high = in.Get<uint64_t>();
  checkpoint.digest.low = in.Get<uint64_t>();
  return checkpoint;
}

void PutRequest(const Command& command, CommandFormat format, memory::ByteWriter& out) {
  out.Put(command.request_id.client_id);
  out.Put(command.request_id.sequence);
  if (format == CommandFormat::kTimed) PutTerms(command.terms, out);
  if (HasBody(command.op)) out.PutText(command.tenant);
  out.PutText(command.name);
  if (HasResources(command.op)) PutResources(command.resources, out);
  if (HasBody(command.op)) {
    out.Put(static_cast<uint32_t>(command.body.size()));
    out.PutView(command.body);
    out.PutView(command.decisions);
  }
  if (command.op == CommandOp::kCreateVm) PutDecision(command, out);
}

void GetRequest(memory::ByteReader& in, CommandFormat format, Command& command) {
  command.request_id.client_id = in.Get<uint64_t>();
  command.request_id.sequence = in.Get<uint64_t>();
  if (format == CommandFormat::kTimed) command.terms = GetTerms(in);
  if (HasBody(command.op)) command.tenant = in.GetText();
  command.name = in.GetText();
  if (HasResources(command.op)) command.resources = GetResources(in);
  if (HasBody(command.op)) command.body = in.GetView(in.Get<uint32_t>(), "body");
  if (command.op == CommandOp::kPlaceVms) {
    memory::ByteReader batch(command.body);
    command.decisions = in.GetView(DecisionsBytes(batch.Get<uint16_t>()), "decisions");
  }
  if (command.op == CommandOp::kCreateVm) GetDecision(in, command);
}

}  // namespace

size_t EncodedCommandBytes(const Command& command, CommandFormat format) {
  if (command.op == CommandOp::kCompareDigest) return 1 + 8 + 16;
  if (!IsRequest(command.op)) return 1;
  return 1 + 16 + (format == CommandFormat::kTimed ? TermsBytes(command.terms) : 0) + 1 +
         command.name.size() + (HasResources(command.op) ? kResourcesBytes : 0) +
         (HasBody(command.op)
              ? 1 + command.tenant.size() + 4 + command.body.size() + command.decisions.size()
              : 0) +
         (command.op == CommandOp::kCreateVm ? DecisionBytes(command) : 0);
}

CommandWriter::CommandWriter(memory::Buffer& payload, std::optional<raft::LogTime> time)
    : payload_(payload), format_(time.has_value() ? CommandFormat::kTimed : CommandFormat::kPlain) {
  const size_t bytes = time.has_value() ? kTimedHeaderBytes : kCommandHeaderBytes;
  CHECK_GE(payload_.capacity(), bytes);
  payload_.Resize(bytes);
  memory::ByteWriter header(absl::MakeSpan(payload_.mutable_data(), bytes));
  for (char byte : kMagic) header.Put(static_cast<uint8_t>(byte));
  header.Put(static_cast<uint8_t>(format_));
  header.Put(uint32_t{0});
  if (time.has_value()) header.Put(static_cast<uint32_t>(time->value));
}

void CommandWriter::Append(const Command& command) {
  CHECK(Fits(command)) << payload_.size() << " of " << payload_.capacity() << " bytes used";
  CHECK(IsValid(command, format_))
      << "op " << static_cast<int>(command.op) << " of " << command.request_id;
  const size_t before = payload_.size();
  const size_t bytes = BytesOf(command);
  payload_.Resize(before + bytes);
  memory::ByteWriter out(absl::MakeSpan(payload_.mutable_data() + before, bytes));
  out.Put(static_cast<uint8_t>(command.op));
  if (command.op == CommandOp::kCompareDigest) PutCheckpoint(command.checkpoint, out);
  if (IsRequest(command.op)) PutRequest(command, format_, out);
  CHECK_EQ(out.position(), bytes);
  ++count_;
  memory::ByteWriter(absl::MakeSpan(payload_.mutable_data() + kCountOffset, sizeof(count_)))
      .Put(count_);
}

absl::StatusOr<CommandReader> CommandReader::Open(absl::string_view payload) {
  if (payload.size() < kCommandHeaderBytes || payload.substr(0, kMagic.size()) != kMagic) {
    return absl::DataLossError(
        absl::StrCat("commands: want a header \"BXC\", got ", payload.size(), " other bytes"));
  }
  memory::ByteReader header(payload.substr(kMagic.size()));
  const uint8_t version = header.Get<uint8_t>();
  const bool timed = version == static_cast<uint8_t>(CommandFormat::kTimed);
  if (!timed && version != static_cast<uint8_t>(CommandFormat::kPlain)) {
    return absl::DataLossError(absl::StrCat("commands: want format version 1 or 2, got ", version));
  }
  const uint32_t count = header.Get<uint32_t>();
  std::optional<raft::LogTime> time;
  if (timed) time = raft::LogTime{header.Get<uint32_t>()};
  if (!header.ok()) {
    return absl::DataLossError(absl::StrCat("commands: want a header of ", kTimedHeaderBytes,
                                            " bytes, got ", payload.size()));
  }
  const absl::string_view rest = header.rest();
  if (count > rest.size() || (count == 0 && !rest.empty())) {
    return absl::DataLossError(
        absl::StrCat("commands: want ", count, " of them, got ", rest.size(), " bytes"));
  }
  return CommandReader(rest, count, time);
}

absl::StatusOr<Command> CommandReader::Next() {
  CHECK(HasNext());
  memory::ByteReader in(rest_);
  Command command;
  command.op = static_cast<CommandOp>(in.Get<uint8_t>());
  if (command.op == CommandOp::kCompareDigest) command.checkpoint = GetCheckpoint(in);
  const CommandFormat format = time_.has_value() ? CommandFormat::kTimed : CommandFormat::kPlain;
  if (IsRequest(command.op)) GetRequest(in, format, command);
  --remaining_;
  rest_ = in.rest();
  if (in.ok() && IsValid(command, format) && (HasNext() || rest_.empty())) return command;
  const uint32_t from_end = std::exchange(remaining_, 0);
  return absl::DataLossError(
      absl::StrCat("command ", from_end, " from the end, op ", static_cast<int>(command.op), ": ",
                   !in.ok() ? "cut short"
                   : !IsValid(command, format)
                       ? "want a known op and valid fields, got others"
                       : absl::StrCat("want the end after it, got ", rest_.size(), " bytes")));
}

}  // namespace blixard::scheduler
