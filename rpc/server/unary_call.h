// Calls with one request and one response.
#ifndef BLIXARD_RPC_SERVER_UNARY_CALL_H_
#define BLIXARD_RPC_SERVER_UNARY_CALL_H_

#include "memory_optimization/object_pool.h"
#include "rpc/server/call.h"
#include "rpc/server/method.h"
#include "rpc/server/reused_message.h"

namespace blixard::rpc {

// Runs the handler once the whole request has arrived.
class UnaryCall final : public Call {
 public:
  using Pool = memory::ObjectPool<UnaryCall>;

  UnaryCall() : Call(CallKind::kUnary) {}

  // `method` and `pool` outlive the call. A pool serves one method; null: the heap.
  static UnaryCall* Acquire(const UnaryMethod& method, Pool* pool);

  void Finish(grpc::Status status) override;

  void Reset();  // for the pool

 private:
  void React() override;
  void Release() override;

  const UnaryMethod* method_ = nullptr;
  Pool* pool_ = nullptr;
  bool has_started_ = false;  // the handler has been called
  ReusedMessage request_;
  ReusedMessage response_;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_UNARY_CALL_H_
