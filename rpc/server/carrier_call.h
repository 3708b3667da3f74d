// The leader's end of PeerForwarding.ForwardCalls (rpc/proto/forwarding.proto).
#ifndef BLIXARD_RPC_SERVER_CARRIER_CALL_H_
#define BLIXARD_RPC_SERVER_CARRIER_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "rpc/proto/forwarding.pb.h"
#include "rpc/server/call.h"
#include "rpc/server/method.h"

namespace blixard::rpc {

// Of a BatchedCall's caller and request. A larger one would hold up the calls behind it.
inline constexpr size_t kMaxBatchedCallBytes = size_t{64} << 10;

// A stream that is the wire of other calls. They are ordinary unary Calls on the same client
// thread, so authorization, admission, audit, deadlines and memory limits apply to each. The stream
// stops reading while the follower does not read its results.
class CarrierCall final : public Call, private CallWire {
 public:
  // `method` outlives the call.
  explicit CarrierCall(const CarrierMethod& method) : Call(CallKind::kCarrier), method_(method) {}

  void Execute(const CallOps& ops) override;
  void Expire(Clock::time_point now) override;

 private:
  void React() override;
  void Release() override { delete this; }
  void Send(Call& call) override;
  void OpenWindow(int32_t /*stream*/, size_t /*bytes*/) override {}

  bool is_open() const { return !is_closed() && !has_ended(); }
  bool CanWrite() const;
  void Greet();
  void Dispatch();
  Route RouteCarried();
  void StartCarried(const Method& method);
  void ScheduleResults();
  void WriteResults(std::vector<Call*>& ended);
  void EndCarried(Call& call);
  void AppendResult(int32_t id, const grpc::Status& status);

  const CarrierMethod& method_;
  // Apart from the stream's own, so that a call over the budget fails alone. Null until the hello.
  std::shared_ptr<MemoryAccount> carried_account_;
  absl::flat_hash_map<int32_t, Call*> carried_;  // by ID
  // Those of carried_ that have ended, by the size of their response. Oldest first.
  std::vector<Call*> ended_small_;
  std::vector<Call*> ended_large_;
  bool is_scheduled_ = false;  // the thread is going to call Execute

  // Reused from call to call.
  v1::BatchedCall message_;
  v1::BatchedResult result_;
  std::shared_ptr<CallOrigin> client_;
  RequestHead client_head_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_CARRIER_CALL_H_
