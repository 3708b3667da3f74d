#include "rpc/client/open_calls.h"

#include <algorithm>
#include <cstdint>

#include "absl/random/random.h"

namespace blixard::rpc::internal {

OpenCalls::OpenCalls(uint64_t client_id, absl::Duration call_timeout)
    : read_timeout_(std::max(call_timeout, absl::ZeroDuration())), client_id_(client_id) {
  absl::BitGen random;
  while (client_id_ == 0) client_id_ = absl::Uniform<uint64_t>(random);
}

void OpenCalls::BeginCall() {
  const std::lock_guard lock(mutex_);
  ++calls_;
}

void OpenCalls::EndCall() {
  const std::lock_guard lock(mutex_);
  if (--calls_ == 0) idle_.notify_all();
}

void OpenCalls::AwaitIdle() {
  std::unique_lock lock(mutex_);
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
