#include "rpc/client/open_calls.h"

#include <algorithm>
#include <cstdint>
#include <random>

#include "absl/cleanup/cleanup.h"

namespace blixard::rpc::internal {
namespace {

// Not absl::BitGen, whose seeds come from a pool that forked processes inherit.
uint64_t DrawClientId() {
  std::random_device random;
  return std::uniform_int_distribution<uint64_t>(1)(random);
}

}  // namespace

OpenCalls::OpenCalls(absl::Duration call_timeout)
    : read_timeout_(std::max(call_timeout, absl::ZeroDuration())), client_id_(DrawClientId()) {}

void OpenCalls::BeginCall() {
  const std::lock_guard lock(mutex_);
  ++calls_;
}

void OpenCalls::EndCall() {
  const std::lock_guard lock(mutex_);
  if (--calls_ == 0) idle_.notify_all();
}

absl::Status OpenCalls::RunWatch(const std::stop_token& stop,
                                 absl::FunctionRef<absl::Status(const std::stop_token&)> watch) {
  {
    const std::lock_guard lock(mutex_);
    watchers_.push_back(std::this_thread::get_id());
  }
  const absl::Cleanup leave = [this] {
    const std::lock_guard lock(mutex_);
    watchers_.erase(std::ranges::find(watchers_, std::this_thread::get_id()));
    idle_.notify_all();
  };
  std::stop_source either;
  const std::stop_callback on_stop(stop, [&] { either.request_stop(); });
  const std::stop_callback on_close(closing_.get_token(), [&] { either.request_stop(); });
  return watch(either.get_token());
}

// In this order, because watches and callbacks may start further calls.
void OpenCalls::Close() {
  closing_.request_stop();
  const auto is_caller = [](std::thread::id id) { return id == std::this_thread::get_id(); };
  std::unique_lock lock(mutex_);
  idle_.wait(lock, [&] { return std::ranges::all_of(watchers_, is_caller); });
  lock.unlock();
  callbacks_.Drain();
  lock.lock();
  idle_.wait(lock, [this] { return calls_ == 0; });
}

void OpenCalls::BeginWrite(v1::RequestId& id) {
  const std::lock_guard lock(mutex_);
  id.set_client_id(client_id_);
  id.set_sequence(writes_.Open());
  id.set_answered_through(writes_.ended_through());
  id.set_repeat_seconds(static_cast<uint32_t>(1 + absl::ToInt64Seconds(write_timeout())));
}

void OpenCalls::EndWrite(uint64_t sequence) {
  const std::lock_guard lock(mutex_);
  writes_.End(sequence);
}

}  // namespace blixard::rpc::internal
