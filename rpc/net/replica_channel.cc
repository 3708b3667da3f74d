#include "rpc/net/replica_channel.h"

#include <grpcpp/channel.h>
#include <netdb.h>

#include <algorithm>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"

namespace blixard::rpc {
namespace {

constexpr auto kLookupInterval = std::chrono::milliseconds(500);

}  // namespace

ReplicaChannel::ReplicaChannel(std::string address, Proxy proxy, TlsFiles tls)
    : address_(std::move(address)),
      proxy_(proxy),
      tls_(std::move(tls)),
      needs_lookup_(!UsesProxy(proxy) && !FindAddresses(address_, AI_NUMERICHOST).ok()) {}

absl::StatusOr<std::shared_ptr<grpc::Channel>> ReplicaChannel::Get(absl::Duration patience) {
  std::unique_lock lock(mutex_);
  if (needs_lookup_) {
    TakeAnswer();
    BeginLookupIfDue();
    if (resolved_.empty() && lookup_.valid()) {
      const std::shared_future<Addresses> lookup = lookup_;
      const auto deadline =
          lookup_began_at_ + absl::ToChronoNanoseconds(std::min(patience, absl::Hours(1)));
      lock.unlock();
      lookup.wait_until(deadline);
      lock.lock();
      TakeAnswer();
    }
    if (resolved_.empty()) {
      if (lookup_error_.ok())
        lookup_error_ = absl::UnavailableError("no answer yet for " + address_);
      return absl::UnavailableError(
          absl::StrCat("DNS resolution failed: ", lookup_error_.message()));
    }
  }
  if (std::exchange(is_stale_, false))
    replaced_ = std::exchange(channel_, MakeChannel(address_, proxy_, tls_, resolved_));
  return channel_;
}

bool ReplicaChannel::IsFailing() {
  const std::lock_guard lock(mutex_);
  if (channel_ == nullptr) return !lookup_error_.ok();
  return channel_->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_TRANSIENT_FAILURE;
}

void ReplicaChannel::Reconnect() {
  const std::lock_guard lock(mutex_);
  is_stale_ = true;
}

void ReplicaChannel::BeginLookupIfDue() {
  if (channel_ != nullptr && channel_->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY)
    return;
  if (lookup_.valid() || Clock::now() < lookup_began_at_ + kLookupInterval) return;
  lookup_began_at_ = Clock::now();
  std::packaged_task<Addresses()> find([address = address_] { return FindAddresses(address, 0); });
  std::future<Addresses> answer = find.get_future();
  try {  // std::thread reports a shortage by throwing
    std::thread(std::move(find)).detach();
    lookup_ = std::move(answer);
  } catch (const std::system_error& error) {
    lookup_error_ = absl::ErrnoToStatus(error.code().value(), "start a thread");
  }
}

// A failed lookup leaves the known addresses in use.
void ReplicaChannel::TakeAnswer() {
  if (!lookup_.valid() || lookup_.wait_for(Clock::duration::zero()) != std::future_status::ready)
    return;
  const Addresses found = std::exchange(lookup_, {}).get();
  lookup_error_ = found.status();
  if (!found.ok() || std::ranges::is_permutation(*found, resolved_)) return;
  resolved_ = *found;
  is_stale_ = true;
}

}  // namespace blixard::rpc
