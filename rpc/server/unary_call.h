// Calls with one request and one response.
#ifndef BLIXARD_RPC_SERVER_UNARY_CALL_H_
#define BLIXARD_RPC_SERVER_UNARY_CALL_H_

#include <atomic>
#include <cstddef>
#include <optional>
#include <string_view>

#include "memory_optimization/object_pool.h"
#include "rpc/server/call.h"
#include "rpc/server/method.h"
#include "rpc/server/reused_message.h"

namespace blixard::rpc {

// Runs the handler once the whole request has arrived, and again while CallHooks::hold_limit
// allows.
class UnaryCall final : public Call {
 public:
  // Serves one method. The size of a request is not known when its call begins, so a call is roomy
  // whenever fewer than kMaxRoomyCalls others are.
  struct Pool {
    explicit Pool(std::string_view name);

    memory::ObjectPool<UnaryCall> small;
    memory::ObjectPool<UnaryCall> roomy;
    std::atomic<size_t> roomy_calls{0};
  };

  UnaryCall() : Call(CallKind::kUnary) {}

  // `method` and `pool` outlive the call. Without a pool, it comes from the heap.
  static UnaryCall* Acquire(const UnaryMethod& method, Pool* pool);

  void Finish(grpc::Status status) override;
  void Execute(const CallOps& ops) override;
  void Expire(Clock::time_point now) override;

  void Reset();  // for the pool

 private:
  void React() override;
  void Release() override;

  bool Hold();
  bool is_roomy() const { return kept_bytes_ > kSmallCallBytes; }
  void LimitKeptRequest();

  const UnaryMethod* method_ = nullptr;
  Pool* pool_ = nullptr;
  bool has_started_ = false;  // the handler has been called
  bool is_held_ = false;      // it has failed the call, and runs again at `expires_at`
  std::optional<Clock::time_point> failed_at_;  // for the first time
  size_t unmeasured_bytes_ = 0;                 // parsed into request_ since its size was checked
  ReusedMessage request_;
  ReusedMessage response_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_UNARY_CALL_H_
