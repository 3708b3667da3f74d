#include "rpc/service/audit_log.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>
#include <unistd.h>

#include <cerrno>
#include <deque>
#include <system_error>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "rpc/proto/output.pb.h"
#include "rpc/status/valid_text.h"

namespace blixard::rpc {
namespace {

constexpr mode_t kForOwnerAndGroup = 0640;

std::string ErrorText() { return std::generic_category().message(errno); }

int OpenFile(const std::string& path) {
  return open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, kForOwnerAndGroup);
}

std::string ToJson(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string json;
  const auto printed = google::protobuf::util::MessageToJsonString(message, &json, options);
  return printed.ok() ? json : "null";
}

std::string CallerOf(const Access* access, const CallOrigin& origin, const RequestHead& head) {
  if (access == nullptr) return "";
  const absl::StatusOr<Caller> caller =
      access->Identify(origin.certificate, head.Find("authorization"));
  return caller.ok() ? ValidText(caller->name) : "";
}

// The names of gRPC's status codes, as its documents write them.
std::string NameOf(grpc::StatusCode code) {
  return absl::StatusCodeToString(static_cast<absl::StatusCode>(code));
}

}  // namespace

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const std::string& path) {
  const int file = OpenFile(path);
  if (file < 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("audit-log: want a file that can be written, got ", path, ": ", ErrorText()));
  }
  close(file);
  return std::unique_ptr<AuditLog>(new AuditLog(path));
}

void AuditLog::Write(absl::string_view line) {
  const std::string whole = absl::StrCat(line, "\n");
  const int file = OpenFile(path_);
  const bool is_written =
      file >= 0 && write(file, whole.data(), whole.size()) == static_cast<ssize_t>(whole.size());
  LOG_IF(ERROR, !is_written) << path_ << ": a line is missing: " << ErrorText() << ": " << line;
  if (file >= 0) close(file);
}

// Of a stream each message is answered in its turn.
class Auditor::Call : public CallWitness {
 public:
  Call(const Auditor& owner, const CallOrigin& origin, const RequestHead& head) : owner_(owner) {
    const absl::string_view path = head.path();
    record_.set_replica(static_cast<double>(owner.replica_));
    record_.set_caller(CallerOf(owner.access_, origin, head));
    record_.set_peer(origin.address);
    record_.set_method(std::string(path.substr(path.rfind('/') + 1)));
  }

  void OnRequest(const google::protobuf::Message& request) override {
    requests_.push_back(ToJson(request));
  }
  void OnResponse(const google::protobuf::Message& response) override {
    if (!requests_.empty()) Tell(grpc::Status::OK, ToJson(response));
  }
  void OnEnd(const grpc::Status& status) override {
    while (!requests_.empty()) Tell(status, "null");
  }

 private:
  void Tell(const grpc::Status& status, const std::string& response) {
    record_.set_time(absl::FormatTime(absl::RFC3339_full, absl::Now(), absl::UTCTimeZone()));
    record_.set_outcome(NameOf(status.error_code()));
    record_.set_error(ValidText(status.error_message()));
    record_.set_applied_index(static_cast<double>(owner_.applied_index_()));
    std::string line = ToJson(record_);
    line.pop_back();
    owner_.log_.Write(
        absl::StrCat(line, ",\"request\":", requests_.front(), ",\"response\":", response, "}"));
    requests_.pop_front();
  }

  const Auditor& owner_;
  v1::AuditRecord record_;            // of the call
  std::deque<std::string> requests_;  // as JSON; not answered yet
};

std::unique_ptr<CallWitness> Auditor::Begin(const CallOrigin& origin,
                                            const RequestHead& head) const {
  return IsForOperators(head.path()) ? std::make_unique<Call>(*this, origin, head) : nullptr;
}

}  // namespace blixard::rpc
