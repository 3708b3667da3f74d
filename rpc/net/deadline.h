// Moments as gRPC takes them, by the monotonic clock: setting the wall clock moves none.
#ifndef BLIXARD_RPC_NET_DEADLINE_H_
#define BLIXARD_RPC_NET_DEADLINE_H_

#include <grpc/support/time.h>

#include <chrono>

namespace blixard::rpc {

inline gpr_timespec DeadlineIn(std::chrono::nanoseconds time) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_nanos(time.count(), GPR_TIMESPAN));
}

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_NET_DEADLINE_H_
