// The state of one call between its HTTP/2 stream and its handler.
#ifndef BLIXARD_RPC_SERVER_CALL_H_
#define BLIXARD_RPC_SERVER_CALL_H_

#include <google/protobuf/message.h>
#include <grpcpp/support/status.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "rpc/server/call_context.h"
#include "rpc/server/call_hooks.h"
#include "rpc/server/call_rules.h"
#include "rpc/server/handler.h"
#include "rpc/server/memory_budget.h"
#include "rpc/server/message_reader.h"
#include "rpc/server/method.h"
#include "rpc/server/request_head.h"

namespace blixard::rpc {

class Call;

// Operations that a handler has started, or the turn that the call itself waits for.
struct CallOps {
  google::protobuf::Message* read = nullptr;
  const google::protobuf::Message* written = nullptr;
  bool finishes = false;
  bool parses = false;  // an expensive request; the thread may serve other calls first
};

// The server thread of a call.
class CallThread {
 public:
  virtual ~CallThread() = default;
  // Makes the thread run Call::Execute soon, never inline. Thread-safe.
  virtual void Submit(Call& call, const CallOps& ops) = 0;
  virtual void CountCalls(int change) = 0;  // on that thread
};

// The HTTP/2 session of a call.
class CallWire {
 public:
  virtual ~CallWire() = default;
  virtual void Send(Call& call) = 0;  // the call has output or a status
  virtual void OpenWindow(int32_t stream, size_t bytes) = 0;
  // Notes a new `expires_at` and sends nothing. Returns false if this wire has no such timer.
  virtual bool SetTimer(CallContext::Clock::time_point /*expires_at*/) { return false; }
};

// BUSY, for a call that has changed nothing.
grpc::Status OverBudgetStatus();

// A call lives until its stream is closed and its handler has finished, and then releases itself.
// The ServerStream methods are thread-safe; all others belong to the server thread.
class Call : public ServerStream {
 public:
  using Clock = CallContext::Clock;

  struct Begin {
    CallThread& thread;
    CallWire& wire;
    int32_t stream;
    std::shared_ptr<const CallOrigin> origin;
    RequestHead& head;  // swapped with the call's empty one
    std::shared_ptr<MemoryAccount> account;
    const CallRules& rules;
    CallCounter* counter = nullptr;  // optional; outlives the call
  };

  explicit Call(CallKind kind) : kind_(kind) {}
  Call(const Call&) = delete;
  Call& operator=(const Call&) = delete;

  CallContext& context() final { return *context_; }
  void StartRead(google::protobuf::Message& message) final;
  void StartWrite(const google::protobuf::Message& message) final;
  void Finish(grpc::Status status) override;

  void Start(Begin begin);
  void Receive(absl::string_view bytes);
  void ReceiveEnd();
  void ReceiveOnly(absl::string_view request);  // the whole input: one message without its prefix
  virtual void Execute(const CallOps& ops);
  // `expires_at` has passed, and the call has not ended.
  virtual void Expire(Clock::time_point now);
  // Ends the call with `status` and cancels the handler. Does nothing if the call has ended.
  void Abort(const grpc::Status& status);
  // The stream is closed. May release the call.
  void Close();

  CallKind kind() const { return kind_; }
  int32_t stream() const { return stream_; }
  bool has_output() const { return sent_ < sending_.size(); }
  size_t output_bytes() const { return sending_.size() - sent_; }  // of one message
  size_t TakeOutput(uint8_t* to, size_t size);                     // returns the bytes copied
  // The status is final. It is sent after the remaining output.
  bool has_ended() const { return is_finished_ || failure_.has_value(); }
  const grpc::Status& status() const { return failure_.has_value() ? *failure_ : status_; }

  // State that the session keeps for the call.
  size_t index = 0;
  bool has_sent_headers = false;
  Clock::time_point expires_at{};  // the deadline; after an abort, the time to reset the stream
  std::shared_ptr<CallOrigin> kept_origin;  // pooled with the call, for CarrierCall to reuse

 protected:
  // Advances the handler after any event.
  virtual void React() = 0;
  virtual void Release() = 0;

  // Thread-safe. Writes and finishes in one step.
  void FinishWith(const google::protobuf::Message& response);

  // Returns false if the next message has to wait for its turn. React runs when that has come, and
  // the call must not Leave until then.
  bool AwaitTurn();
  bool is_awaiting_turn() const { return turn_ == Turn::kAwaited; }

  // Both fail the call and return false if there is no valid message.
  bool TakeMessage(google::protobuf::Message& message);
  bool TakeOnlyMessage(google::protobuf::Message& message);
  void FailIfTruncated();
  void Fail(const grpc::Status& status);  // like Abort, without React
  void Leave();                           // resets and releases the call

  // For a call that has no handler, and writes on the server thread. NotifyWire passes on new
  // output and a new `expires_at`. The output buffer is emptied only when all of it has been taken.
  void AppendOutput(const google::protobuf::Message& message) { AppendFramed(message, sending_); }
  size_t output_buffer_bytes() const { return sending_.size(); }
  void NotifyWire();

  // For running the handler again. Without CallWire::SetTimer, ExpireAt returns false.
  bool ExpireAt(Clock::time_point time);
  void ClearStatus() { status_ = {}; }

  CallThread& thread() const { return *thread_; }
  const CallRules& rules() const { return *rules_; }
  bool has_message() const { return input_.has_message(); }
  bool has_all_input() const { return has_all_input_; }
  bool is_closed() const { return wire_ == nullptr; }
  bool is_aborted() const { return failure_.has_value(); }
  bool is_finished() const { return is_finished_; }  // by the handler
  bool was_large() const { return was_large_; }      // it exceeded kept_bytes_ at some time
  size_t parsed_bytes() const { return input_.parsed_bytes(); }

  google::protobuf::Message* reading_ = nullptr;
  bool is_writing_ = false;
  size_t kept_bytes_ = kSmallCallBytes;  // of a request, from one call to the next

 private:
  enum class Turn : uint8_t { kNone, kAwaited, kGranted };

  void Admit();
  void Serialize(const google::protobuf::Message& message);
  void QueueOutput();
  void OpenWindow();
  void UpdateCharge();
  void EnforceBudget();
  void FailOverBudget();
  bool MayHaveWritten() const;
  size_t spare_bytes() const;

  const CallKind kind_;
  CallThread* thread_ = nullptr;
  CallWire* wire_ = nullptr;
  const CallRules* rules_ = nullptr;
  CallCounter* counter_ = nullptr;
  int32_t stream_ = 0;
  std::shared_ptr<const CallOrigin> origin_;
  RequestHead head_;
  std::optional<CallContext> context_;
  std::unique_ptr<CallObserver> observer_;

  std::shared_ptr<MemoryAccount> account_;
  size_t charged_bytes_ = 0;
  size_t request_bytes_ = 0;  // of the parsed request that the handler holds
  bool was_large_ = false;

  MessageReader input_;
  size_t withheld_window_ = 0;  // bytes received and not yet returned to the flow-control window
  bool has_all_input_ = false;
  bool has_delivered_ = false;  // a request to the handler
  Turn turn_ = Turn::kNone;

  std::string written_;               // belongs to the handler until it submits the write
  size_t written_charged_bytes_ = 0;  // likewise
  size_t written_spare_bytes_ = 0;    // the capacity of written_ when the handler got it back
  grpc::Status status_;               // belongs to the handler until it finishes
  std::string sending_;
  size_t sent_ = 0;  // of sending_
  bool is_finished_ = false;
  std::optional<grpc::Status> failure_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CALL_H_
