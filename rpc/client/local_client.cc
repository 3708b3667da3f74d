#include "rpc/client/local_client.h"

#include <glog/logging.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <array>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "rpc/client/endpoints.h"
#include "rpc/client/steady_timer.h"
#include "rpc/status/error_status.h"

namespace blixard::rpc::internal {
namespace {

using google::protobuf::Message;

constexpr char kLocalReplica[] = "the local replica";
constexpr char kStopped[] = "the embedded service has stopped";

bool IsRetriable(const grpc::Status& error) {
  return Endpoints::Classify(error) != Endpoints::Meaning::kFinal;
}

// A parser merges the fields of a message in any order, so one can be added to serialized bytes.
void AppendField(int number, const v1::RequestId& id, std::string& bytes) {
  using google::protobuf::io::CodedOutputStream;
  constexpr uint32_t kLengthDelimited = 2;
  std::array<uint8_t, 10> head{};
  uint8_t* end = CodedOutputStream::WriteVarint32ToArray(
      static_cast<uint32_t>(number) << 3 | kLengthDelimited, head.data());
  end = CodedOutputStream::WriteVarint32ToArray(static_cast<uint32_t>(id.ByteSizeLong()), end);
  bytes.append(reinterpret_cast<const char*>(head.data()), static_cast<size_t>(end - head.data()));
  id.AppendToString(&bytes);
}

}  // namespace

class LocalClient::BlockingCall final : public RetriedCall {
 public:
  explicit BlockingCall(Message& response) : response_(response) {}

  absl::Status Wait() { return ended_.get(); }

 private:
  Message& ClearResponse() override {
    response_.Clear();
    return response_;
  }
  // Moves the promise out first, because the waiter destroys this object as soon as it wakes.
  void Finish(const absl::Status& status) override {
    std::promise(std::move(result_)).set_value(status);
  }

  Message& response_;
  std::promise<absl::Status> result_;
  std::future<absl::Status> ended_ = result_.get_future();
};

// One stream. It holds one response at most, so a slow reader delays only itself.
class LocalClient::WatchCall final : public LocalCall {
 public:
  WatchCall(LocalChannel& channel, const v1::WatchRequest& watch) : channel_(channel) {
    path = "/blixard.v1.Placement/Watch";
    request = watch.SerializeAsString();
    is_started_ = channel.Start(*this);
  }

  ~WatchCall() override {
    Cancel();
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return has_ended_ || !is_started_; });
  }

  void Cancel() {
    is_cancelled_.store(true);
    channel_.Wake();
  }

  bool is_started() const { return is_started_; }
  const grpc::Status& status() const { return status_; }

  // False: the stream has ended with status().
  bool Read(v1::WatchResponse& response) {
    {
      std::unique_lock lock(mutex_);
      changed_.wait(lock, [this] { return has_response_ || has_ended_; });
      if (!has_response_) return false;
      CHECK(response.ParseFromString(response_));
      has_response_ = false;
    }
    channel_.Wake();
    return true;
  }

 private:
  bool IsCancelled() const override { return is_cancelled_.load(); }
  bool IsReadyForResponse() const override { return !has_response_.load(); }

  void OnResponse(absl::string_view message) override {
    const std::lock_guard lock(mutex_);
    response_.assign(message.data(), message.size());
    has_response_ = true;
    changed_.notify_one();
  }

  void OnEnd(const grpc::Status& status) override {
    const std::lock_guard lock(mutex_);
    status_ = status;
    has_ended_ = true;
    changed_.notify_one();
  }

  LocalChannel& channel_;
  bool is_started_ = false;
  std::atomic<bool> is_cancelled_{false};
  std::mutex mutex_;
  std::condition_variable changed_;
  std::string response_;
  std::atomic<bool> has_response_{false};
  bool has_ended_ = false;
  grpc::Status status_;
};

const google::protobuf::FieldDescriptor* LocalClient::FindIdField(const Message& request) {
  return request.GetDescriptor()->FindFieldByName("request_id");
}

absl::Status LocalClient::Invoke(const UntypedCall& call) {
  BlockingCall blocking(*call.response);
  blocking.Begin(
      *this, call.path, *call.request,
      {.is_write = call.id != nullptr, .extra_time = call.extra_time, .canceller = call.canceller});
  return blocking.Wait();
}

absl::Status LocalClient::Watch(v1::WatchRequest request,
                                const std::function<bool(const v1::WatchResponse&)>& visit,
                                const std::stop_token& stop) {
  for (SteadyTime give_up_at = After(options_.call_timeout); !stop.stop_requested();
       SleepUnlessStopped(options_.retry_pause, stop)) {
    WatchCall stream(*channel_, request);
    if (!stream.is_started()) return absl::UnavailableError(kStopped);
    const std::stop_callback cancel(stop, [&] { stream.Cancel(); });
    for (v1::WatchResponse response; stream.Read(response) && !stop.stop_requested();) {
      const bool advances = response.applied_index() > request.after_index();
      request.set_after_index(response.applied_index());
      if (advances && !visit(response)) return absl::OkStatus();
      give_up_at = After(options_.call_timeout);
    }
    if (stop.stop_requested()) break;
    if (!IsRetriable(stream.status())) return FromGrpcStatus(stream.status());
    if (TimeUntil(give_up_at) <= absl::ZeroDuration()) {
      return absl::UnavailableError(
          absl::StrCat("cannot watch ", kLocalReplica, ": ", stream.status().error_message()));
    }
  }
  return WatchCancelledError();
}

void LocalClient::RetriedCall::Begin(LocalClient& client, absl::string_view method,
                                     const Message& message, const Terms& terms) {
  client_ = &client;
  terms_ = terms;
  path = method;
  client.open_.BeginCall();
  Serialize(message);
  limit_ = terms.extra_time +
           (terms.is_write ? client.open_.write_timeout() : client.open_.read_timeout());
  give_up_at_ = After(limit_);
  attempts_ = 0;
  outcome_ = {};
  last_answer_ = {};
  if (!terms.needs_slot || client.TakeSlot(*this)) Attempt(absl::ZeroDuration());
}

void LocalClient::RetriedCall::Serialize(const Message& message) {
  message.SerializeToString(&request);
  if (!terms_.is_write) return;
  const google::protobuf::FieldDescriptor* const field = FindIdField(message);
  // The caller's own ID would show through where the new one has a zero.
  if (message.GetReflection()->HasField(message, field)) {
    const std::unique_ptr<Message> copy(message.New());
    copy->CopyFrom(message);
    copy->GetReflection()->ClearField(copy.get(), field);
    copy->SerializeToString(&request);
  }
  v1::RequestId id;
  client_->open_.BeginWrite(id);
  sequence_ = id.sequence();
  AppendField(field->number(), id, request);
}

void LocalClient::RetriedCall::Attempt(absl::Duration pause) {
  if (absl::Status started = TryAttempt(pause); !started.ok()) End(std::move(started));
}

absl::Status LocalClient::RetriedCall::TryAttempt(absl::Duration pause) {
  if (attempts_ == 0 && TimeUntil(give_up_at_) <= absl::ZeroDuration())
    return absl::DeadlineExceededError(
        "the call timed out in the client's queue; nothing was done");
  ++client_->attempts_;
  if (attempts_++ > 0) ++client_->retries_;
  has_response_ = false;
  not_before = After(pause);
  deadline =
      std::min(give_up_at_, After(pause + client_->options_.attempt_timeout + terms_.extra_time));
  if (client_->channel_->Start(*this)) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      kStopped, outcome_.may_be_applied() ? "; the outcome is unknown" : "; nothing was done"));
}

void LocalClient::RetriedCall::OnResponse(absl::string_view message) {
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(message.data()),
                                               static_cast<int>(message.size()));
  has_response_ = ClearResponse().MergeFromCodedStream(&input);
  response_bytes_ = message.size();
}

void LocalClient::RetriedCall::OnEnd(const grpc::Status& status) {
  if (status.ok())
    return End(has_response_ ? absl::OkStatus()
                             : absl::InternalError("no valid response was received"));
  if (IsCancelled()) return End(absl::CancelledError("the call was cancelled"));
  if (!IsRetriable(status)) return End(outcome_.Qualify(FromGrpcStatus(status)));
  if (terms_.is_write) outcome_.RecordAttempt(status);
  last_answer_.Note(kLocalReplica, FromGrpcStatus(status));
  const absl::Duration pause =
      std::max(client_->options_.retry_pause * std::min(attempts_, 10), FindRetryDelay(status));
  if (outcome_.HasTimeToRetry(TimeUntil(give_up_at_) - pause, limit_)) return Attempt(pause);
  End(TimeoutError(limit_, attempts_,
                   terms_.is_write ? outcome_.Describe(last_answer_)
                                   : "nothing was read; " + last_answer_.ToString()));
}

// Also ends the queued calls that cannot start. As long as one is open, the client is alive.
void LocalClient::RetriedCall::End(absl::Status status) {
  LocalClient& client = *client_;
  for (RetriedCall* call = this; call != nullptr;) {
    RetriedCall* const next = call->terms_.needs_slot ? client.PassSlot() : nullptr;
    if (call->terms_.is_write) client.open_.EndWrite(call->sequence_);
    call->Finish(status);
    client.open_.EndCall();
    if (next != nullptr) status = next->TryAttempt(absl::ZeroDuration());
    call = status.ok() ? nullptr : next;
  }
}

bool LocalClient::TakeSlot(RetriedCall& call) {
  const std::lock_guard lock(mutex_);
  if (active_calls_ == kMaxActiveCalls) {
    queued_.push_back(&call);
    return false;
  }
  ++active_calls_;
  return true;
}

LocalClient::RetriedCall* LocalClient::PassSlot() {
  const std::lock_guard lock(mutex_);
  if (queued_.empty()) {
    --active_calls_;
    return nullptr;
  }
  RetriedCall* const next = queued_.front();
  queued_.pop_front();
  return next;
}

}  // namespace blixard::rpc::internal
