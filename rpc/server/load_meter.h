// Counts what a server rejects, and says whether it is overloaded.
#ifndef BLIXARD_RPC_SERVER_LOAD_METER_H_
#define BLIXARD_RPC_SERVER_LOAD_METER_H_

#include <atomic>
#include <chrono>
#include <cstdint>

#include "absl/status/status.h"

namespace blixard::rpc {

// A sample of a LoadMeter.
struct ServerLoad {
  uint64_t rejected_connections = 0;  // at the connection limit
  uint64_t queued_handshakes = 0;     // waiting for a handshake thread now
  uint64_t dropped_handshakes = 0;    // timed out or abandoned while queued
  uint64_t calls_over_budget = 0;     // failed by a memory budget
  // Not OK while clients may be unable to reach the server through no fault of their own.
  absl::Status overload = absl::OkStatus();
};

// Thread-safe and lock-free.
class LoadMeter {
 public:
  using Clock = std::chrono::steady_clock;

  enum class Overload : uint8_t { kConnections, kHandshakes, kMemory, kAgentLimit };
  // An overload is reported for this long after its last sign. Agents retry more often than that.
  static constexpr std::chrono::seconds kOverloadHold{5};

  void ReportOverload(Overload cause, Clock::time_point now = Clock::now());
  bool IsOverloaded(Clock::time_point now) const { return now < overloaded_until_.load(); }
  ServerLoad Sample(Clock::time_point now = Clock::now()) const;

  void CountRejectedConnection();
  void CountQueuedHandshakes(int change) { queued_handshakes_ += change; }
  void CountDroppedHandshake() { ++dropped_handshakes_; }
  void CountCallOverBudget() { ++calls_over_budget_; }

 private:
  std::atomic<uint64_t> rejected_connections_{0};
  std::atomic<int> queued_handshakes_{0};
  std::atomic<uint64_t> dropped_handshakes_{0};
  std::atomic<uint64_t> calls_over_budget_{0};
  std::atomic<Overload> cause_{Overload::kConnections};
  std::atomic<Clock::time_point> overloaded_until_{Clock::time_point::min()};
};

}  // namespace blixard::rpc

#endif  // BLIXARD_RPC_SERVER_LOAD_METER_H_
