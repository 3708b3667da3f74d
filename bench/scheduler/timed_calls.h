// A timed call for every public method of Scheduler.
#ifndef BLIXARD_BENCH_SCHEDULER_TIMED_CALLS_H_
#define BLIXARD_BENCH_SCHEDULER_TIMED_CALLS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "bench/scheduler/timed_fleet.h"

namespace blixard::bench {

struct TimedCall {
  // What its time may depend on.
  enum class Scope : uint8_t {
    kOne,    // one VM or one host
    kNodes,  // it may scan the nodes
    kFleet,  // it visits every VM or group
  };
  // The fleet passes through these stages in order.
  enum class Stage : uint8_t { kBuilt, kWithLoads, kFull };

  std::string name{};
  // Can be repeated, because it undoes what it adds. Aborts if a method fails unexpectedly.
  std::function<void()> run{};
  Scope scope = Scope::kOne;
  Stage stage = Stage::kBuilt;
  std::optional<double> limit_us{};  // its target
  std::function<void()> prepare{};   // runs once before, and is not timed
};

// Ordered by stage. The calls refer to `fleet`.
std::vector<TimedCall> ListTimedCalls(TimedFleet& fleet);

}  // namespace blixard::bench

#endif  // BLIXARD_BENCH_SCHEDULER_TIMED_CALLS_H_
