// So many calls of one kind under way at once, whichever server answers them.
#ifndef BLIXARD_BENCH_SERVICE_UNARY_LOAD_H_
#define BLIXARD_BENCH_SERVICE_UNARY_LOAD_H_

#include <grpcpp/client_context.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace blixard::bench {

struct Measured {
  double calls = 0;
  double calls_per_second = 0;
  double p99_us = 0;
  double server_cpu_us = 0;  // per call; left to the caller, who knows the servers
};

class UnaryLoad {
 public:
  using Ended = std::function<void(const grpc::Status&)>;
  // Starts the call with that number, which is never given twice, and returns at once.
  using Start = std::function<void(uint64_t number, Ended ended)>;

  explicit UnaryLoad(Start start) : start_(std::move(start)) {}

  // The first error ends it.
  absl::StatusOr<Measured> Run(int outstanding, std::chrono::milliseconds time);

 private:
  using Clock = std::chrono::steady_clock;

  void Next();
  void End(Clock::time_point begin, const grpc::Status& status);

  const Start start_;
  std::mutex mutex_;
  std::condition_variable ended_;
  // Guarded by mutex_.
  Clock::time_point end_{};
  int under_way_ = 0;
  uint64_t calls_ = 0;
  std::vector<double> latencies_us_;
  grpc::Status failure_;
};

// What gRPC's callback client needs until a call has ended. Made with new, and deleted by EndCall.
template <class Request, class Response>
struct UnaryCall {
  UnaryLoad::Ended ended;
  grpc::ClientContext context{};
  Request request{};
  Response response{};
};

template <class Request, class Response>
void EndCall(UnaryCall<Request, Response>* call, const grpc::Status& status) {
  const UnaryLoad::Ended ended = std::move(call->ended);
  delete call;
  ended(status);
}

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SERVICE_UNARY_LOAD_H_
