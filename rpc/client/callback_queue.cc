#include "rpc/client/callback_queue.h"

#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <utility>

#include "rpc/client/run_callback.h"

namespace blixard::rpc::internal {
namespace {

void Complete(Completion& completion) {
  RunCallback("of a client call", [&] { completion.Notify(); }).IgnoreError();
  completion.Release();
}

}  // namespace

struct CallbackQueue::State {
  std::mutex mutex;
  std::condition_variable changed;
  Completion* head = nullptr;
  Completion** tail = &head;
  size_t undelivered = 0;
  bool drains = false;
};

CallbackQueue::CallbackQueue() : state_(std::make_shared<State>()) {}

void CallbackQueue::Expect(Delivery delivery) {
  if (delivery == Delivery::kInline) return;
  const std::lock_guard lock(state_->mutex);
  if (!state_->drains && !thread_.joinable())
    thread_ = std::thread([state = state_] { Run(*state); });
  ++state_->undelivered;
}

// Notifies under the lock, because the callback may destroy this queue.
void CallbackQueue::Deliver(Completion& completion, Delivery delivery) {
  if (delivery == Delivery::kInline) return Complete(completion);
  const std::lock_guard lock(state_->mutex);
  completion.next_ = nullptr;
  *std::exchange(state_->tail, &completion.next_) = &completion;
  --state_->undelivered;
  state_->changed.notify_one();
}

void CallbackQueue::Drain() {
  {
    const std::lock_guard lock(state_->mutex);
    state_->drains = true;
    state_->changed.notify_one();
  }
  if (thread_.get_id() == std::this_thread::get_id()) thread_.detach();
  if (thread_.joinable()) thread_.join();
}

void CallbackQueue::Run(State& state) {
  while (true) {
    std::unique_lock lock(state.mutex);
    state.changed.wait(
        lock, [&] { return state.head != nullptr || (state.drains && state.undelivered == 0); });
    Completion* next = std::exchange(state.head, nullptr);
    if (next == nullptr) return;
    state.tail = &state.head;
    lock.unlock();
    while (next != nullptr) Complete(*std::exchange(next, next->next_));
  }
}

}  // namespace blixard::rpc::internal
