// Postpones the periodic work of the whole process, so that a measurement falls between two timers
// however slow the machine is.
//
// The library replaces pthread_cond_clockwait, so only standalone tests may link it.
#ifndef BLIXARD_TESTS_RPC_SERVICE_TIMER_HOLD_H_
#define BLIXARD_TESTS_RPC_SERVICE_TIMER_HOLD_H_

namespace blixard::rpc {

// While it exists, a wait of at least 250 ms on a std::condition_variable times out up to 30 s
// late. Shorter waits, such as Raft's ticks, are unaffected. A notification that coincides with a
// timeout can be delayed as well. Thread-safe.
class TimerHold {
 public:
  TimerHold();
  ~TimerHold();
  TimerHold(const TimerHold&) = delete;
  TimerHold& operator=(const TimerHold&) = delete;
};

}  // namespace blixard::rpc

#endif  // BLIXARD_TESTS_RPC_SERVICE_TIMER_HOLD_H_
