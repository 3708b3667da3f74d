#include "rpc/service/auditor.h"

#include <glog/logging.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>

#include <chrono>
#include <deque>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/proto/output.pb.h"
#include "rpc/proto/placement.pb.h"
#include "rpc/proto/server_messages.pb.h"
#include "rpc/status/error_status.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

// The record of a rejected request omits a longer request, so that it cannot fill the disk.
constexpr size_t kMaxRejectedRequestBytes = 2048;

std::string ToJson(const google::protobuf::Message& message) {
  // User data is a secret, in requests and in responses.
  const auto* const secret = message.GetDescriptor()->FindFieldByName("user_data");
  if (secret != nullptr && message.GetReflection()->HasField(message, secret)) {
    const std::unique_ptr<google::protobuf::Message> redacted(message.New());
    redacted->CopyFrom(message);
    redacted->GetReflection()->ClearField(redacted.get(), secret);
    return ToJson(*redacted);
  }
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  const auto printed = google::protobuf::util::MessageToJsonString(message, &json, options);
  return printed.ok() ? json : "null";
}

// Records show the public message, in which labels are a JSON object.
std::string RequestToJson(const google::protobuf::Message& request) {
  if (request.GetDescriptor() != server::CreateVmRequest::descriptor()) return ToJson(request);
  v1::CreateVmRequest sent;
  return sent.ParseFromString(request.SerializeAsString()) ? ToJson(sent) : "null";
}

// JSON costs much more than the wire format, so a large request is converted only if its record
// shows it.
class AuditedRequest {
 public:
  explicit AuditedRequest(const google::protobuf::Message& request)
      : large_(request.ByteSizeLong() > kMaxRejectedRequestBytes ? request.New() : nullptr),
        text_(large_ == nullptr ? RequestToJson(request) : request.SerializeAsString()) {}

  bool is_long() const { return text_.size() > kMaxRejectedRequestBytes; }
  std::string Json() const {
    if (large_ == nullptr) return text_;
    return large_->ParseFromString(text_) ? RequestToJson(*large_) : "null";
  }

 private:
  std::unique_ptr<google::protobuf::Message> large_;  // null: text_ is JSON
  std::string text_;
};

bool IsDenial(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAUTHENTICATED ||
         status.error_code() == grpc::StatusCode::PERMISSION_DENIED;
}

std::string CallerName(const Access* access, const CallContext& call) {
  if (access == nullptr) return "";
  const ShownCertificate& certificate = call.origin().certificate;
  const absl::StatusOr<CallerView> caller =
      access->Identify(certificate, call.head().Find("authorization"));
  return ValidText(caller.ok() ? caller->name : absl::string_view(certificate.name));
}

bool MayHaveExecuted(const grpc::Status& status) {
  if (IsNotExecuted(status)) return false;
  return status.ok() || status.error_code() == grpc::StatusCode::UNAVAILABLE ||
         status.error_code() == grpc::StatusCode::CANCELLED ||
         status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
}

}  // namespace

// Pairs the responses of a stream with its requests, in order.
class Auditor::Observer final : public CallObserver {
 public:
  Observer(const Auditor& owner, CallContext& call) : owner_(owner), call_(call) {
    const std::string& path = call.head().path();
    record_.set_replica(static_cast<double>(owner.replica_));
    record_.set_caller(CallerName(owner.access_, call));
    record_.set_peer(call.origin().address);
    record_.set_forwarded_by(call.origin().forwarded_by);
    record_.set_method(path.substr(path.rfind('/') + 1));
  }

  void OnRequest(const google::protobuf::Message& request) override {
    requests_.emplace_back(request);
  }

  void OnResponse(const google::protobuf::Message& response) override {
    if (requests_.empty()) return;
    Record(grpc::Status::OK, requests_.front().Json(), ToJson(response));
    requests_.pop_front();
  }

  void OnEnd(const grpc::Status& status) override {
    const bool is_rejection = !MayHaveExecuted(status);
    if (requests_.empty() && is_rejection) Record(status, "null", "null");
    const auto& unsent = call_.unsent_results;
    for (size_t i = 0; i < requests_.size(); ++i) {
      const AuditedRequest& request = requests_[i];
      // A stream may have executed the requests that follow a rejected one.
      if (i < unsent.size() && MayHaveExecuted(unsent[i].status)) {
        Record(unsent[i].status, request.Json(),
               unsent[i].status.ok() ? ToJson(*unsent[i].response) : "null");
      } else {
        Record(status, is_rejection && request.is_long() ? "null" : request.Json(), "null");
      }
    }
  }

  void OnNotAdmitted(const grpc::Status& status) {
    is_admitted_ = false;
    Record(status, "null", "null");
  }

 private:
  // Returns like DenialSampler::Sample. The replica's own actions have no peer, and are all kept.
  std::optional<uint64_t> Sample(const grpc::Status& status) const {
    if (record_.peer().empty() || (is_admitted_ && MayHaveExecuted(status))) return 0;
    const auto now = std::chrono::steady_clock::now();
    const std::string& host = call_.origin().host;
    if (!is_admitted_ || IsDenial(status)) return owner_.denials_.Sample(host, now);
    return owner_.rejections_.Sample(
        absl::StrCat(host, " ", record_.caller(), " ", record_.method(), " ",
                     static_cast<int>(status.error_code())),
        now);
  }

  void Record(const grpc::Status& status, absl::string_view request, absl::string_view response) {
    if (call_.is_audited_by_leader.exchange(false)) return;
    const std::optional<uint64_t> suppressed = Sample(status);
    if (!suppressed.has_value()) {
      LOG_EVERY_T(WARNING, 60) << "too many rejected calls, e.g. from " << call_.origin().host
                               << "; the audit log records only a sample";
      return;
    }
    record_.set_time(absl::FormatTime(absl::RFC3339_full, absl::Now(), absl::UTCTimeZone()));
    record_.set_outcome(
        absl::StatusCodeToString(static_cast<absl::StatusCode>(status.error_code())));
    record_.set_error(ValidText(TruncateMessage(status.error_message())));
    record_.set_applied_index(static_cast<double>(owner_.applied_index_()));
    std::string line = ToJson(record_);
    line.pop_back();
    if (*suppressed > 0) absl::StrAppend(&line, ",\"suppressed\":", *suppressed);
    absl::StrAppend(&line, ",\"request\":", request, ",\"response\":", response, "}");
    owner_.log_.Write(line);
  }

  const Auditor& owner_;
  CallContext& call_;
  v1::AuditRecord record_;
  std::deque<AuditedRequest> requests_;  // without a response
  bool is_admitted_ = true;
};

std::unique_ptr<CallObserver> Auditor::Observe(CallContext& call) const {
  return IsAudited(call.head().path()) ? std::make_unique<Observer>(*this, call) : nullptr;
}

void Auditor::RecordInternal(absl::string_view method, const google::protobuf::Message& request,
                             const grpc::Status& status) const {
  const CallOrigin origin;
  RequestHead head;
  head.Add(":path", method);
  CallContext call(origin, head);
  Observer observer(*this, call);
  observer.OnRequest(request);
  observer.OnEnd(status);
}

void Auditor::RecordDenied(const CallOrigin& origin, const RequestHead& head,
                           const grpc::Status& status) const {
  if (!IsAudited(head.path())) return;
  CallContext call(origin, head);
  Observer(*this, call).OnNotAdmitted(status);
}

}  // namespace blixard::rpc
