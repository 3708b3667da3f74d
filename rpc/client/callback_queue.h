// Runs one client's callbacks apart from the threads that serve calls and enforce deadlines, which
// all clients share. Not public API.
#ifndef BLIXARD_RPC_CLIENT_CALLBACK_QUEUE_H_
#define BLIXARD_RPC_CLIENT_CALLBACK_QUEUE_H_

#include <cstdint>
#include <memory>
#include <thread>

namespace blixard::rpc::internal {

enum class Delivery : uint8_t {
  kQueued,  // the user's callback
  kInline,  // only wakes a blocking call, which therefore never waits for a callback
};

// A call that has ended. It may outlive its client.
class Completion {
 public:
  virtual void Notify() = 0;   // runs the callback, which may throw
  virtual void Release() = 0;  // destroys the callback, and frees this object

 protected:
  ~Completion() = default;

 private:
  friend class CallbackQueue;
  Completion* next_ = nullptr;
};

// Runs queued completions one at a time and in order, on a thread that starts with the first one.
// It links them, so it allocates nothing and holds no more than the calls that the user has
// started. Thread-safe.
class CallbackQueue {
 public:
  CallbackQueue();
  ~CallbackQueue() { Drain(); }

  // Call Expect when a call starts, and Deliver with the same `delivery` when it ends. Neither
  // waits for a queued callback.
  void Expect(Delivery delivery);
  void Deliver(Completion& completion, Delivery delivery);

  // Waits for all expected callbacks, including those of calls that they start. From a callback it
  // returns at once, and the thread runs the others afterwards. Only Deliver may follow.
  void Drain();

 private:
  struct State;
  static void Run(State& state);

  const std::shared_ptr<State> state_;  // shared with the thread
  std::thread thread_;                  // started under the state's mutex
};

}  // namespace blixard::rpc::internal

#endif  // BLIXARD_RPC_CLIENT_CALLBACK_QUEUE_H_
