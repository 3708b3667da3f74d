#include "rpc/server/load_meter.h"

#include <glog/logging.h>

namespace blixard::rpc {
namespace {

const char* DescribeOverload(LoadMeter::Overload cause) {
  switch (cause) {
    case LoadMeter::Overload::kConnections:
      return "connection limit reached; rejecting new clients (see --max-connections and the open "
             "file limit)";
    case LoadMeter::Overload::kHandshakes:
      return "TLS handshakes are arriving faster than they complete";
    case LoadMeter::Overload::kMemory:
      return "the memory budget for calls is exhausted; rejecting new calls";
    case LoadMeter::Overload::kAgentLimit:
      return "a client limit is rejecting node agents (see --client-calls and "
             "--client-calls-per-second)";
  }
  return "overloaded";
}

}  // namespace

void LoadMeter::ReportOverload(Overload cause, Clock::time_point now) {
  cause_ = cause;
  const Clock::time_point until = overloaded_until_.exchange(now + kOverloadHold);
  LOG_IF(WARNING, until <= now) << DescribeOverload(cause);
}

void LoadMeter::CountRejectedConnection() {
  ++rejected_connections_;
  ReportOverload(Overload::kConnections);
}

ServerLoad LoadMeter::Sample(Clock::time_point now) const {
  return {.rejected_connections = rejected_connections_,
          .queued_handshakes = static_cast<uint64_t>(queued_handshakes_.load()),
          .dropped_handshakes = dropped_handshakes_,
          .calls_over_budget = calls_over_budget_,
          .overload = IsOverloaded(now) ? absl::ResourceExhaustedError(DescribeOverload(cause_))
                                        : absl::OkStatus()};
}

}  // namespace blixard::rpc
