#include "scheduler/replicated/format/request.h"

#include <glog/logging.h>

#include "absl/strings/str_cat.h"
#include "memory_optimization/byte_reader.h"
#include "memory_optimization/byte_writer.h"
#include "scheduler/replicated/format/resources_codec.h"
#include "scheduler/replicated/format/terms_codec.h"
#include "scheduler/state/tenants.h"

namespace blixard::scheduler {
namespace {

constexpr uint8_t kScoped = 0x80;
constexpr uint8_t kConditional = 0x40;
constexpr uint8_t kReplacing = 0x20;
static_assert(static_cast<uint8_t>(RequestOp::kLifecycle) < kReplacing);

size_t VariableBytes(const Request& request) {
  return request.body.size() + request.preconditions.size();
}

bool IsKnown(RequestOp op) {
  return (op >= RequestOp::kRegisterNode && op <= RequestOp::kDeleteVm) || HasBody(op);
}

bool IsValid(const Request& request) {
  const bool named =
      request.op == RequestOp::kPlaceVms ? request.name.empty() : IsValidName(request.name);
  return IsKnown(request.op) && request.id.client_id != 0 && request.id.sequence != 0 &&
         request.terms.AreValidFor({request.id.sequence}) && named &&
         (!HasResources(request.op) || IsValidResources(request.resources)) &&
         IsTenantKey(request.tenant) && VariableBytes(request) <= kMaxBodyBytes;
}

}  // namespace

std::ostream& operator<<(std::ostream& out, const RequestId& id) {
  return out << id.client_id << "/" << id.sequence;
}

absl::Status ValidateRequest(const Request& request) {
  if (!IsKnown(request.op)) {
    return absl::InvalidArgumentError(
        absl::StrCat("op: want 1 to 4 or 8 to 21, got ", static_cast<int>(request.op)));
  }
  if (request.id.client_id == 0) {
    return absl::InvalidArgumentError("request_id.client_id: want a random number, got 0");
  }
  if (request.id.sequence == 0) {
    return absl::InvalidArgumentError("request_id.sequence: want 1 or more, got 0");
  }
  if (request.terms.repeat_seconds > raft::kMaxRepeatSeconds) {
    return absl::InvalidArgumentError(absl::StrCat("request_id.repeat_seconds: want at most ",
                                                   raft::kMaxRepeatSeconds, ", got ",
                                                   request.terms.repeat_seconds));
  }
  if (!request.terms.AreValidFor({request.id.sequence})) {
    return absl::InvalidArgumentError(
        absl::StrCat("request_id.answered_through: want less than sequence, ", request.id.sequence,
                     ", and 0 without repeat_seconds, got ", request.terms.answered_through.value,
                     " with repeat_seconds ", request.terms.repeat_seconds));
  }
  if (!IsTenantKey(request.tenant)) {
    return ValidateName({.field = "tenant", .value = request.tenant});
  }
  if (VariableBytes(request) > kMaxBodyBytes) {
    return absl::InvalidArgumentError(absl::StrCat("request: want at most ", kMaxBodyBytes,
                                                   " bytes, got ", VariableBytes(request)));
  }
  if (request.op == RequestOp::kPlaceVms) {
    if (request.name.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat("name: want none for a batch, got ", request.name));
  }
  const absl::Status name = ValidateName({.field = "name", .value = request.name});
  if (!name.ok() || !HasResources(request.op)) return name;
  return ValidateResources(request.op == RequestOp::kCreateVm ? "resources" : "capacity",
                           request.resources);
}

size_t EncodedRequestBytes(const Request& request) {
  const size_t head = 1 + (request.scoped_client_id != 0 ? 8 : 0) +
                      (request.preconditions.empty() ? 0 : 4 + request.preconditions.size()) +
                      (request.kept_traits != 0 ? 4 : 0) + 8 + 8;
  if (HasBody(request.op)) {
    return head + TermsBytes(request.terms) + 1 + request.tenant.size() + 1 + request.name.size() +
           (HasResources(request.op) ? kResourcesBytes : 0) + 4 + request.body.size();
  }
  return head + 1 + request.name.size() + (HasResources(request.op) ? kResourcesBytes : 0) +
         (request.terms.repeat_seconds > 0 ? TermsBytes(request.terms) : 0);
}

size_t EncodeRequest(const Request& request, absl::Span<char> out) {
  CHECK(IsValid(request)) << ValidateRequest(request);
  memory::ByteWriter writer(out);
  const bool is_scoped = request.scoped_client_id != 0;
  writer.Put(static_cast<uint8_t>(static_cast<uint8_t>(request.op) | (is_scoped ? kScoped : 0) |
                                  (request.preconditions.empty() ? 0 : kConditional) |
                                  (request.kept_traits != 0 ? kReplacing : 0)));
  if (is_scoped) writer.Put(request.scoped_client_id);
  if (!request.preconditions.empty()) {
    writer.Put(static_cast<uint32_t>(request.preconditions.size()));
    writer.PutView(request.preconditions);
  }
  if (request.kept_traits != 0) writer.Put(request.kept_traits);
  writer.Put(request.id.client_id);
  writer.Put(request.id.sequence);
  if (HasBody(request.op)) {
    PutTerms(request.terms, writer);
    writer.PutText(request.tenant);
  }
  writer.PutText(request.name);
  if (HasResources(request.op)) PutResources(request.resources, writer);
  if (HasBody(request.op)) {
    writer.Put(static_cast<uint32_t>(request.body.size()));
    writer.PutView(request.body);
  } else if (request.terms.repeat_seconds > 0) {
    PutTerms(request.terms, writer);
  }
  return writer.position();
}

void EncodeRequest(const Request& request, std::string* out) {
  const size_t before = out->size();
  out->resize(before + EncodedRequestBytes(request));
  EncodeRequest(request, absl::MakeSpan(*out).subspan(before));
}

absl::StatusOr<Request> DecodeRequest(absl::string_view bytes) {
  memory::ByteReader reader(bytes);
  Request request;
  const auto op = reader.Get<uint8_t>();
  request.op = static_cast<RequestOp>(op & ~(kScoped | kConditional | kReplacing));
  if ((op & kScoped) != 0) request.scoped_client_id = reader.Get<uint64_t>();
  if ((op & kConditional) != 0)
    request.preconditions = reader.GetView(reader.Get<uint32_t>(), "preconditions");
  if ((op & kReplacing) != 0) request.kept_traits = reader.Get<uint32_t>();
  request.id.client_id = reader.Get<uint64_t>();
  request.id.sequence = reader.Get<uint64_t>();
  if (HasBody(request.op)) {
    request.terms = GetTerms(reader);
    request.tenant = reader.GetText();
  }
  request.name = reader.GetText();
  if (HasResources(request.op)) request.resources = GetResources(reader);
  if (HasBody(request.op)) {
    request.body = reader.GetView(reader.Get<uint32_t>(), "body");
  } else if (!reader.rest().empty()) {
    request.terms = GetTerms(reader);
  }
  if (!reader.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("request: want a whole one, got ", bytes.size(), " bytes"));
  }
  if (!reader.rest().empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("request: want its end, got ", reader.rest().size(), " bytes more"));
  }
  if (!IsValid(request)) return ValidateRequest(request);
  if (EncodedRequestBytes(request) != bytes.size()) {
    return absl::InvalidArgumentError("request terms: want repeat_seconds above 0, got 0");
  }
  return request;
}

}  // namespace blixard::scheduler
